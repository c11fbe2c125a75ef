// SPDX-License-Identifier: BSD-3-Clause
// See check.h. Letters are read in the order in which they lie on disk. Each one has to be found by
// the mark of its address, as a pull looks for it.
#include "services/store/check.h"

#include "services/store/local/check_prekeys.h"
#include "services/store/local/chunk.h"
#include "services/store/local/part.h"
#include "services/store/local/records.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <dirent.h>
#include <stdckdint.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	TRIES = 3, // what was deleted meanwhile is gone the next time
	WAITS_MAX = 10,
	WAIT_US = 300000,
	LETTER_ROOM = LETTER_HEADER_SIZE + SERVICES_LETTER_MAX,
};

struct checking {
	const char *path;
	int folder;
	struct chain chain;
	store_trouble tell;
	void *context;
	struct store_checked *total;
	unsigned waited;
	bool has_damaged_records;
};

__attribute__((format(printf, 2, 3))) static void tell(
	const struct checking *checking, const char *format, ...)
{
	char text[2 * STORE_ERROR_SIZE];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	checking->tell(checking->context, text);
}

// ---- letters ----

// Where letters begin, by the entries.
static bool *list_places(const struct part *part, uint32_t kib)
{
	const struct store_entry *entries =
		part->state == PART_SORTED ? part->index.entries + 1 : part->table.entries;
	const uint32_t count =
		part->state == PART_SORTED ? part->index.count - 1 : part->table.count;
	bool *places = calloc((size_t)kib + 1, sizeof(*places));
	for (uint32_t i = 0; places && i < count; i++) {
		const struct store_entry entry = {
			.place = __atomic_load_n(&entries[i].place, __ATOMIC_RELAXED)};
		if (entry_live(&entry) && entry_position(&entry) < kib)
			places[entry_position(&entry)] = true;
	}
	return places;
}

static bool leads_to(
	const struct store_entry *entry, const struct letter_header *header, uint32_t at)
{
	return entry->place == ((uint32_t)header->size << ENTRY_PLACE_BITS | at) &&
	       entry->counter == header->counter;
}

static bool is_found(const struct part *part, const struct letter_header *header, uint32_t at)
{
	if (part->state == PART_SORTED) {
		const struct letter_index *index = &part->index;
		uint32_t i = letter_index_find(index, header->mark);
		for (; i < index->count &&
			memcmp(index->entries[i].mark, header->mark, ENTRY_MARK_SIZE) == 0;
			i++)
			if (leads_to(&index->entries[i], header, at))
				return true;
		return false;
	}
	uint32_t number = letter_table_newest(&part->table, header->mark);
	while (number && !leads_to(&part->table.entries[number - 1], header, at))
		number = letter_table_older(&part->table, number);
	return number != 0;
}

// Deletion leaves the body and the end of the header.
static bool was_deleted(const uint8_t *letter, size_t size)
{
	return size > LETTER_HEADER_SIZE &&
	       sodium_is_zero(letter, offsetof(struct letter_header, counter)) &&
	       !sodium_is_zero(letter, size);
}

// The KiB to go on by.
static uint32_t check_letter(
	const struct part *part, uint32_t at, bool is_listed, struct store_checked *found)
{
	uint8_t letter[LETTER_ROOM] = {0};
	struct letter_header header;
	const ssize_t got = pread(part->letters, letter, sizeof(letter), (off_t)at * 1024);
	const size_t size = got < 0 ? 0 : (size_t)got;
	found->bytes += 1024;
	memcpy(&header, letter, sizeof(header));
	// Most of what no entry names is the rest of deleted letters.
	if (was_deleted(letter, size) || (!is_listed && header.zero[0] | header.zero[1]))
		return 1;
	if (!part_unseal(part, letter, size)) {
		found->damaged_letters += is_listed;
		return 1;
	}
	const uint32_t kib = 1u << 2 * header.size;
	found->bytes += (kib - 1) * 1024;
	found->letters++;
	found->lost_letters += !is_found(part, &header, at);
	return kib;
}

static int read_part(struct part *part, int letters, struct store_checked *found)
{
	struct stat st;
	const int result = part_load_readonly(part, letters);
	if ((result != 0 && result != -EBADMSG) || fstat(part->letters, &st) != 0)
		return result ? result : -errno;
	posix_fadvise(part->letters, 0, 0, POSIX_FADV_NOREUSE);
	const uint32_t all = (uint32_t)((st.st_size + 1023) / 1024);
	// Behind the last entry of an open part, letters are on their way, or are found at a start.
	const bool is_open = result == 0 && part->state == PART_OPEN;
	const uint32_t kib = is_open && part->end < all ? part->end : all;
	bool *places = list_places(part, kib);
	if (!places)
		return -ENOMEM;
	for (uint32_t at = 0; at < kib;)
		at += check_letter(part, at, places[at], found);
	free(places);
	return 0;
}

