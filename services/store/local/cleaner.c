// SPDX-License-Identifier: BSD-3-Clause
// What the store does in the background, one thing at a time: it forgets epochs that have expired,
// deletes parts, sorts the entries of parts that get no more letters, and gives the room of deleted
// letters back to the file system.
#include "services/store/local/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
	REMOVED_AT_ONCE = 64,
	LATE_ON_LOOP = 64, // deletions during a sort that the event loop repeats in the index
	MARGIN = 64 << 10,
	FREE_MS = 600000, // between two parts, unless the disk is full
	FREE_KIB = 64,    // fewer are not worth it
};

struct store_job {
	uv_work_t work;
	struct local_store *store;
	struct part *sorted; // NULL: none
	struct part *freed;  // NULL: none
	bool moves;          // the chain is written
	struct chain chain;
	struct part *removed[REMOVED_AT_ONCE];
	unsigned removed_count;
	uint32_t *late, late_count; // taken from sorted->deleted
	struct letter_table spent;  // of `sorted`, once the index has replaced it
	int result;
};

// ---- on a thread ----

static void work_on(uv_work_t *work)
{
	struct store_job *job = work->data;
	job->result = job->moves ? chain_store(&job->chain) : 0;
	for (unsigned i = 0; i < job->removed_count; i++) {
		struct part *part = job->removed[i];
		const uint32_t epoch = part->epoch, number = part->number;
		part_close(part);
		free(part);
		part_remove(epoch, number, job->store->letters);
	}
	if (job->sorted && job->result == 0)
		job->result = letter_index_write(
			job->sorted->folder, &job->sorted->table, job->sorted->highest);
	if (job->sorted && job->result == 0)
		part_remove_entries(job->sorted);
	if (job->sorted && job->result == 0)
		job->result = letter_index_open(&job->sorted->index, job->sorted->folder);
	if (job->freed)
		part_punch_holes(job->freed);
}

// ---- choosing ----

static bool in_group(const struct local_store *store, const struct part *part)
{
	return store->groups[0].part == part || store->groups[1].part == part;
}

static void remove_part(struct local_store *store, struct store_job *job, unsigned at)
{
	job->removed[job->removed_count++] = store->parts[at];
	store->part_count--;
	memmove(&store->parts[at], &store->parts[at + 1],
		(store->part_count - at) * sizeof(struct part *));
}

// Empty parts of the last two epochs stay: they tell which numbers were given.
static void choose_removed(struct local_store *store, struct store_job *job)
{
	for (unsigned i = 0; i < store->part_count && job->removed_count < REMOVED_AT_ONCE;) {
		struct part *part = store->parts[i];
		const bool has_expired = part->epoch < store->chain.epoch;
		const bool is_empty = part->left.letters == 0 && part->epoch + 2 <= store->arrival;
		if (part->users == 0 && part->state != PART_SORTING && !in_group(store, part) &&
			(has_expired || is_empty)) {
			store->counts.expired += part->left.letters;
			remove_part(store, job, i);
			continue;
		}
		if (part->users == 0 && part->state == PART_SORTED)
			part_close_entries(part);
		i++;
	}
}

static bool has_room_for_index(const struct local_store *store, const struct part *part)
{
	struct statvfs disk;
	const uint64_t size = ((uint64_t)part->table.count + 1) * sizeof(struct store_entry);
	return fstatvfs(store->folder, &disk) == 0 &&
	       (uint64_t)disk.f_bavail * disk.f_frsize > size + (size >> 4) + MARGIN;
}

// A part that is over, but not the last epoch's: new letters are compared with its own. Also one
// that could not be sorted when the program began.
static struct part *choose_sorted(const struct local_store *store)
{
	for (unsigned i = 0; i < store->part_count; i++) {
		struct part *part = store->parts[i];
		const bool is_over =
			part->epoch + 2 <= store->arrival ||
			(i + 1 < store->part_count &&
				(part->end >= PART_KIB_MAX ||
					part->made + store_day(store) <= store->now)) ||
			part->listed != UINT32_MAX;
		if (part->state == PART_OPEN && is_over && !in_group(store, part) &&
			part->letters >= 0 && has_room_for_index(store, part))
			return part;
	}
	return NULL;
}

