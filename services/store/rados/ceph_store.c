// SPDX-License-Identifier: BSD-3-Clause
// The store in Ceph: opening, closing, keys and counts. It also opens while Ceph does not answer,
// so that senders get a quick refusal.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

bool site_store_is_ceph(const struct store *store)
{
	return store->backend == &ceph_backend;
}

// ---- jobs ----

bool ceph_serves(const struct ceph_store *store)
{
	const int64_t trusted_ms = store->offset_ms;
	const int64_t offset_ms = time(NULL) * INT64_C(1000) - (int64_t)jobs_now_ms();
	return store->answers && !store->is_outvoted &&
	       llabs(offset_ms - trusted_ms) <= CLOCKS_NEAR_S * 1000;
}

bool site_doubts_clock(const struct store *base)
{
	const struct ceph_store *store = (const struct ceph_store *)base;
	return site_store_is_ceph(base) &&
	       (store->is_outvoted || (store->answers && !ceph_serves(store)));
}

void *ceph_job(struct ceph_store *store, size_t size, int (*run)(struct job *job),
	void (*ran)(struct job *job))
{
	struct job *job = calloc(1, size);
	if (job)
		*job = (struct job){.store = store,
			.size = size,
			.run = run,
			.ran = ran,
			.deadline_ms = store->answers ? jobs_now_ms() + store->pool.timeout_ms : 1};
	return job;
}

void *ceph_request(struct ceph_store *store, size_t size, int (*run)(struct job *job),
	void (*ran)(struct job *job))
{
	return ceph_serves(store) ? ceph_job(store, size, run, ran) : NULL;
}

struct deferred {
	struct job job;
	void (*work)(void *context);
	store_done done;
	void *context;
};

static int run_deferred(struct job *job)
{
	const struct deferred *deferred = (struct deferred *)job;
	deferred->work(deferred->context);
	return 0;
}

static void ran_deferred(struct job *job)
{
	const struct deferred *deferred = (struct deferred *)job;
	deferred->done(deferred->context, job->result);
}

int site_defer(struct store *base, void (*work)(void *context), store_done done, void *context)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct deferred *deferred =
		ceph_request(store, sizeof(*deferred), run_deferred, ran_deferred);
	if (!deferred)
		return -EAGAIN;
	deferred->work = work;
	deferred->done = done;
	deferred->context = context;
	return jobs_add(&store->jobs, &deferred->job);
}

// ---- keys ----

bool ceph_epoch_keys(struct ceph_store *store, uint32_t epoch, struct chain_keys *out)
{
	pthread_mutex_lock(&store->lock);
	const bool is_known =
		epoch >= store->chain.epoch && epoch - store->chain.epoch < store->key_count;
	if (is_known)
		*out = store->keys[epoch - store->chain.epoch];
	pthread_mutex_unlock(&store->lock);
	return is_known;
}

bool ceph_month_keys(
	struct ceph_store *store, uint32_t month, bool of_records, struct chain_keys *out)
{
	pthread_mutex_lock(&store->lock);
	const bool is_known = month >= store->chain.month &&
			      month <= services_month(store->now) + STORE_MONTHS_AHEAD;
	if (is_known && of_records)
		chain_record_keys(&store->chain, month, out);
	else if (is_known)
		chain_month_keys(&store->chain, month, out);
	pthread_mutex_unlock(&store->lock);
	return is_known;
}

bool ceph_note_split(
	struct ceph_store *store, unsigned parent, const struct transaction *transaction)
{
	const struct transaction_value value = transaction_value(transaction, SPLIT_KEY);
	if (value.size > 0)
		store->splits[parent] =
			value.bytes[0] == SPLIT_DRAINED ? SPLIT_DRAINED : SPLIT_CLOSED;
	return value.size > 0;
}

// ---- counts ----

void ceph_count(struct ceph_store *store, uint32_t epoch, struct tally_day change)
{
	change.day = tally_day_of(epoch, store->config.epoch_seconds);
	pthread_mutex_lock(&store->lock);
	tally_add_day(&store->changes, &change);
	pthread_mutex_unlock(&store->lock);
}

void ceph_count_lasting(struct ceph_store *store, int64_t change)
{
	pthread_mutex_lock(&store->lock);
	store->changes.lasting += change;
	pthread_mutex_unlock(&store->lock);
}

static uint64_t usable(const struct ceph_store *store, struct pool_space space)
{
	const uint64_t reserve = space.bytes * store->config.reserve / 100;
	return space.free > reserve ? space.free - reserve : 0;
}

bool ceph_is_full(struct ceph_store *store)
{
	pthread_mutex_lock(&store->lock);
	const struct pool_space space = store->space;
	pthread_mutex_unlock(&store->lock);
	return space.bytes > 0 && usable(store, space) == 0;
}

void ceph_tally(const struct ceph_store *store, struct tally *out)
{
	*out = store->site;
	tally_add(out, &store->flying);
	tally_add(out, &store->changes);
}

// Any thread may call it, but only the loop may read the trouble.
struct store_counts ceph_counts(struct store *base)
{
	struct ceph_store *store = (struct ceph_store *)base;
	struct tally tally;
	pthread_mutex_lock(&store->lock);
	struct store_counts counts = store->counts;
	const struct pool_space space = store->space;
	ceph_tally(store, &tally);
	pthread_mutex_unlock(&store->lock);
	tally_sum(&tally, &counts);
	counts.disk_free = space.free;
	counts.disk_bytes = space.bytes;
	counts.used = counts.bytes + counts.chunk_bytes;
	counts.usable = usable(store, space);
	counts.space_unknown = space.bytes == 0;
	counts.full = !counts.space_unknown && counts.usable == 0;
	counts.machines = store->answers ? store->running : 0;
	counts.silent_parts = silence_count(&store->pool.silence, jobs_now_ms());
	counts.trouble = store->trouble;
	return counts;
}

