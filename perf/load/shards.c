// SPDX-License-Identifier: BSD-3-Clause
#include "perf/load/shards.h"

#include "perf/generator/fail.h"

#include <pthread.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

// A shard's thread owns it from its start until it is joined.
struct shard {
	const struct arguments *arguments;
	struct engine_transport transport;
	struct engine *engine;
	const struct engine_trial *trial;
	unsigned calls, left;
	pthread_t thread;
	bool started;
};

struct shard *shards_open(struct arguments *arguments)
{
	const unsigned count = arguments->plan.engines, room = howmany(arguments->calls, count);
	struct shard *shards = take(count, sizeof(*shards));
	for (unsigned i = 0; i < count; i++) {
		shards[i].arguments = arguments;
		shards[i].transport = sockets_open(arguments->sources, room);
		shards[i].engine = engine_open(&arguments->plan, i, room, &shards[i].transport);
	}
	return shards;
}

static void *shrink(void *argument)
{
	struct shard *shard = argument;
	engine_shrink(shard->engine, shard->calls);
	return NULL;
}

static void *settle(void *argument)
{
	struct shard *shard = argument;
	engine_check_losses(shard->engine);
	shard->trial = engine_settle(shard->engine, shard->calls);
	return NULL;
}

static void *measure(void *argument)
{
	struct shard *shard = argument;
	engine_run(shard->engine, shard->arguments->seconds, 0);
	return NULL;
}

static void *finish(void *argument)
{
	struct shard *shard = argument;
	shard->left = engine_close(shard->engine);
	sockets_close(&shard->transport);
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
static bool run_all(struct shard *shards, void *(*job)(void *), const char *doing)
{
	const struct engine_plan *plan = &shards->arguments->plan;
	const uint64_t begin = engine_now();
	const bool terminal = isatty(STDERR_FILENO);
	bool parallel = true;
	for (unsigned i = 0; i < plan->engines; i++)
		shards[i].started = pthread_create(&shards[i].thread, NULL, job, &shards[i]) == 0;
	for (unsigned i = 0; i < plan->engines; i++) {
		parallel &= shards[i].started;
		if (!shards[i].started)
			job(&shards[i]);
		while (shards[i].started && !join(shards[i].thread))
			if (terminal)
				fprintf(stderr, "\r%s: %u calls, %.0f s\033[K", doing, plan->calls,
					(double)(engine_now() - begin) / ENGINE_SECOND);
	}
	if (terminal)
		fputs("\r\033[K", stderr);
	return parallel;
}

static void add_up(const struct shard *shards, struct engine_trial *sum)
{
	*sum = (struct engine_trial){0};
	for (unsigned i = 0; i < shards->arguments->plan.engines; i++) {
		const struct engine_trial *trial = shards[i].trial;
		sum->calls += trial->calls;
		sum->allocations += trial->allocations;
		sum->replaced += trial->replaced;
		sum->natural_rate += trial->natural_rate;
		sum->due += trial->due;
		sum->sent += trial->sent;
		sum->received += trial->received;
		sum->dropped_here += trial->dropped_here;
		sum->bytes += trial->bytes;
		if (!sum->failure.kind)
			sum->failure = trial->failure;
		sum->latency.count += trial->latency.count;
		for (unsigned k = 0; k < HISTOGRAM_BUCKETS; k++)
			sum->latency.bucket[k] += trial->latency.bucket[k];
	}
}

void shards_trial(struct shard *shards, unsigned calls, struct engine_trial *sum)
{
	const unsigned count = shards->arguments->plan.engines;
	for (unsigned i = 0; i < count; i++)
		shards[i].calls = calls / count + (i < calls % count);
	// The surplus calls of any shard could take the quota that a new call needs.
	run_all(shards, shrink, "ending");
	run_all(shards, settle, "setting up");
	add_up(shards, sum);
	if (sum->failure.kind)
		return;
	if (!run_all(shards, measure, "measuring")) {
		shards_close(shards);
		fail("cannot start enough threads; lower --threads", NULL);
	}
	add_up(shards, sum);
}

unsigned shards_close(struct shard *shards)
{
	unsigned left = 0;
	run_all(shards, finish, "ending");
	for (unsigned i = 0; i < shards->arguments->plan.engines; i++)
		left += shards[i].left;
	free(shards);
	return left;
}
