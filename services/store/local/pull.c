// SPDX-License-Identifier: BSD-3-Clause
// Pulling letters: the event loop finds them in memory and deletes what the owner has seen. A
// thread of the pool overwrites the deleted ones on disk, and reads and decrypts the next ones.
#include "services/store/local/private.h"

#include "services/store/quota.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct deletion {
	struct part *part;
	struct store_entry was;
	uint32_t entry;
};

struct reading {
	struct part *part;
	struct store_entry entry;
	uint8_t *letter; // where it is read to
	bool whole;
};

struct pull {
	uv_work_t work;
	struct local_store *store;
	store_pulled done;
	void *context;
	struct deletion *deletions;
	unsigned deletion_count, deletion_room;
	struct reading readings[STORE_PULL_MOST];
	struct store_found found[STORE_PULL_MOST];
	unsigned count;
	size_t size; // of the letters
	uint8_t *letters;
	bool more;
	int result;
	struct store_queue *queues; // a copy, with `addresses`
	uint8_t (*addresses)[32];
	unsigned queue_count, most;
	size_t room;
};

// ---- finding ----

static int delete_letter(struct pull *pull, struct part *part, uint32_t at, struct store_entry was)
{
	if (pull->deletion_count == pull->deletion_room) {
		unsigned room = pull->deletion_room ? 2 * pull->deletion_room : 16;
		struct deletion *grown = realloc(pull->deletions, room * sizeof(*grown));
		if (!grown)
			return -ENOMEM;
		pull->deletions = grown;
		pull->deletion_room = room;
	}
	const uint32_t entry = store_part_delete(pull->store, part, at);
	pull->deletions[pull->deletion_count++] = (struct deletion){part, was, entry};
	part->users++;
	return 0;
}

struct wish {
	const struct store_queue *queue;
	unsigned place, most; // of the queue in the call; letters
	size_t room;
};

static int read_entry(struct pull *pull, const struct wish *wish, struct part *part, uint32_t at)
{
	const struct store_entry *entry =
		part->state == PART_SORTED ? &part->index.entries[at] : &part->table.entries[at];
	const uint64_t number = (uint64_t)part->epoch << 32 | entry->counter;
	const size_t size = services_letter_size[entry_size(entry)];
	if (number <= wish->queue->seen)
		return delete_letter(pull, part, at, *entry);
	if (number <= wish->queue->damaged)
		return 0;
	if (pull->count == wish->most || pull->size + size > wish->room) {
		pull->more = true;
		return 0;
	}
	pull->readings[pull->count] = (struct reading){.part = part, .entry = *entry};
	pull->found[pull->count++] = (struct store_found){
		.queue = wish->place, .size = (uint8_t)entry_size(entry), .number = number};
	pull->size += size;
	part->users++;
	return 0;
}

static int scan_index(struct pull *pull, const struct wish *wish, struct part *part,
	const uint8_t mark[static ENTRY_MARK_SIZE])
{
	const struct letter_index *index = &part->index;
	int result = 0;
	uint32_t i = letter_index_find(index, mark);
	// A deletion lowers the marks of the deleted entries behind it.
	for (; i < index->count && memcmp(index->entries[i].mark, mark, ENTRY_MARK_SIZE) <= 0 &&
		result == 0 && !pull->more;
		i++)
		if (entry_live(&index->entries[i]) &&
			memcmp(index->entries[i].mark, mark, ENTRY_MARK_SIZE) == 0)
			result = read_entry(pull, wish, part, i);
	return result;
}

// The chain begins with the newest letter, and the oldest is wanted first.
static int scan_table(struct pull *pull, const struct wish *wish, struct part *part,
	const uint8_t mark[static ENTRY_MARK_SIZE])
{
	// Only the loop's thread uses it. [letters] count is 4096 at most.
	static uint32_t numbers[QUOTA_STRETCH * 4096];
	uint32_t count = 0;
	int result = 0;
	for (uint32_t n = letter_table_newest(&part->table, mark);
		n && count < sizeof(numbers) / sizeof(*numbers);
		n = letter_table_older(&part->table, n)) {
		const struct store_entry *entry = &part->table.entries[n - 1];
		if (entry_live(entry) && entry_position(entry) < part->durable)
			numbers[count++] = n;
	}
	while (count > 0 && result == 0 && !pull->more)
		result = read_entry(pull, wish, part, numbers[--count] - 1);
	return result;
}

static int scan_queue(struct pull *pull, const struct wish *wish)
{
	struct local_store *store = pull->store;
	const uint32_t epoch = wish->queue->epoch;
	int result = 0;
	for (unsigned i = 0; i < store->part_count && result == 0 && !pull->more; i++) {
		struct part *part = store->parts[i];
		uint8_t mark[ENTRY_MARK_SIZE];
		// If the clock was set back, letters arrive in a later epoch than their owner's.
		// Parts of earlier releases do not tell so.
		const bool is_near = part->epoch + 1 >= epoch &&
				     part->epoch <= (uint64_t)epoch + 1 + part_behind(part);
		if (!is_near && !(part->epoch == store->arrival && store->now < store->arrival))
			continue;
		part_mark(part, wish->queue->address, mark);
		result = part->state == PART_SORTED ? scan_index(pull, wish, part, mark)
						    : scan_table(pull, wish, part, mark);
	}
	return result;
}

