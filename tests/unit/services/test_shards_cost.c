// SPDX-License-Identifier: BSD-3-Clause
// To resume a connection costs libmicrohttpd the same, however many others are suspended.
// Threads grow with the cores.
// wrap: MHD_run
// wrap: sched_getaffinity
#include "services/shards.h"

#include <glob.h>
#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "tests/unit/fixtures/single_step.h"

enum { CROWD = 4000 };

static struct shards *shards;
static struct MHD_Connection *connections[CROWD];
static int clients[CROWD];
static atomic_uint count, cost;
static atomic_bool ends;
static sem_t suspended;
static _Atomic(struct MHD_Daemon *) watched;
static _Thread_local bool has_handled;

static unsigned cores = 2;

int __wrap_sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
	(void)pid;
	CPU_ZERO_S(size, set);
	for (unsigned i = 0; i < cores; i++)
		CPU_SET_S(i, size, set);
	return 0;
}

enum MHD_Result __real_MHD_run(struct MHD_Daemon *daemon);

static void run_watched(void)
{
	__real_MHD_run(watched);
}

// Counts the instructions of the run that resumes the connection.
enum MHD_Result __wrap_MHD_run(struct MHD_Daemon *daemon)
{
	has_handled = false;
	if (daemon == watched) {
		const unsigned steps = step_through(run_watched, NULL, 0);
		if (has_handled) {
			cost = steps;
			watched = NULL;
		}
	} else {
		__real_MHD_run(daemon);
	}
	if (has_handled)
		sem_post(&suspended);
	return MHD_YES;
}

static enum MHD_Result handle(void *context, struct MHD_Connection *connection, const char *path,
	const char *method, const char *version, const char *data, size_t *size, void **own)
{
	(void)context, (void)path, (void)method, (void)version, (void)data, (void)size;
	if (ends)
		return MHD_NO;
	if (!*own)
		*own = connections[count++] = connection;
	MHD_suspend_connection(connection);
	has_handled = true;
	return MHD_YES;
}

static void notify(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_ConnectionNotificationCode what)
{
	(void)context, (void)connection, (void)own, (void)what;
}

static void add_client(void)
{
	static const char request[] = "GET / HTTP/1.1\r\nHost: relay\r\n\r\n";
	const struct sockaddr_storage address = {.ss_family = AF_INET};
	int pair[2];
	assert_return_code(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	clients[count] = pair[0];
	assert_int_equal(write(pair[0], request, sizeof(request) - 1), sizeof(request) - 1);
	assert_int_equal(shards_add(shards, pair[1], &address, sizeof(address)), 0);
	sem_wait(&suspended);
}

static void resume_first(void)
{
	shards_resume(connections[0]);
	sem_wait(&suspended);
}

static unsigned cost_among(unsigned size)
{
	while (count < size)
		add_client();
	resume_first(); // takes the one-time work
	watched = MHD_get_connection_info(connections[0], MHD_CONNECTION_INFO_DAEMON)->daemon;
	while (watched)
		resume_first();
	return cost;
}

static void a_connection_resumes(void **state)
{
	(void)state;
	const unsigned few = cost_among(CROWD / 10), many = cost_among(CROWD);
	print_message("%u instructions among %u, %u among %u\n", few, CROWD / 10, many, CROWD);
	assert_in_range(many, 1, 2 * few);
}

static size_t count_threads(void)
{
	glob_t found;
	assert_int_equal(glob("/proc/self/task/*", 0, NULL, &found), 0);
	const size_t threads = found.gl_pathc;
	globfree(&found);
	return threads;
}

static void each_core_gets_a_thread(void **state)
{
	const struct shards_config config = {.notify = notify, .handle = handle};
	const size_t before = count_threads();
	struct shards *more;
	(void)state;
	cores = 16;
	assert_int_equal(shards_open(&config, &more), 0);
	assert_int_equal(count_threads() - before, cores);
	shards_close(more);
}

static int begin(void **state)
{
	const struct shards_config config = {.silent_s = 600, .notify = notify, .handle = handle};
	struct rlimit files;
	(void)state;
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	sem_init(&suspended, 0, 0);
	return shards_open(&config, &shards);
}

static int end(void **state)
{
	(void)state;
	ends = true;
	for (unsigned i = 0; i < count; i++)
		shards_resume(connections[i]);
	shards_close(shards);
	for (unsigned i = 0; i < count; i++)
		close(clients[i]);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_connection_resumes), cmocka_unit_test(each_core_gets_a_thread)};
	return cmocka_run_group_tests(tests, begin, end);
}