static void add_letters(struct store_checked *total, const struct store_checked *found)
{
	total->letters += found->letters;
	total->damaged_letters += found->damaged_letters;
	total->lost_letters += found->lost_letters;
	total->bytes += found->bytes;
}

static int check_part(struct checking *checking, int letters, uint32_t epoch, uint32_t number)
{
	struct store_checked found;
	int result = 0;
	for (unsigned i = 0; i < TRIES; i++) {
		struct part part = {.epoch = epoch,
			.number = number,
			.folder = -1,
			.letters = -1,
			.entries = -1};
		if (!chain_keys_of(&checking->chain, epoch, &part.keys))
			return 0; // it has expired
		found = (struct store_checked){0};
		result = read_part(&part, letters, &found);
		part_close(&part);
		if (result == -ENOENT ||
			(result == 0 && !found.damaged_letters && !found.lost_letters))
			break;
	}
	add_letters(checking->total, &found);
	if (found.lost_letters > 0)
		tell(checking,
			"%s/letters/%u.%u/index is damaged, so owners do not find all of their "
			"letters: stop relay-services, delete that file, and start relay-services "
			"again, which rebuilds the index from the letters",
			checking->path, epoch, number);
	if (found.damaged_letters > 0)
		tell(checking,
			"%s/letters/%u.%u/letters: %llu letters are damaged and cannot be read any "
			"more: check the disk (smartctl -a), and replace it if it fails",
			checking->path, epoch, number, (unsigned long long)found.damaged_letters);
	return result == -ENOENT ? 0 : result;
}

// ---- files ----

// Adds its blocks that are whole.
static int read_chunk(
	struct store_checked *total, int folder, const char *name, const uint8_t secret[static 32])
{
	uint8_t *block = malloc(CHUNK_SEALED_SIZE);
	struct chunk chunk;
	int result = block ? chunk_open_readonly(&chunk, folder, name, secret) : -ENOMEM;
	if (result == 0) {
		posix_fadvise(chunk.fd, 0, 0, POSIX_FADV_NOREUSE);
		const uint32_t blocks = chunk.header.size / SERVICES_BLOCK_SIZE;
		for (uint32_t at = 0; at < blocks && result == 0; at++) {
			result = chunk_read(&chunk, at, block);
			total->blocks += result == 0;
			total->bytes += CHUNK_SEALED_SIZE;
		}
		chunk_close(&chunk);
	}
	free(block);
	return result;
}