// ---- reading ----

// Tells whether the header is that of the entry. A damaged entry may lead to another's letter.
static bool is_meant(const struct letter_header *header, const struct store_entry *entry)
{
	return memcmp(header->mark, entry->mark, ENTRY_MARK_SIZE) == 0 &&
	       header->counter == entry->counter && header->size == entry_size(entry);
}

static void overwrite(const struct deletion *deletion)
{
	const uint32_t position = entry_position(&deletion->was);
	struct letter_header header = {0};
	(void)!pread(deletion->part->letters, &header, sizeof(header), (off_t)position * 1024);
	if (sodium_is_zero(header.mark, ENTRY_MARK_SIZE) || is_meant(&header, &deletion->was))
		part_overwrite(deletion->part, position, deletion->entry);
}

static void work_on(uv_work_t *work)
{
	struct pull *pull = work->data;
	struct letter_header header;
	for (unsigned i = 0; i < pull->deletion_count; i++)
		overwrite(&pull->deletions[i]);
	for (unsigned i = 0; i < pull->count; i++) {
		struct reading *reading = &pull->readings[i];
		const size_t size = LETTER_HEADER_SIZE + services_letter_size[pull->found[i].size];
		ssize_t read = pread(reading->part->letters, reading->letter, size,
			(off_t)entry_position(&reading->entry) * 1024);
		if (read != (ssize_t)size)
			continue;
		memcpy(&header, reading->letter, sizeof(header));
		reading->whole = is_meant(&header, &reading->entry) &&
				 part_unseal(reading->part, reading->letter, size);
	}
}

static void free_pull(struct pull *pull)
{
	for (unsigned i = 0; i < pull->deletion_count; i++)
		pull->deletions[i].part->users--;
	for (unsigned i = 0; i < pull->count; i++)
		pull->readings[i].part->users--;
	free(pull->deletions);
	free(pull->letters);
	free(pull->queues);
	free(pull->addresses);
	free(pull);
}

// None of the letters was whole. Their owner would take an empty answer for the end, so the next
// ones are looked for. False: there is no memory.
static bool look_behind(struct pull *pull)
{
	for (unsigned i = 0; i < pull->count; i++)
		pull->queues[pull->found[i].queue].damaged = pull->found[i].number;
	return local_pull(&pull->store->base, pull->queues, pull->queue_count, pull->most,
		       pull->room, pull->done, pull->context) == 0;
}

static void worked(uv_work_t *work, int status)
{
	struct pull *pull = work->data;
	struct store_found found[STORE_PULL_MOST];
	unsigned count = 0;
	for (unsigned i = 0; i < pull->count; i++)
		if (pull->readings[i].whole)
			found[count++] = pull->found[i];
	pull->store->busy--;
	if (status != 0 || count > 0 || pull->count == 0 || !look_behind(pull))
		pull->done(pull->context, status, found, count, pull->more);
	free_pull(pull);
}

static int make_room(struct pull *pull)
{
	uint8_t *at = malloc(pull->size + pull->count * LETTER_HEADER_SIZE + 1);
	pull->letters = at;
	if (!at)
		return -ENOMEM;
	for (unsigned i = 0; i < pull->count; i++) {
		pull->readings[i].letter = at;
		pull->found[i].body = at + LETTER_HEADER_SIZE;
		at += LETTER_HEADER_SIZE + services_letter_size[pull->found[i].size];
	}
	return 0;
}

static int copy_queues(struct pull *pull, const struct store_queue *queues, unsigned count)
{
	pull->queues = calloc(count + 1, sizeof(*pull->queues));
	pull->addresses = calloc(count + 1, sizeof(*pull->addresses));
	if (!pull->queues || !pull->addresses)
		return -ENOMEM;
	for (unsigned i = 0; i < count; i++) {
		memcpy(pull->addresses[i], queues[i].address, sizeof(pull->addresses[i]));
		pull->queues[i] = queues[i];
		pull->queues[i].address = pull->addresses[i];
	}
	pull->queue_count = count;
	return 0;
}

int local_pull(struct store *base, const struct store_queue *queues, unsigned count, unsigned most,
	size_t room, store_pulled done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	struct pull *pull = calloc(1, sizeof(*pull));
	if (!pull)
		return -ENOMEM;
	*pull = (struct pull){
		.store = store, .done = done, .context = context, .most = most, .room = room};
	pull->work.data = pull;
	int result = copy_queues(pull, queues, count);
	for (unsigned i = 0; i < count && result == 0; i++) {
		const struct wish wish = {.queue = &queues[i],
			.place = i,
			.most = most < STORE_PULL_MOST ? most : STORE_PULL_MOST,
			.room = room};
		// What was seen in the other queues is deleted all the same.
		const bool more = pull->more;
		pull->more = false;
		result = scan_queue(pull, &wish);
		pull->more |= more;
	}
	if (result == 0)
		result = make_room(pull);
	if (result != 0) {
		free_pull(pull);
		return result;
	}
	store->busy++;
	uv_queue_work(store->loop, &pull->work, work_on, worked);
	return 0;
}
