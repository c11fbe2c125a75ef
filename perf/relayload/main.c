// SPDX-License-Identifier: BSD-3-Clause
// relayload finds the highest number of browser calls that a TURN server carries without loss.
#include "perf/relayload/results.h"
#include "perf/relayload/shards.h"

#include <err.h>
#include <errno.h>
#include <signal.h>
#include <sodium.h>
#include <sys/resource.h>
#include <unistd.h>

static struct arguments arguments;
static atomic_bool interrupted;

static void stop(int number)
{
	if (number != SIGALRM)
		interrupted = true;
	arguments.plan.stop = true;
}

// Lets signals and the time limit end the search, so that the allocations are still deleted.
static void catch_signals(void)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGPIPE, SIGALRM};
	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		signal(numbers[i], stop);
	if (signal(SIGHUP, stop) == SIG_IGN) // by nohup
		signal(SIGHUP, SIG_IGN);
	alarm(arguments.time_limit);
}

static void allow_many_sockets(void)
{
	struct rlimit limit;
	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
}

// Opens an output before the search, so that a wrong path costs no time. An earlier result stays
// until empty_output. Returns NULL without a path.
static FILE *open_output(const char *path)
{
	if (path == NULL)
		return NULL;
	FILE *file = strcmp(path, "-") == 0 ? stdout : fopen(path, "ae");
	if (file == NULL)
		err(1, "cannot write %s", path);
	return file;
}

static FILE *empty_output(FILE *file, const char *path)
{
	// A pipe or a device gives EINVAL.
	if (file != stdout && ftruncate(fileno(file), 0) != 0 && errno != EINVAL)
		err(1, "cannot write %s", path);
	return file;
}

static void close_output(FILE *file, const char *path)
{
	if (file && (fflush(file) || ferror(file) || (file != stdout && fclose(file))))
		err(1, "cannot write %s", path);
}

static void read_relay(struct relay_counters *counters)
{
	if (!arguments.relayctl || arguments.plan.stop)
		return;
	const char *trouble = relay_counters_read(arguments.relayctl, counters);
	if (trouble && !arguments.plan.stop)
		warnx("--relayctl: the command %s; this trial lacks the relay's counters", trouble);
}

// Tries the command before the search, so that a wrong one costs no time.
static void check_relayctl(void)
{
	struct relay_counters counters;
	const char *trouble = relay_counters_read(arguments.relayctl, &counters);
	if (trouble)
		errx(1, "--relayctl: the command %s; check that \"%s -j workers\" works", trouble,
			arguments.relayctl);
}

// Runs a trial between two readings of both machines' counters.
static void measure(
	struct shards *shards, struct engine_trial *trial, struct results_counters *counters)
{
	struct relay_counters relay = {0};
	read_relay(&relay);
	const uint64_t before = uplink_drops(&arguments.uplink);
	shards_measure(shards, trial);
	const uint64_t after = uplink_drops(&arguments.uplink);
	read_relay(&counters->relay);
	relay_counters_subtract(&counters->relay, &relay);
	counters->nic_drops = after > before ? after - before : 0;
	verdict_blame_nic(trial, counters->nic_drops, arguments.seconds);
}

static void search(struct results *results)
{
	struct shards *shards = shards_open(&arguments);
	struct engine_trial trial;
	results->xdp_mode = shards_xdp_mode(shards);
	results_print_head(stderr, &arguments);
	while (results->search.next) {
		shards_settle(shards, results->search.next, &trial);
		if (!trial.failure.kind)
			measure(shards, &trial, &results->counters[results->search.count]);
		if (arguments.plan.stop)
			break;
		results_print_step(stderr, capacity_add(&results->search, &trial));
	}
	results->interrupted = interrupted;
	results->left = shards_close(shards);
}

int main(int argc, char **argv)
{
	arguments_parse(argc, argv, &arguments);
	if (arguments.version)
		return puts("relayload " FULL_VERSION) < 0;
	if (sodium_init() < 0)
		errx(1, "libsodium does not start");
	FILE *json = open_output(arguments.json), *plot = open_output(arguments.plot);
	struct results results = {.arguments = &arguments,
		.version = FULL_VERSION,
		.search = {.next = arguments.start,
			.most = arguments.calls,
			.seconds = arguments.seconds,
			.tolerated = arguments.loss}};
	if (arguments.relayctl)
		check_relayctl();
	allow_many_sockets();
	catch_signals();
	search(&results);
	sodium_memzero(arguments.credential, sizeof(arguments.credential));

	results_print_summary(json == stdout || plot == stdout ? stderr : stdout, &results);
	if (json)
		results_write_json(empty_output(json, arguments.json), &results);
	if (plot)
		results_write_plot(empty_output(plot, arguments.plot), &results);
	close_output(json, arguments.json);
	close_output(plot, arguments.plot);
	close_output(stdout, "the result");
	if (results.interrupted)
		return 130;
	return results.search.best ? 0 : 1;
}
