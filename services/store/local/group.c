// SPDX-License-Identifier: BSD-3-Clause
// Putting letters: they join the group that fills, are written and synced with all of it, and then
// their senders are answered. The slower the disk, the larger the groups.
#include "services/store/local/private.h"

#include "services/store/quota.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { ENTRIES_SYNC_MS = 10000 };

// ---- life ----

static void free_group(struct store_group *group)
{
	if (group->bytes)
		munmap(group->bytes, (size_t)GROUP_ROOM_KIB * 1024);
	free(group->entries);
	free(group->waiters);
}

int store_group_open(struct local_store *store)
{
	for (unsigned i = 0; i < 2; i++) {
		struct store_group *group = &store->groups[i];
		// Pages come into being when they are first written. malloc would write to all of
		// them if it is told to overwrite what is freed.
		void *bytes = mmap(NULL, (size_t)GROUP_ROOM_KIB * 1024, PROT_READ | PROT_WRITE,
			MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
		group->bytes = bytes == MAP_FAILED ? NULL : bytes;
		group->entries = malloc(GROUP_LETTERS * sizeof(*group->entries));
		group->waiters = malloc(GROUP_WAITERS * sizeof(*group->waiters));
		if (!group->bytes || !group->entries || !group->waiters)
			return -ENOMEM;
	}
	return 0;
}

void store_group_close(struct local_store *store)
{
	free_group(&store->groups[0]);
	free_group(&store->groups[1]);
}

// ---- filling ----

// What the queue of an address has got.
struct got {
	const struct store_letter *letter; // the new one
	struct quota quota;
	uint32_t counter; // the highest in this part
	bool same;        // the letter is among them
};

static void look_at(
	struct got *got, const struct store_entry *entry, uint32_t share, const uint8_t *digest)
{
	if (entry_live(entry))
		quota_include(&got->quota, got->letter, share, entry_kib(entry));
	got->same |= memcmp(entry->digest, digest, ENTRY_DIGEST_SIZE) == 0;
}

static void look_into(
	struct got *got, const struct part *part, const uint8_t *mark, const uint8_t *digest)
{
	if (part->state == PART_SORTED) {
		const struct letter_index *index = &part->index;
		uint32_t i = letter_index_find(index, mark);
		for (; i < index->count && !memcmp(index->entries[i].mark, mark, ENTRY_MARK_SIZE);
			i++)
			if (entry_live(&index->entries[i]))
				look_at(got, &index->entries[i], 0, digest);
		return;
	}
	uint32_t number = letter_table_newest(&part->table, mark);
	got->counter = number ? part->table.entries[number - 1].counter : 0;
	for (; number; number = letter_table_older(&part->table, number))
		look_at(got, &part->table.entries[number - 1], part->table.shares[number - 1],
			digest);
}

// Marks and digests differ from epoch to epoch.
struct names {
	uint32_t epoch;
	uint8_t mark[ENTRY_MARK_SIZE], digest[ENTRY_DIGEST_SIZE];
};

static void name(struct names *names, const struct part *part, const struct store_letter *letter)
{
	part_mark(part, letter->address, names->mark);
	part_digest(part, letter->body, services_letter_size[letter->size], names->digest);
	names->epoch = part->epoch;
}

// 0, -EEXIST or -EDQUOT; the entry has all but its place.
static int judge(const struct local_store *store, const struct part *part,
	struct store_letter *letter, struct store_entry *entry)
{
	struct names names;
	struct got here = {.letter = letter}, before = here;
	name(&names, part, letter);
	look_into(&here, part, names.mark, names.digest);
	memcpy(entry->mark, names.mark, sizeof(names.mark));
	memcpy(entry->digest, names.digest, sizeof(names.digest));
	entry->counter = (here.counter > part->floor ? here.counter : part->floor) + 1;
	for (unsigned i = store->part_count; i > 0; i--) {
		const struct part *other = store->parts[i - 1];
		if (other == part)
			continue;
		if (other->epoch + 1 < part->epoch)
			break;
		if (other->epoch != names.epoch)
			name(&names, other, letter);
		struct got *got = other->epoch == part->epoch ? &here : &before;
		look_into(got, other, names.mark, names.digest);
	}
	if (here.same || before.same)
		return -EEXIST;
	return quota_judge(&here.quota, &store->config, letter);
}

static int put_one(struct local_store *store, struct store_group *group,
	struct store_letter *letter, const uint8_t nonce[static 24])
{
	struct part *part = group->part;
	struct store_entry entry = {0};
	int result = judge(store, part, letter, &entry);
	if (result == -EEXIST)
		store->counts.repeated++;
	if (result == -EDQUOT)
		store->counts.refused++;
	if (result != 0)
		return result;
	entry.place = (uint32_t)letter->size << ENTRY_PLACE_BITS | part->end;
	part_seal(part, &entry, nonce, letter->body, group->bytes + (size_t)group->kib * 1024);
	letter_table_add(&part->table, &entry);
	part->table.shares[part->table.count - 1] = letter->charged;
	letter_table_trim(&part->table, entry.mark, store->config.count);
	group->entries[group->count++] = entry;
	group->kib += entry_kib(&entry);
	part->end += entry_kib(&entry);
	part->left.letters++;
	part->left.kib += entry_kib(&entry);
	part->highest = entry.counter > part->highest ? entry.counter : part->highest;
	return 0;
}

uint64_t store_usable(const struct local_store *store)
{
	struct statvfs disk;
	if (fstatvfs(store->folder, &disk) != 0)
		return 0;
	const uint64_t available = (uint64_t)disk.f_bavail * disk.f_frsize;
	const uint64_t reserve =
		(uint64_t)disk.f_blocks * disk.f_frsize * store->config.reserve / 100;
	const uint64_t group = (uint64_t)GROUP_ROOM_KIB * 1024;
	const uint64_t kept = reserve > group ? reserve : group;
	return available > kept ? available - kept : 0;
}

bool store_is_full(const struct local_store *store)
{
	return store_usable(store) == 0;
}

// The part that a new group goes into: the last one, while it has room. After the clock was far
// ahead, the epoch of arrival stays for long, so there is another part each day.
static struct part *choose_part(struct local_store *store)
{
	struct part *last = store->part_count ? store->parts[store->part_count - 1] : NULL;
	if (last && last->state == PART_OPEN && last->epoch == store->arrival &&
		part_behind(last) >= store_behind(store) &&
		store->now - last->made < store_day(store) && last->end < PART_KIB_MAX &&
		last->table.count < PART_LETTERS_MAX)
		return last;
	return store_part_add(store, store->arrival);
}

static int begin_group(struct local_store *store, struct store_group *group)
{
	if (store_is_full(store))
		return -ENOSPC;
	group->part = choose_part(store);
	if (!group->part)
		return -ENOMEM;
	group->begin = group->part->end;
	group->first = group->part->table.count;
	group->kib = group->count = 0;
	return 0;
}

int local_put(struct store *base, struct store_letter *letters, unsigned count, store_done done,
	void *context)
{
	struct local_store *store = (struct local_store *)base;
	uint8_t nonces[SERVICES_PUT_COUNT][24];
	struct store_group *group = &store->groups[store->filling];
	if (store->counts.failed)
		return -store->counts.failed;
	if (group->waiter_count == GROUP_WAITERS || group->kib >= GROUP_KIB)
		return -EAGAIN;
	int result = group->part ? 0 : begin_group(store, group);
	if (result == 0)
		result = letter_table_reserve(&group->part->table, count);
	if (result != 0)
		return result;
	randombytes_buf(nonces, count * sizeof(*nonces));
	for (unsigned i = 0; i < count; i++)
		letters[i].result = put_one(store, group, &letters[i], nonces[i]);
	group->waiters[group->waiter_count++] = (struct store_waiter){done, context};
	return 0;
}

// ---- writing ----

static int write_whole(int fd, const void *bytes, size_t size, off_t at)
{
	const uint8_t *from = bytes;
	while (size > 0) {
		ssize_t written = pwrite(fd, from, size, at);
		if (written < 0 && errno == EINTR)
			continue;
		if (written <= 0)
			return written < 0 ? -errno : -EIO;
		from += written;
		at += written;
		size -= (size_t)written;
	}
	return 0;
}

// On a thread of the pool. Entries are synced now and then only: part_load finds letters without.
static int write_group(struct local_store *store, const struct store_group *group)
{
	struct part *part = group->part;
	int result = part->letters < 0 ? part_make(part, &store->spares, store->letters) : 0;
	if (result == 0)
		result = write_whole(part->letters, group->bytes, (size_t)group->kib * 1024,
			(off_t)group->begin * 1024);
	if (result == 0 && fdatasync(part->letters) != 0)
		result = -errno;
	if (result == 0)
		result = write_whole(part->entries, group->entries,
			group->count * sizeof(*group->entries),
			(off_t)(group->first * sizeof(*group->entries)));
	if (result == 0 && group->sync_entries && fdatasync(part->entries) != 0)
		result = -errno;
	return result;
}

static void commit(uv_work_t *work)
{
	struct local_store *store = work->data;
	struct store_group *group = &store->groups[1 - store->filling];
	const uint64_t begun = uv_hrtime();
	group->result = group->count > 0 ? write_group(store, group) : 0;
	group->took_us = (uv_hrtime() - begun) / 1000;
}

// Letters that did not get to the disk are no letters.
static void forget(struct store_group *group)
{
	struct part *part = group->part;
	for (uint32_t i = 0; part && i < group->count; i++) {
		struct store_entry *entry = &part->table.entries[group->first + i];
		part->left.letters--;
		part->left.kib -= entry_kib(entry);
		memset(entry->digest, 0, sizeof(entry->digest));
		entry->place |= (uint32_t)ENTRY_GONE << ENTRY_PLACE_BITS;
	}
	group->count = 0;
}

static void answer(struct store_group *group, int result)
{
	const unsigned count = group->waiter_count;
	for (unsigned i = 0; i < count; i++)
		group->waiters[i].done(group->waiters[i].context, result);
	group->waiter_count = 0;
	group->part = NULL;
	group->kib = group->count = 0;
}

static void committed(uv_work_t *work, int status)
{
	struct local_store *store = work->data;
	struct store_group *group = &store->groups[1 - store->filling];
	const int result = status ? status : group->result;
	store->committing = false;
	store->busy--;
	if (group->count > 0) {
		store->counts.groups++;
		store->counts.sync_us += group->took_us;
		if (group->took_us > store->counts.longest_us)
			store->counts.longest_us = group->took_us;
	}
	if (result == 0) {
		store->counts.stored += group->count;
		if (group->part)
			group->part->durable = group->begin + group->kib;
		answer(group, 0);
		return;
	}
	// The group that fills may have answers that rest on this one: "already there".
	struct store_group *next = &store->groups[store->filling];
	if (result != -ENOSPC && result != -EDQUOT)
		store->counts.failed = -result;
	forget(group);
	forget(next);
	// Nothing is written behind what may be half a letter.
	if (group->part)
		group->part->end = PART_KIB_MAX;
	answer(group, result);
	answer(next, result);
}

void store_group_send(struct local_store *store)
{
	struct store_group *group = &store->groups[store->filling];
	const uint64_t now_ms = uv_now(store->loop);
	if (store->committing || group->waiter_count == 0)
		return;
	group->sync_entries = now_ms - store->entries_synced_ms >= ENTRIES_SYNC_MS;
	if (group->sync_entries)
		store->entries_synced_ms = now_ms;
	store->filling = 1 - store->filling;
	store->committing = true;
	store->busy++;
	store->commit.data = store;
	uv_queue_work(store->loop, &store->commit, commit, committed);
}