static int check_chunk(
	struct checking *checking, int folder, const char *name, const uint8_t secret[static 32])
{
	struct stat st;
	int result = read_chunk(checking->total, folder, name, secret);
	// Its last reader may be done: then it goes in a moment.
	if (result == -EBADMSG && checking->waited < WAITS_MAX) {
		checking->waited++;
		usleep(WAIT_US);
	}
	if (result != 0 && fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
		return 0;
	checking->total->chunks += result == 0;
	return result;
}

static int check_chunks(struct checking *checking, int blobs, uint32_t epoch)
{
	char name[16];
	struct chain_keys keys;
	unsigned damaged = 0;
	int result = 0;
	uint32_t last;
	if (ckd_add(&last, epoch, (int)SERVICES_CHUNK_EPOCHS) ||
		!chain_keys_of(&checking->chain, last, &keys))
		return 0;
	snprintf(name, sizeof(name), "%u", epoch);
	int fd = openat(blobs, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	DIR *folder = fd < 0 ? NULL : fdopendir(fd);
	for (struct dirent *item; folder && result == 0 && (item = readdir(folder));) {
		result = item->d_name[0] == '.'
				 ? 0
				 : check_chunk(checking, fd, item->d_name, keys.seal);
		damaged += result == -EBADMSG || result == -EIO;
		result = result == -EBADMSG || result == -EIO ? 0 : result;
	}
	if (folder)
		closedir(folder);
	sodium_memzero(&keys, sizeof(keys));
	checking->total->damaged_chunks += damaged;
	if (damaged > 0)
		tell(checking,
			"%s/blobs/%u: %u chunks of files are damaged, and their readers cannot "
			"fetch them: check the disk (smartctl -a); senders have to send these "
			"files again",
			checking->path, epoch, damaged);
	return result;
}

// ---- all ----

typedef int (*check_one)(struct checking *checking, int folder, uint32_t number, uint32_t part);

static int check_chunks_of(struct checking *checking, int blobs, uint32_t epoch, uint32_t part)
{
	(void)part;
	return check_chunks(checking, blobs, epoch);
}

static int check_month(struct checking *checking, int prekeys, uint32_t month, uint32_t part)
{
	struct chain_keys keys;
	(void)part;
	if (!chain_month_keys(&checking->chain, month, &keys))
		return 0;
	const uint64_t before = checking->total->damaged_prekeys;
	int result = check_prekeys(prekeys, month, &keys, checking->total);
	sodium_memzero(&keys, sizeof(keys));
	if (checking->total->damaged_prekeys > before)
		tell(checking,
			"%s/piles/%u: %llu prekeys are damaged: check the disk (smartctl -a), then "
			"restart relay-services; their owners will upload new prekeys",
			checking->path, month,
			(unsigned long long)(checking->total->damaged_prekeys - before));
	return result;
}

// Checks the pages alone, because the keys of lasting records are not in the store.
static int check_record_table(struct checking *checking, int tables, uint32_t month, uint32_t part)
{
	char name[32];
	(void)part;
	snprintf(name, sizeof(name), "%u/records", month);
	const int fd = openat(tables, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	const int result = records_read(fd, NULL, NULL);
	close(fd);
	if (result != -EBADMSG)
		return result;
	checking->has_damaged_records = true;
	tell(checking,
		"%s/records/%s is damaged: check the disk (smartctl -a), then restart "
		"relay-services, which keeps the intact records",
		checking->path, name);
	return 0;
}

// Folders are named NUMBER, or NUMBER.PART.
static int check_all(struct checking *checking, const char *name, bool has_parts, check_one check)
{
	int fd = openat(checking->folder, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	DIR *folder = fdopendir(fd);
	int result = folder ? 0 : -errno;
	for (struct dirent *item; folder && result == 0 && (item = readdir(folder));) {
		unsigned number, part = 0;
		char rest;
		const int read = has_parts ? sscanf(item->d_name, "%u.%u%c", &number, &part, &rest)
					   : sscanf(item->d_name, "%u%c", &number, &rest);
		if (read == 1 + has_parts)
			result = check(checking, fd, number, part);
	}
	if (folder)
		closedir(folder);
	else
		close(fd);
	return result;
}

static int check_format(const struct checking *checking, char error[static STORE_ERROR_SIZE])
{
	char line[sizeof(STORE_FORMAT) + 1] = "";
	const int fd = openat(checking->folder, "format", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	const ssize_t size = fd < 0 ? -1 : read(fd, line, sizeof(line) - 1);
	if (fd >= 0)
		close(fd);
	if (size > 0 && strcmp(line, STORE_FORMAT) == 0)
		return 0;
	if (strcmp(line, STORE_FORMAT_CEPH) == 0) {
		snprintf(error, STORE_ERROR_SIZE,
			"the store in %s has been moved to Ceph, which checks its own data: run "
			"ceph health detail, or ceph osd pool deep-scrub POOL",
			checking->path);
		return -EREMOTE;
	}
	snprintf(error, STORE_ERROR_SIZE,
		size < 0 ? "%s is not a store: it has no file `format`"
			 : "%s is in another format, which this release cannot read: check it with "
			   "the release that wrote it",
		checking->path);
	return size < 0 ? -ENOENT : -EPROTONOSUPPORT;
}

static int check_store(struct checking *checking, char error[static STORE_ERROR_SIZE])
{
	int result = check_format(checking, error);
	if (result != 0)
		return result;
	result = chain_open_readonly(&checking->chain, checking->folder);
	if (result != 0) {
		snprintf(error, STORE_ERROR_SIZE,
			"cannot read %s/chain: %s; without it nothing in the store can be read",
			checking->path, result == -EBADMSG ? "it is damaged" : strerror(-result));
		return result;
	}
	result = check_all(checking, "letters", true, check_part);
	if (result == 0)
		result = check_all(checking, "blobs", false, check_chunks_of);
	if (result == 0)
		result = check_all(checking, "piles", false, check_month);
	if (result == 0)
		result = check_all(checking, "records", false, check_record_table);
	if (result != 0)
		snprintf(error, STORE_ERROR_SIZE, "cannot read all of %s: %s", checking->path,
			strerror(-result));
	chain_close(&checking->chain);
	return result;
}

int store_check(const char *folder, store_trouble tell_trouble, void *context,
	struct store_checked *out, char error[static STORE_ERROR_SIZE])
{
	struct checking checking = {
		.path = folder, .tell = tell_trouble, .context = context, .total = out};
	*out = (struct store_checked){0};
	checking.folder = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (checking.folder < 0) {
		const int result = -errno;
		snprintf(error, STORE_ERROR_SIZE,
			"cannot open %s: %s; relay-services makes it at its first start", folder,
			strerror(-result));
		return result;
	}
	int result = check_store(&checking, error);
	close(checking.folder);
	if (result == 0 && (out->damaged_letters || out->lost_letters || out->damaged_chunks ||
				   out->damaged_prekeys || checking.has_damaged_records))
		result = -EBADMSG;
	return result;
}
