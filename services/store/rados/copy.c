// SPDX-License-Identifier: BSD-3-Clause
// See copy.h.
#include "services/store/rados/copy.h"

#include "services/store/local/chunk.h"
#include "services/store/local/part.h"
#include "services/store/local/prekey_record.h"
#include "services/store/local/records.h"
#include "services/store/rados/tally.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

int copy_flush(struct copy *copy)
{
	const int result =
		copy->result ? 0 : transactions_write(copy->pool, copy->batch, copy->count);
	if (result != 0)
		copy->result = pool_explain(copy->error, result);
	transactions_end(copy->batch, copy->count);
	copy->count = 0;
	copy->bytes = 0;
	return copy->result;
}

struct transaction *copy_next(struct copy *copy, size_t bytes)
{
	if (copy->count == COPY_BATCH || copy->bytes > COPY_BATCH_BYTES)
		copy_flush(copy);
	copy->bytes += bytes;
	return &copy->batch[copy->count++];
}

static void cannot_read(struct copy *copy, const char *folder, const char *name, int result)
{
	if (copy->result == 0)
		copy->result = pool_fail(copy->error, result,
			"cannot read %s/%s/%s: %s; check the disk (smartctl -a)",
			copy->member->path, folder, name, strerror(-result));
}

static int open_in(struct copy *copy, const char *folder, const char *name, const char *file)
{
	char path[512];
	snprintf(path, sizeof(path), "%s/%s/%s", folder, name, file);
	const int fd = openat(copy->member->folder, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0 && errno != ENOENT)
		cannot_read(copy, folder, name, -errno);
	return fd;
}

typedef void (*copy_one)(struct copy *copy, const char *name, void *context);

// Goes through the entries of a folder in the order of their numbers.
static void each_in(struct copy *copy, const char *folder, copy_one function, void *context)
{
	struct dirent **entries = NULL;
	const int count = scandirat(copy->member->folder, folder, &entries, NULL, versionsort);
	if (count < 0 && errno != ENOENT)
		cannot_read(copy, folder, "", -errno);
	for (int i = 0; i < count; i++) {
		if (copy->result == 0 && entries[i]->d_name[0] != '.')
			function(copy, entries[i]->d_name, context);
		free(entries[i]);
	}
	free(entries);
}

static void count_day(struct copy *copy, uint32_t epoch, struct tally_day change)
{
	change.day = tally_day_of(epoch, copy->facts.epoch_seconds);
	tally_add_day(&copy->tally, &change);
}

// ---- letters ----

// The letters of the epoch that is being copied, from which its heads are made.
struct epoch {
	uint32_t number;
	struct listed {
		uint8_t mark[SEAL_MARK_SIZE];
		struct head_entry entry;
	} * letters;
	size_t count, room;
};

static int by_place(const void *a, const void *b)
{
	const struct listed *left = a, *right = b;
	const int order = memcmp(left->mark, right->mark, sizeof(left->mark));
	return order ? order
		     : (left->entry.counter > right->entry.counter) -
			       (left->entry.counter < right->entry.counter);
}

static void write_heads(struct copy *copy, struct epoch *epoch)
{
	struct head_entry *head = malloc((epoch->count + 1) * sizeof(*head));
	struct letter_place place = {.epoch = epoch->number, .is_moved = true};
	char key[TRANSACTION_KEY_SIZE];
	if (!head)
		cannot_read(copy, "letters", "", -ENOMEM);
	if (epoch->count > 0)
		qsort(epoch->letters, epoch->count, sizeof(*epoch->letters), by_place);
	for (size_t at = 0; head && at < epoch->count && copy->result == 0;) {
		size_t count = 0;
		memcpy(place.mark, epoch->letters[at].mark, sizeof(place.mark));
		while (at < epoch->count &&
			!memcmp(epoch->letters[at].mark, place.mark, SEAL_MARK_SIZE))
			head[count++] = epoch->letters[at++].entry;
		struct transaction *transaction = copy_next(copy, 0);
		layout_moved_letters(transaction, &place);
		transaction_set(transaction, layout_letter_key(LETTER_HEAD, &place, 0, key), head,
			count * sizeof(*head));
	}
	free(head);
	epoch->count = 0;
}

static void copy_letter(
	struct copy *copy, struct epoch *epoch, const struct part *part, const uint8_t *letter)
{
	struct letter_place place = {.epoch = part->epoch, .is_moved = true};
	struct letter_header header;
	if (epoch->count == epoch->room) {
		const size_t room = epoch->room ? 2 * epoch->room : 1024;
		struct listed *grown = realloc(epoch->letters, room * sizeof(*grown));
		if (!grown) {
			cannot_read(copy, "letters", "", -ENOMEM);
			return;
		}
		epoch->letters = grown;
		epoch->room = room;
	}
	memcpy(&header, letter, sizeof(header));
	memcpy(place.mark, header.mark, sizeof(place.mark));
	struct listed *listed = &epoch->letters[epoch->count++];
	memcpy(listed->mark, header.mark, sizeof(listed->mark));
	listed->entry = (struct head_entry){header.counter, header.size};
	struct transaction *transaction = copy_next(copy, 0);
	layout_moved_letters(transaction, &place);
	layout_set_letter(transaction, &part->keys, &place, listed->entry, letter + sizeof(header));
	count_day(copy, part->epoch, (struct tally_day){.letters = 1, .kib = 1 << 2 * header.size});
	copy->moved->letters++;
}

