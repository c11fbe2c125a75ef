// SPDX-License-Identifier: BSD-3-Clause
// Scenario letters-ceph: letters of 960 bytes that the store in Ceph takes in a second, each for an
// address of its own. Baseline: librados alone, with one write of the sealed size for each letter.
// Both sides keep as many letters in flight. Each word is a turn, and prints a line.
//   letters_ceph CONF POOL FOLDER SECONDS objects|keys|compared|store|batches|pulls...
#include "services/store/rados/layout.h"
#include "lib/wire/services.h"

#include <sodium.h>
#include <uv.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum { BODY = 960, IN_FLIGHT = 64, EPOCH_S = 3600 };

struct request {
	struct store_letter letters[IN_FLIGHT];
	uint8_t addresses[IN_FLIGHT][32];
	unsigned count; // 0: it is a pull
};

static struct store *store;
static uint8_t body[BODY + SEAL_SIZE];
static uint64_t finished;
static unsigned flying;
static double until;

static double seconds(void)
{
	return (double)uv_hrtime() / 1e9;
}

static double processor_seconds(void)
{
	struct rusage usage;
	getrusage(RUSAGE_SELF, &usage);
	return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
	       (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

// Returns the time that all cores have worked for any process, the OSDs included.
static double machine_seconds(void)
{
	char line[256], *at = line + strlen("cpu");
	FILE *file = fopen("/proc/stat", "re");
	double ticks = 0;
	if (file == NULL || fgets(line, sizeof(line), file) == NULL) {
		perror("letters_ceph: /proc/stat");
		exit(EXIT_FAILURE);
	}
	fclose(file);
	enum { IDLE = 3, IOWAIT, STEAL = 7 };
	for (int column = 0; column < STEAL; column++) {
		const double value = strtod(at, &at);
		ticks += column == IDLE || column == IOWAIT ? 0 : value;
	}
	return ticks / (double)sysconf(_SC_CLK_TCK);
}

static void demand(int result, const char *what)
{
	if (result == 0)
		return;
	fprintf(stderr, "letters_ceph: %s: %s\n", what, strerror(abs(result)));
	exit(EXIT_FAILURE);
}

static uint32_t epoch_now(void)
{
	return (uint32_t)(time(NULL) / EPOCH_S);
}

// ---- the store ----

static void send_request(struct request *request);

static void done(void *context, int result)
{
	struct request *request = context;
	demand(result, "the store");
	for (unsigned i = 0; i < request->count; i++)
		demand(request->letters[i].result, "a letter");
	finished += request->count ? request->count : 1;
	flying--;
	if (seconds() < until)
		send_request(request);
}

static void pulled(
	void *context, int result, const struct store_found *found, unsigned count, bool more)
{
	(void)found, (void)count, (void)more;
	done(context, result);
}

static void send_request(struct request *request)
{
	const struct store_queue queue = {.epoch = epoch_now(), .address = request->addresses[0]};
	randombytes_buf(request->addresses,
		(request->count + !request->count) * sizeof(*request->addresses));
	for (unsigned i = 0; i < request->count; i++)
		request->letters[i] =
			(struct store_letter){.address = request->addresses[i], .body = body};
	flying++;
	demand(request->count ? store_put(store, request->letters, request->count, done, request)
			      : store_pull(store, &queue, 1, 1, BODY, pulled, request),
		"a request");
}

static void run_store(uv_loop_t *loop, unsigned at_once)
{
	static struct request requests[IN_FLIGHT];
	store_tick(store, epoch_now());
	for (unsigned i = 0; i < IN_FLIGHT / (at_once + !at_once); i++) {
		requests[i].count = at_once;
		send_request(&requests[i]);
	}
	while (flying > 0)
		uv_run(loop, UV_RUN_ONCE);
}

// ---- librados alone ----

enum bare_kind { BARE_OBJECTS, BARE_KEYS, BARE_COMPARED };

// One letter, as an object or as a key in one of as many objects as the store has.
struct bare {
	struct pool *pool;
	enum bare_kind kind;
	char name[32], key[33];
	rados_omap_iter_t values;
};

static uv_sem_t places;

static void written(rados_completion_t completion, void *context)
{
	(void)context;
	demand(librados.aio_get_return_value(completion), "a write");
	uv_sem_post(&places);
}

static void start_write(rados_completion_t read, void *context)
{
	struct bare *bare = context;
	const char *key = bare->key, *value = (const char *)body;
	const size_t size = sizeof(body);
	rados_completion_t completion;
	rados_write_op_t write = librados.create_write_op();
	if (read) {
		const int result = librados.aio_get_return_value(read);
		demand(result == -ENOENT ? 0 : result, "a read");
		if (result != 0)
			librados.write_op_create(write, LIBRADOS_CREATE_IDEMPOTENT, NULL);
		librados.omap_get_end(bare->values);
		librados.write_op_omap_cmp(write, key, LIBRADOS_CMPXATTR_OP_EQ, "", 0, NULL);
	}
	if (bare->kind == BARE_OBJECTS)
		librados.write_op_write(write, value, size, 0);
	else
		librados.write_op_omap_set(write, &key, &value, &size, 1);
	demand(librados.aio_create_completion2(NULL, written, &completion), "a completion");
	demand(librados.aio_write_op_operate(write, bare->pool->io, completion,
		       bare->kind == BARE_OBJECTS ? key : bare->name, NULL, 0),
		"a write");
	librados.aio_release(completion);
	librados.release_write_op(write);
	free(bare);
}

// Reads the key before it is written, as each store must that numbers or limits letters.
static void start_read(struct bare *bare)
{
	const char *key = bare->key;
	rados_completion_t completion;
	rados_read_op_t read = librados.create_read_op();
	librados.read_op_omap_get_vals_by_keys(read, &key, 1, &bare->values, NULL);
	demand(librados.aio_create_completion2(bare, start_write, &completion), "a completion");
	demand(librados.aio_read_op_operate(read, bare->pool->io, completion, bare->name, 0),
		"a read");
	librados.aio_release(completion);
	librados.release_read_op(read);
}

static void run_bare(struct pool *pool, enum bare_kind kind)
{
	uint8_t id[16];
	uv_sem_init(&places, IN_FLIGHT);
	for (; seconds() < until; finished++) {
		struct bare *bare = malloc(sizeof(*bare));
		demand(bare ? 0 : ENOMEM, "a letter");
		*bare = (struct bare){.pool = pool, .kind = kind};
		randombytes_buf(id, sizeof(id));
		sodium_bin2hex(bare->key, sizeof(bare->key), id, sizeof(id));
		snprintf(bare->name, sizeof(bare->name), "bare.%u",
			randombytes_uniform(LETTER_SHARDS));
		uv_sem_wait(&places);
		if (kind == BARE_COMPARED)
			start_read(bare);
		else
			start_write(NULL, bare);
	}
	for (unsigned i = 0; i < IN_FLIGHT; i++)
		uv_sem_wait(&places);
	uv_sem_destroy(&places);
}

int main(int argc, char **argv)
{
	char error[STORE_ERROR_SIZE];
	struct pool pool = {0};
	uv_loop_t loop;
	if (argc < 6 || sodium_init() < 0) {
		fputs("usage: letters_ceph CONF POOL FOLDER SECONDS TURN...\n", stderr);
		return 2;
	}
	const struct store_config config = {.folder = argv[3],
		.epochs = 720,
		.count = 512,
		.kib = 2048,
		.rados_conf = argv[1],
		.rados_pool = argv[2],
		.epoch_seconds = EPOCH_S};
	randombytes_buf(body, sizeof(body));
	uv_loop_init(&loop);
	demand(pool_open(&pool, argv[1], argv[2], 0, error), error);
	demand(store_open(&config, &loop, epoch_now(), &store, error), error);
	for (char **turn = argv + 5; *turn; turn++) {
		const double begin = seconds(), used = processor_seconds(), all = machine_seconds();
		until = begin + strtod(argv[4], NULL);
		finished = 0;
		if (strcmp(*turn, "objects") == 0)
			run_bare(&pool, BARE_OBJECTS);
		else if (strcmp(*turn, "keys") == 0)
			run_bare(&pool, BARE_KEYS);
		else if (strcmp(*turn, "compared") == 0)
			run_bare(&pool, BARE_COMPARED);
		else
			run_store(&loop, **turn == 's' ? 1 : **turn == 'b' ? IN_FLIGHT / 8 : 0);
		const double own = processor_seconds() - used;
		printf("{\"turn\": \"%s\", \"count\": %.0f, \"seconds\": %.4f, "
		       "\"own_us\": %.0f, \"others_us\": %.0f}\n",
			*turn, (double)finished, seconds() - begin, own * 1e6,
			(machine_seconds() - all - own) * 1e6);
	}
	store_close(store);
	pool_close(&pool);
	return 0;
}