// The part with the most to give back.
static struct part *choose_freed(struct local_store *store)
{
	struct part *chosen = NULL;
	if (uv_now(store->loop) < store->free_ms && !store_is_full(store))
		return NULL;
	for (unsigned i = 0; i < store->part_count; i++) {
		struct part *part = store->parts[i];
		if (part->state == PART_SORTED &&
			part->gone_kib >= (chosen ? chosen->gone_kib : FREE_KIB))
			chosen = part;
	}
	if (chosen) {
		store->free_ms = uv_now(store->loop) + FREE_MS;
		chosen->gone_kib = 0;
		chosen->users++;
	}
	return chosen;
}

// ---- the end ----

// Deletes from the index what was deleted while the thread was sorting. Any thread.
static void delete_late(uv_work_t *work)
{
	struct store_job *job = work->data;
	struct part *part = job->sorted;
	for (uint32_t i = 0; i < job->late_count; i++) {
		const struct store_entry *gone = &part->table.entries[job->late[i]];
		uint32_t at = letter_index_find(&part->index, gone->mark);
		while (at < part->index.count &&
			memcmp(part->index.entries[at].mark, gone->mark, ENTRY_MARK_SIZE) == 0 &&
			part->index.entries[at].counter != gone->counter)
			at++;
		if (at < part->index.count && part->index.entries[at].counter == gone->counter &&
			memcmp(part->index.entries[at].mark, gone->mark, ENTRY_MARK_SIZE) == 0 &&
			entry_live(&part->index.entries[at]))
			letter_index_delete(&part->index, at);
	}
	free(job->late);
}

static void free_spent(uv_work_t *work)
{
	letter_table_free(&((struct store_job *)work->data)->spent);
}

// Replaces the table by the index, unless the index is far behind. Returns the thread's next work.
static uv_work_cb finish_sorting(struct store_job *job)
{
	struct part *part = job->sorted;
	job->late = part->deleted;
	job->late_count = part->deleted_count;
	part->deleted = NULL;
	part->deleted_count = part->deleted_room = 0;
	if (job->late_count > LATE_ON_LOOP)
		return delete_late;
	delete_late(&job->work);
	part->state = PART_SORTED;
	job->spent = part->table;
	part->table = (struct letter_table){0};
	job->sorted = NULL;
	return free_spent;
}

static void worked(uv_work_t *work, int status)
{
	struct store_job *job = work->data;
	struct local_store *store = job->store;
	const int result = status ? status : job->result;
	if (job->sorted && result == 0) {
		uv_queue_work(store->loop, work, finish_sorting(job), worked);
		return;
	}
	if (job->freed)
		job->freed->users--;
	if (job->sorted) { // the next tick tries again
		job->sorted->state = PART_OPEN;
		job->sorted->deleted_count = 0;
	}
	if (result != 0 && result != -ENOSPC && result != -ENOMEM && result != -EDQUOT)
		store->counts.failed = -result;
	store->job = NULL;
	store->busy--;
	sodium_memzero(&job->chain, sizeof(job->chain));
	free(job);
}

void store_clean(struct local_store *store)
{
	if (store->job || store->closing || store->counts.failed)
		return;
	struct store_job *job = calloc(1, sizeof(*job));
	if (!job)
		return;
	job->store = store;
	job->work.data = job;
	const bool settled = uv_now(store->loop) >= store->settled_ms;
	if (settled && store->chain.month < services_month(store->now)) {
		chain_move_month(&store->chain, services_month(store->now));
		job->chain = store->chain;
		job->moves = true;
	}
	if (settled && store->now > store->config.epochs &&
		store->chain.epoch < store->now - store->config.epochs) {
		chain_move(&store->chain, store->now - store->config.epochs);
		job->chain = store->chain;
		job->moves = true;
	}
	choose_removed(store, job);
	job->sorted = job->moves ? NULL : choose_sorted(store);
	job->freed = job->moves || job->sorted ? NULL : choose_freed(store);
	if (!job->moves && !job->removed_count && !job->sorted && !job->freed) {
		free(job);
		return;
	}
	if (job->sorted)
		job->sorted->state = PART_SORTING;
	store->job = job;
	store->busy++;
	uv_queue_work(store->loop, &job->work, work_on, worked);
}