// Takes what decrypts, as the local store does after a power cut. A deleted letter does not.
static int scan_part(struct copy *copy, struct epoch *epoch, const struct part *part, int fd)
{
	uint8_t letter[LETTER_HEADER_SIZE + SERVICES_LETTER_MAX];
	for (off_t at = 0; copy->result == 0;) {
		const ssize_t size = pread(fd, letter, sizeof(letter), at);
		if (size <= 0)
			return size < 0 ? -errno : 0;
		const uint8_t *end = letter + offsetof(struct letter_header, size);
		const bool is_letter =
			size > LETTER_HEADER_SIZE && sodium_is_zero(end + 1, 3) &&
			!sodium_is_zero(letter, offsetof(struct letter_header, tag)) &&
			part_unseal(part, letter, (size_t)size);
		if (is_letter)
			copy_letter(copy, epoch, part, letter);
		at += is_letter ? 1024 << 2 * *end : 1024;
	}
	return 0;
}

static void note_late(struct copy *copy, const struct part *part, const char *name)
{
	struct site_facts *facts = &copy->facts;
	const uint32_t at =
		facts->late_count -
		(facts->late_count > 0 && facts->late[facts->late_count - 1].epoch == part->epoch);
	if (part->epoch > copy->now || at == SITE_LATE_MAX) {
		copy->result = pool_fail(copy->error, -ERANGE,
			"%s/letters/%s is from a time when the clock was wrong, or it is wrong "
			"now: "
			"check the clock; if it is right, move that folder away (its letters will "
			"be "
			"lost)",
			copy->member->path, name);
		return;
	}
	facts->late[at].epoch = part->epoch;
	facts->late[at].behind = part_behind(part); // later parts have higher ones
	facts->late_count = at + 1;
}

static void copy_part(struct copy *copy, const char *name, void *context)
{
	struct epoch *epoch = context;
	struct part part = {0};
	char rest;
	if (sscanf(name, "%u.%u%c", &part.epoch, &part.number, &rest) != 2 ||
		part.epoch < copy->member->chain.epoch)
		return;
	if (part.epoch > copy->now || part_behind(&part) > 0)
		note_late(copy, &part, name);
	if (part.epoch != epoch->number)
		write_heads(copy, epoch);
	const int fd = copy->result ? -1 : open_in(copy, "letters", name, "letters");
	if (fd < 0)
		return;
	copy->facts.moved = epoch->number = part.epoch;
	chain_keys_of(&copy->member->chain, part.epoch, &part.keys);
	const int result = scan_part(copy, epoch, &part, fd);
	if (result != 0)
		cannot_read(copy, "letters", name, result);
	close(fd);
	sodium_memzero(&part, sizeof(part));
}

// ---- chunks ----

// Copies the blocks up to the first one that does not decrypt. The writer goes on from there.
static int copy_blocks(
	struct copy *copy, const struct chunk *chunk, uint32_t epoch, const uint8_t *mark)
{
	struct chunk_written written = {0};
	uint8_t *block = malloc(CHUNK_SEALED_SIZE);
	int result = 0;
	if (!block)
		return -ENOMEM;
	layout_list_chunk(copy_next(copy, 0), epoch, mark, true);
	struct transaction *transaction = copy_next(copy, chunk->header.size);
	layout_chunk(transaction, epoch, mark);
	while (written.blocks < chunk->blocks &&
		(result = chunk_read(chunk, written.blocks, block)) == 0) {
		seal_block(chunk->key, written.blocks, block);
		transaction_set_data(transaction, (uint64_t)written.blocks++ * CHUNK_SEALED_SIZE,
			block, CHUNK_SEALED_SIZE);
	}
	free(block);
	transaction_set(transaction, CHUNK_HEADER_KEY, &chunk->header, sizeof(chunk->header));
	transaction_set(transaction, CHUNK_WRITTEN_KEY, &written, sizeof(written));
	count_day(copy, epoch,
		(struct tally_day){.chunks = 1, .chunk_kib = chunk->header.size / 1024});
	copy->moved->chunks++;
	return result;
}

