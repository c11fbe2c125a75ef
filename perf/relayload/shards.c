// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/shards.h"

#include "perf/generator/fail.h"
#include "perf/relayload/xdp.h"

#include <pthread.h>
#include <sched.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

// A shard's thread owns it from its start until it is joined.
struct shard {
	struct shards *all;
	struct engine_transport transport;
	struct engine *engine;
	const struct engine_trial *trial;
	unsigned calls, left;
	int cpu; // -1: any
	pthread_t thread;
	bool started;
};

struct shards {
	const struct arguments *arguments;
	struct xdp *xdp; // NULL: kernel sockets
	void (*job)(struct shard *);
	atomic_uint working; // shards that have not finished the job; all threads: rw
	unsigned count;
	struct shard list[] __attribute__((counted_by(count)));
};

// Returns the next CPU that the process may use, and begins again after the last. -1: not known.
static int next_cpu(int cpu)
{
	cpu_set_t set;
	if (sched_getaffinity(0, sizeof(set), &set) != 0)
		return -1;
	do
		cpu = (cpu + 1) % CPU_SETSIZE;
	while (!CPU_ISSET((size_t)cpu, &set));
	return cpu;
}

struct shards *shards_open(struct arguments *arguments)
{
	const unsigned count = arguments->plan.engines;
	const unsigned room = howmany(arguments->calls, count) + ENGINE_DIRECT_CALLS;
	struct shards *shards = take(1, sizeof(*shards) + count * sizeof(*shards->list));
	int cpu = -1;
	shards->arguments = arguments;
	shards->count = count;
	if (arguments->af_xdp)
		shards->xdp =
			xdp_open(&arguments->uplink, arguments->sources, &arguments->plan, room);
	for (unsigned i = 0; i < count; i++) {
		struct shard *shard = &shards->list[i];
		shard->all = shards;
		shard->cpu = cpu = shards->xdp ? next_cpu(cpu) : -1;
		shard->transport = shards->xdp ? xdp_transport(shards->xdp, i)
					       : sockets_open(arguments->sources, room);
		shard->engine = engine_open(&arguments->plan, i, room, &shard->transport);
	}
	return shards;
}

const char *shards_xdp_mode(const struct shards *shards)
{
	return shards->xdp ? xdp_mode(shards->xdp) : NULL;
}

static void shrink(struct shard *shard)
{
	engine_shrink(shard->engine, shard->calls);
}

static void settle(struct shard *shard)
{
	engine_check_losses(shard->engine);
	shard->trial = engine_settle(shard->engine, shard->calls);
}

static void measure(struct shard *shard)
{
	engine_run(shard->engine, shard->all->arguments->seconds, 0);
}

static void finish(struct shard *shard)
{
	shard->left = engine_close(shard->engine);
	shard->engine = NULL;
}

static void do_job(struct shard *shard)
{
	shard->all->job(shard);
	shard->all->working--;
}

static void *run_thread(void *argument)
{
	struct shard *shard = argument;
	if (shard->cpu >= 0) {
		cpu_set_t set;
		CPU_ZERO(&set);
		CPU_SET((size_t)shard->cpu, &set);
		sched_setaffinity(0, sizeof(set), &set);
	}
	do_job(shard);
	// The datagrams of the other shards still come to this thread's queues.
	while (shard->all->xdp && shard->all->working)
		shard->transport.poll(shard->transport.context, shard->engine, true);
	return NULL;
}

// Waits up to a second for a thread.
static bool join(pthread_t thread)
{
	struct timespec until;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec++;
	return pthread_timedjoin_np(thread, NULL, &until) == 0;
}

// Runs a job for all shards at once. Returns false if a thread could not start, so that its job ran
// in this one.
static bool run_all(struct shards *shards, void (*job)(struct shard *), const char *doing)
{
	const struct engine_plan *plan = &shards->arguments->plan;
	struct shard *const end = shards->list + shards->count;
	const uint64_t begin = engine_now();
	const bool terminal = isatty(STDERR_FILENO);
	bool parallel = true;
	shards->job = job;
	shards->working = shards->count;
	for (struct shard *shard = shards->list; shard < end; shard++)
		shard->started = pthread_create(&shard->thread, NULL, run_thread, shard) == 0;
	for (struct shard *shard = shards->list; shard < end; shard++) {
		parallel &= shard->started;
		if (!shard->started)
			do_job(shard);
	}
	for (struct shard *shard = shards->list; shard < end; shard++)
		while (shard->started && !join(shard->thread))
			if (terminal)
				fprintf(stderr, "\r%s: %u calls, %.0f s\033[K", doing, plan->calls,
					(double)(engine_now() - begin) / ENGINE_SECOND);
	if (terminal)
		fputs("\r\033[K", stderr);
	return parallel;
}

static void add_up(const struct shards *shards, struct engine_trial *sum)
{
	*sum = (struct engine_trial){0};
	for (unsigned i = 0; i < shards->count; i++) {
		const struct engine_trial *trial = shards->list[i].trial;
		sum->calls += trial->calls;
		sum->allocations += trial->allocations;
		sum->replaced += trial->replaced;
		sum->handshakes += trial->handshakes;
		sum->natural_rate += trial->natural_rate;
		sum->due += trial->due;
		sum->sent += trial->sent;
		sum->received += trial->received;
		sum->dropped_here += trial->dropped_here;
		sum->duplicates += trial->duplicates;
		sum->bytes += trial->bytes;
		sum->wire_bytes += trial->wire_bytes;
		if (!sum->failure.kind)
			sum->failure = trial->failure;
		sum->latency.count += trial->latency.count;
		for (unsigned k = 0; k < HISTOGRAM_BUCKETS; k++)
			sum->latency.bucket[k] += trial->latency.bucket[k];
	}
}

void shards_settle(struct shards *shards, unsigned calls, struct engine_trial *sum)
{
	for (unsigned i = 0; i < shards->count; i++)
		shards->list[i].calls = calls / shards->count + (i < calls % shards->count);
	// The surplus calls of any shard could take the quota that a new call needs.
	run_all(shards, shrink, "ending");
	run_all(shards, settle, "setting up");
	add_up(shards, sum);
}

void shards_measure(struct shards *shards, struct engine_trial *sum)
{
	const uint64_t overflows = shards->xdp ? xdp_overflows(shards->xdp) : 0;
	if (!run_all(shards, measure, "measuring")) {
		shards_close(shards);
		fail("cannot start enough threads; lower --threads", NULL);
	}
	add_up(shards, sum);
	if (shards->xdp)
		sum->dropped_here += xdp_overflows(shards->xdp) - overflows;
}

unsigned shards_close(struct shards *shards)
{
	unsigned left = 0;
	run_all(shards, finish, "ending");
	for (unsigned i = 0; i < shards->count; i++) {
		left += shards->list[i].left;
		if (!shards->xdp)
			sockets_close(&shards->list[i].transport);
	}
	if (shards->xdp)
		xdp_close(shards->xdp);
	free(shards);
	return left;
}
