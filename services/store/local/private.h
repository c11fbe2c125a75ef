// SPDX-License-Identifier: BSD-3-Clause
// What the files of this folder share. All of it belongs to the event loop's thread, but for jobs
// on threads of the loop's pool, which touch only what their struct says.
#pragma once

#include "services/store/backend.h"
#include "services/store/local/files.h"
#include "services/store/local/part.h"
#include "services/store/local/prekey_batches.h"
#include "services/store/local/record_tables.h"

#include <uv.h>

enum {
	GROUP_KIB = 16 << 10, // of letters that are synced together; a call may go beyond it
	GROUP_ROOM_KIB = GROUP_KIB + (2 << 10),
	GROUP_LETTERS = GROUP_ROOM_KIB,
	GROUP_WAITERS = 16 << 10,
	PARTS_MAX = 1 << 16,
};

struct store_waiter {
	store_done done;
	void *context;
};

// Letters that are written and synced together, and who waits for it. While one group is on its
// way, the other one fills.
struct store_group {
	struct part *part; // NULL: there is no letter in it
	uint8_t *bytes;    // GROUP_ROOM_KIB
	struct store_entry *entries;
	uint32_t begin, kib;   // in the part's file of letters
	uint32_t first, count; // entries of the part's table
	struct store_waiter *waiters;
	unsigned waiter_count;
	bool sync_entries;
	uint64_t took_us;
	int result;
};

// The sweep over the times of files.
struct store_times {
	struct pool_job job;
	uint64_t due_ms;
	uint64_t touched; // job: w
	uint32_t epoch;   // in which the spares were last refilled
	bool refills;     // job: ro
	bool running;
};

struct store_job; // cleaner.c

struct local_store {
	struct store base;
	uv_loop_t *loop;
	struct store_config config;  // without the folder
	int folder, letters, format; // descriptors; `format` holds the lock
	struct chain chain;
	struct part **parts; // the oldest first
	unsigned part_count;
	uint32_t now, arrival; // epochs: of the clock; of new letters, which never goes back
	uint64_t settled_ms;   // when the clock is believed after a jump
	// New letters of the epoch in which the store was opened have higher numbers than this.
	uint32_t opened, first_number;

	struct store_group groups[2];
	unsigned filling;
	bool committing;
	uv_work_t commit;
	uint64_t entries_synced_ms;
	uv_prepare_t prepare; // before the loop waits, what has been gathered goes on its way

	struct prekey_batches prekeys;
	struct record_tables tables;
	struct files files;
	struct spares spares;
	struct store_times times;
	struct store_job *job;
	uint64_t free_ms; // when the cleaner next gives back room
	unsigned busy;    // on threads
	bool closing;
	struct store_counts counts;
};

STORE_FUNCTIONS(STORE_DECLARE, local)

// How many epochs the clock is behind that of new letters.
uint32_t store_behind(const struct local_store *store);
// About a day, in epochs.
static inline uint32_t store_day(const struct local_store *store)
{
	return store->config.epochs / 30 + 1;
}
// The next part of the epoch of arrival. NULL: out of memory.
struct part *store_part_add(struct local_store *store, uint32_t epoch);
// Deletes a letter that is on disk, in memory. Returns its number in `entries`, or UINT32_MAX.
uint32_t store_part_delete(struct local_store *store, struct part *part, uint32_t at);

// ---- group.c ----
[[nodiscard]] int store_group_open(struct local_store *store);
void store_group_close(struct local_store *store);
// Returns the bytes that the store may still take. Any thread.
uint64_t store_usable(const struct local_store *store);
// Too little of the disk is free to take more. Any thread.
bool store_is_full(const struct local_store *store);
// Starts writing, if there is something and nothing is on its way.
void store_group_send(struct local_store *store);

// ---- times.c ----
// Sets the times of all files to the present. Returns how many there are. Blocks; any thread.
uint64_t store_times_sweep(const struct local_store *store);
// Starts a sweep when one is due. The first one of an epoch also refills the spares.
void store_times_tick(struct local_store *store);

// ---- cleaner.c ----
// Begins the next thing to do, if there is one: forget expired epochs, sort a part, give back room.
void store_clean(struct local_store *store);