// context: the folder in `blobs`.
static void copy_chunk(struct copy *copy, const char *name, void *context)
{
	char path[512], text[2 * CHUNK_MARK_SIZE + 1];
	uint8_t mark[CHUNK_MARK_SIZE] = {0};
	struct chain_keys keys;
	struct chunk chunk;
	unsigned epoch;
	snprintf(path, sizeof(path), "blobs/%s/%s", (const char *)context, name);
	if ((sscanf(path, "blobs/%u/%32[0-9a-f].", &epoch, text) != 2 &&
		    sscanf(path, "blobs/unfinished/%u.%32[0-9a-f].", &epoch, text) != 2) ||
		epoch > copy->now ||
		!chain_keys_of(&copy->member->chain, epoch + SERVICES_CHUNK_EPOCHS, &keys))
		return;
	sodium_hex2bin(mark, sizeof(mark), text, strlen(text), NULL, NULL, NULL);
	int result = chunk_open_readonly(&chunk, copy->member->folder, path, keys.seal);
	if (result == 0) {
		result = copy_blocks(copy, &chunk, epoch + SERVICES_CHUNK_EPOCHS, mark);
		chunk_close(&chunk);
	}
	sodium_memzero(&keys, sizeof(keys));
	copy->moved->damaged += result == -EBADMSG;
	if (result != 0 && result != -EBADMSG)
		cannot_read(copy, "blobs", path + strlen("blobs/"), result);
}

static void copy_chunks(struct copy *copy, const char *name, void *context)
{
	char folder[512];
	(void)context;
	snprintf(folder, sizeof(folder), "blobs/%s", name);
	each_in(copy, folder, copy_chunk, (void *)(uintptr_t)name);
}

// ---- prekeys and records: their sealed bytes stay as they are ----

struct month {
	struct copy *copy;
	uint32_t number;
	int items; // descriptor
};

static void copy_prekey_batch(void *context, const struct record_found *found)
{
	const struct month *month = context;
	struct copy *copy = month->copy;
	struct prekey_record record;
	uint8_t item[PREKEY_ITEM_ROOM];
	if (found->key_size != SEAL_MARK_SIZE || copy->result != 0)
		return;
	if (!prekey_record_read(&record, found->value, found->value_size)) {
		copy->moved->damaged++;
		return;
	}
	const struct prekey_batch_state state = {.version = record.version,
		.missed = record.missed,
		.count = record.count,
		.taken = record.taken};
	struct transaction *transaction = copy_next(copy, (size_t)record.count * PREKEY_ITEM_ROOM);
	layout_prekey_batch(transaction, month->number, found->key);
	transaction_set(transaction, BATCH_KEY, &state, sizeof(state));
	transaction_set_data(transaction, 0, record.bundle, sizeof(record.bundle));
	for (unsigned i = record.taken; i < record.count; i++) {
		const ssize_t size = pread(
			month->items, item, sizeof(item), prekey_batch_position(record.place, i));
		if (size < 0)
			cannot_read(copy, "piles", "", -errno);
		if (size == sizeof(item))
			transaction_set_data(transaction,
				PREKEY_BUNDLE_ROOM + (uint64_t)i * PREKEY_ITEM_ROOM, item,
				sizeof(item));
	}
	copy->moved->prekeys++;
}

static void copy_record(void *context, const struct record_found *found)
{
	const struct month *month = context;
	struct copy *copy = month->copy;
	char key[TRANSACTION_KEY_SIZE];
	if (found->key_size != SEAL_MARK_SIZE || copy->result != 0)
		return;
	struct transaction *transaction = copy_next(copy, 0);
	layout_record(transaction, month->number, 0, found->key, key);
	transaction_set(transaction, key, found->value, found->value_size);
	copy->tally.lasting += month->number == STORE_LASTING;
	copy->moved->records++;
}

// context: the folder.
static void copy_month(struct copy *copy, const char *name, void *context)
{
	const char *folder = context;
	const bool has_prekeys = strcmp(folder, "piles") == 0;
	struct month month = {.copy = copy};
	char rest;
	if (sscanf(name, "%u%c", &month.number, &rest) != 1 ||
		(month.number != STORE_LASTING && month.number < copy->member->chain.month))
		return;
	const int records = open_in(copy, folder, name, "records");
	if (records < 0)
		return;
	month.items = has_prekeys ? open_in(copy, folder, name, "items") : -1;
	const int result =
		records_read(records, has_prekeys ? copy_prekey_batch : copy_record, &month);
	copy->moved->damaged += result == -EBADMSG;
	if (result != 0 && result != -EBADMSG)
		cannot_read(copy, folder, name, result);
	close(records);
	if (month.items >= 0)
		close(month.items);
}

int copy_all(struct copy *copy)
{
	struct epoch epoch = {0};
	each_in(copy, "letters", copy_part, &epoch);
	write_heads(copy, &epoch);
	free(epoch.letters);
	each_in(copy, "blobs", copy_chunks, NULL);
	each_in(copy, "piles", copy_month, "piles");
	each_in(copy, "records", copy_month, "records");
	return copy_flush(copy);
}
