// SPDX-License-Identifier: BSD-3-Clause
// What the files of this folder share. Each request of store.h becomes a job, which runs
// transactions on objects on a thread. The beat is a job that runs once a second, and decides
// whether requests are taken.
#pragma once

#include "services/store/backend.h"
#include "services/store/rados/clocks.h"
#include "services/store/rados/jobs.h"
#include "services/store/rados/member.h"
#include "services/store/rados/missed.h"
#include "services/store/rados/tally.h"
#include "services/store/site.h"

#include <stdatomic.h>

enum { EVENTS_MAX = 1024, EVENTS_KEPT_S = 900 };

struct event_item {
	uint8_t kind, address[32];
};

struct ceph_store {
	struct store base;
	// The same from opening to closing.
	struct store_config config;
	char folder[SITE_NAME_SIZE], conf[SITE_NAME_SIZE], name[SITE_NAME_SIZE];
	struct chain_keys lasting;
	uint64_t instance; // tells our own events from those of others
	struct jobs jobs;

	// The beat writes these. `facts` stays the same once `answers` has been true.
	struct pool pool;
	struct site_facts facts;
	struct member member;
	bool is_attached, chain_is_stored;
	struct clocks clocks;
	uint32_t trusted_now; // `now` at the last beat, if the clock was trusted then
	uint64_t space_ms;    // when the space is next asked for
	uint64_t watch;
	rados_completion_t watching;

	// The sweep writes these.
	unsigned swept_shard; // of the lasting records
	char swept_key[TRANSACTION_KEY_SIZE];
	unsigned swept_slice; // of the monthly sweep

	// Any thread writes these.
	_Atomic enum split splits[LETTER_SHARDS]; // as last read; never back to SPLIT_NONE

	// The loop writes these.
	bool beats, beats_again, sweeps;
	char trouble[STORE_ERROR_SIZE];
	uv_timer_t events_timer;
	unsigned event_count;
	atomic_uint notifying; // notifications in flight
	struct event_item events[EVENTS_MAX];
	atomic_uint now; // epoch
	atomic_bool closing;

	// The beat writes these, and all threads read them.
	atomic_bool answers;       // the last beat has reached a part of the pool
	atomic_bool site_answers;  // and the object `site`
	atomic_bool knows_tokens;  // and `site` or its spare
	atomic_uint wide_month;    // SITE_WIDE_MONTH
	atomic_bool may_split;     // the clock was trusted at the last beat
	atomic_uint recent;        // machines of the last EVENTS_KEPT_S
	atomic_bool is_outvoted;   // by the last verdict on the clock
	_Atomic int64_t offset_ms; // of the trusted clock against jobs_now_ms
	atomic_uint running;       // machines

	struct control_token_change uncounted; // issued while `site` was silent; on the loop

	pthread_mutex_t lock; // of what follows
	struct chain chain;   // a copy without the file
	// The keys of all epochs from chain.epoch on. Deriving one takes up to 720 hashes.
	struct chain_keys *keys;
	uint32_t key_count;
	struct tally site, flying, changes; // as last read; being added to it; since then
	struct store_counts counts;         // of this machine
	struct pool_space space;
	struct site_token_keys tokens;
	struct missed missed;
	unsigned hearers; // machines that have acknowledged the last notification
};

STORE_FUNCTIONS(STORE_DECLARE, ceph)

// ---- ceph_store.c: any thread ----

// Returns true if Ceph answers, and the clock has not jumped since it was trusted.
bool ceph_serves(const struct ceph_store *store);
// Allocates a job that has the time of one operation to begin. Returns NULL without memory.
void *ceph_job(struct ceph_store *store, size_t size, int (*run)(struct job *job),
	void (*ran)(struct job *job));
// Does the same, and also returns NULL unless ceph_serves.
void *ceph_request(struct ceph_store *store, size_t size, int (*run)(struct job *job),
	void (*ran)(struct job *job));
// Copies keys, which the caller wipes. Returns false if they have expired, or lie far ahead.
bool ceph_epoch_keys(struct ceph_store *store, uint32_t epoch, struct chain_keys *out);
bool ceph_month_keys(
	struct ceph_store *store, uint32_t month, bool of_records, struct chain_keys *out);
// Returns true if less of the pool is free than [store] reserve.
bool ceph_is_full(struct ceph_store *store);
// Sums the site's counts and our changes. The caller holds the lock.
void ceph_tally(const struct ceph_store *store, struct tally *out);
// Adds to the counts of the day of an epoch.
void ceph_count(struct ceph_store *store, uint32_t epoch, struct tally_day change);
void ceph_count_lasting(struct ceph_store *store, int64_t change);

// Notes the SPLIT_KEY that a transaction on a parent has read. Returns true if the parent is split.
bool ceph_note_split(
	struct ceph_store *store, unsigned parent, const struct transaction *transaction);

// Starts a beat now, or after the one that runs. Only the loop may call it.
void ceph_start_beat(struct ceph_store *store);

// ---- beat.c ----

// Runs one beat. Blocks. `trouble` is empty afterwards if requests are taken.
void ceph_beat(struct ceph_store *store, char trouble[static STORE_ERROR_SIZE]);

// ---- spare.c: these block ----

// Begins the transaction, and reads the spare of `site`. Returns -EAGAIN if there is none.
int ceph_spare_read(struct ceph_store *store, struct transaction *spare);
// Makes the spare equal to `site`. Returns as transactions_write does.
int ceph_spare_renew(struct ceph_store *store);

// ---- sweep.c ----

// Removes what has expired. Blocks.
int ceph_sweep(struct job *job);

// ---- events.c ----

// Watches the object `site`, again after an error. The beat calls it.
void ceph_events_watch(struct ceph_store *store);
// Repeats events that a machine has missed, if that machine is back. The loop calls it each beat.
void ceph_events_catch_up(struct ceph_store *store);
// Ends the watch. Its callback may run until the pool is closed.
void ceph_events_close(struct ceph_store *store);

// ---- ceph_tokens.c ----

// Keeps keys that were read, unless newer ones are known. Any thread.
void ceph_tokens_note(struct ceph_store *store, const struct site_token_keys *keys);
// Counts the tokens that were issued while `site` was silent. On the loop.
void ceph_tokens_catch_up(struct ceph_store *store);