void ceph_count_days(
	const struct store *base, uint32_t epoch_seconds, struct store_day out[static STORE_DAYS])
{
	struct ceph_store *store = (struct ceph_store *)(uintptr_t)base;
	const int64_t today = tally_day_of(store->now, epoch_seconds);
	struct tally tally;
	pthread_mutex_lock(&store->lock);
	ceph_tally(store, &tally);
	pthread_mutex_unlock(&store->lock);
	memset(out, 0, STORE_DAYS * sizeof(*out));
	for (const struct tally_day *day = tally.days; day < tally.days + TALLY_DAYS; day++) {
		const uint64_t ago = tally_positive(today - day->day);
		struct store_day *at = &out[ago < STORE_DAYS ? ago : STORE_DAYS - 1];
		at->letters += (uint32_t)tally_positive(day->letters);
		at->kib += (uint32_t)tally_positive(day->kib);
	}
}

// ---- each second ----

struct beat {
	struct job job;
	char trouble[STORE_ERROR_SIZE];
};

static int run_beat(struct job *job)
{
	ceph_beat(job->store, ((struct beat *)job)->trouble);
	return 0;
}

// Starts a job that has no deadline. Returns true if it runs.
static bool start(struct ceph_store *store, size_t size, int (*run)(struct job *job),
	void (*ran)(struct job *job))
{
	struct job *job = ceph_job(store, size, run, ran);
	if (job)
		job->deadline_ms = 0;
	return job && jobs_add(&store->jobs, job) == 0;
}

static void swept(struct job *job)
{
	job->store->sweeps = false;
}

static void ran_beat(struct job *job)
{
	struct ceph_store *store = job->store;
	memcpy(store->trouble, ((struct beat *)job)->trouble, sizeof(store->trouble));
	store->beats = false;
	ceph_events_catch_up(store);
	ceph_tokens_catch_up(store);
	if (!store->sweeps && store->site_answers && ceph_serves(store))
		store->sweeps = start(store, sizeof(*job), ceph_sweep, swept);
	if (store->config.heard && !store->closing)
		store->config.heard(store->config.context, STORE_EVENT_KEYS, NULL);
	if (store->beats_again)
		ceph_start_beat(store);
}

void ceph_start_beat(struct ceph_store *store)
{
	store->beats_again = store->beats;
	if (!store->beats)
		store->beats = start(store, sizeof(struct beat), run_beat, ran_beat);
}

void ceph_tick(struct store *base, uint32_t epoch)
{
	struct ceph_store *store = (struct ceph_store *)base;
	store->now = epoch;
	if (!store->beats)
		ceph_start_beat(store);
}

// ---- life ----

int ceph_open(const struct store_config *config, struct uv_loop_s *loop, uint32_t epoch,
	struct store **out, char error[static STORE_ERROR_SIZE])
{
	struct ceph_store *store = calloc(1, sizeof(*store));
	if (!store)
		return pool_fail(error, -ENOMEM, "out of memory");
	store->base.backend = &ceph_backend;
	store->config = *config;
	snprintf(store->folder, sizeof(store->folder), "%s", config->folder);
	snprintf(store->conf, sizeof(store->conf), "%s", config->rados_conf);
	snprintf(store->name, sizeof(store->name), "%s", config->rados_pool);
	chain_lasting_keys(config->lasting_secret, &store->lasting);
	randombytes_buf(&store->instance, sizeof(store->instance));
	store->swept_shard = randombytes_uniform(LASTING_SHARDS);
	store->swept_slice = randombytes_uniform(POOL_SLICES);
	store->member = (struct member){.folder = -1, .format = -1, .chain.fd = -1};
	store->now = epoch;
	pthread_mutex_init(&store->lock, NULL);
	uv_timer_init(loop, &store->events_timer);
	store->events_timer.data = store;
	const int result = jobs_open(&store->jobs, loop);
	if (result != 0) {
		ceph_close(&store->base);
		return pool_fail(error, result,
			"cannot start the threads for Ceph: %s; raise TasksMax= of relay-services",
			strerror(-result));
	}
	ceph_beat(store, store->trouble);
	*out = &store->base;
	return 0;
}

void ceph_settle(struct store *base)
{
	struct ceph_store *store = (struct ceph_store *)base;
	store->closing = true;
	jobs_settle(&store->jobs);
}

static void on_jobs_closed(uv_handle_t *handle)
{
	struct ceph_store *store =
		(void *)((char *)handle->data - offsetof(struct ceph_store, jobs));
	if (store->keys)
		sodium_memzero(store->keys, store->key_count * sizeof(*store->keys));
	free(store->keys);
	missed_clear(&store->missed);
	sodium_memzero(store, sizeof(*store));
	free(store);
}

static void on_timer_closed(uv_handle_t *handle)
{
	jobs_close(&((struct ceph_store *)handle->data)->jobs, on_jobs_closed);
}

void ceph_close(struct store *base)
{
	struct ceph_store *store = (struct ceph_store *)base;
	uv_loop_t *loop = store->events_timer.loop;
	ceph_settle(base);
	if (store->site_answers) // adds the last changes to the site's counts
		ceph_beat(store, store->trouble);
	ceph_events_close(store);
	pool_close(&store->pool);
	member_close(&store->member);
	uv_close((uv_handle_t *)&store->events_timer, on_timer_closed);
	uv_run(loop, UV_RUN_NOWAIT);
	uv_run(loop, UV_RUN_NOWAIT);
}

const struct store_backend ceph_backend = {STORE_FUNCTIONS(STORE_ENTRY, ceph)};
