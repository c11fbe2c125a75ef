// SPDX-License-Identifier: BSD-3-Clause
// See part.h. The event loop's thread, or another one while part->users counts it.
#include "services/store/local/part.h"

#include "lib/wire/services.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAME_SIZE = 24, SEALED_FROM = offsetof(struct letter_header, mark) };

static void name_of(uint32_t epoch, uint32_t number, char out[static NAME_SIZE])
{
	snprintf(out, NAME_SIZE, "%u.%u", epoch, number);
}

// ---- files ----

int part_make(struct part *part, struct spares *spares, int letters)
{
	char name[NAME_SIZE];
	name_of(part->epoch, part->number, name);
	if (spares_make_folder(spares, letters, name) != 0 && errno != EEXIST)
		return -errno;
	part->folder = openat(letters, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (part->folder < 0)
		return -errno;
	part->letters = spares_make_file(spares, part->folder, "letters");
	part->entries = spares_make_file(spares, part->folder, "entries");
	if (part->letters < 0 || part->entries < 0 || fsync(part->folder) != 0 ||
		fsync(letters) != 0)
		return -errno;
	return 0;
}

static void close_file(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

void part_close_entries(struct part *part)
{
	close_file(&part->folder);
	close_file(&part->entries);
}

void part_close(struct part *part)
{
	part_close_entries(part);
	close_file(&part->letters);
	letter_table_free(&part->table);
	letter_index_close(&part->index);
	free(part->deleted);
	sodium_memzero(part, sizeof(*part));
	part->folder = part->letters = part->entries = -1;
}

void part_remove(uint32_t epoch, uint32_t number, int letters)
{
	static const char *const files[] = {"letters", "entries", "index", "index.new"};
	char name[NAME_SIZE];
	name_of(epoch, number, name);
	int folder = openat(letters, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	for (unsigned i = 0; folder >= 0 && i < sizeof(files) / sizeof(*files); i++) {
		int file = openat(folder, files[i], O_RDWR | O_CLOEXEC | O_NOFOLLOW);
		// What has overwritten deleted letters and their marks may be in memory only, and
		// would never get to the disk.
		if (file >= 0)
			fdatasync(file);
		close_file(&file);
		unlinkat(folder, files[i], 0);
	}
	close_file(&folder);
	unlinkat(letters, name, AT_REMOVEDIR);
}

// ---- letters ----

void part_mark(const struct part *part, const uint8_t address[static 32],
	uint8_t out[static ENTRY_MARK_SIZE])
{
	crypto_shorthash_siphashx24(out, address, 32, part->keys.mark);
}

void part_digest(const struct part *part, const uint8_t *body, size_t size,
	uint8_t out[static ENTRY_DIGEST_SIZE])
{
	uint8_t hash[crypto_shorthash_siphashx24_BYTES];
	crypto_shorthash_siphashx24(hash, body, size, part->keys.digest);
	memcpy(out, hash, ENTRY_DIGEST_SIZE);
}

void part_seal(const struct part *part, const struct store_entry *entry,
	const uint8_t nonce[static 24], const uint8_t *body, uint8_t *out)
{
	struct letter_header header = {
		.counter = entry->counter, .size = (uint8_t)entry_size(entry)};
	const uint8_t *covered = (const uint8_t *)&header + SEALED_FROM;
	memcpy(header.nonce, nonce, sizeof(header.nonce));
	memcpy(header.mark, entry->mark, sizeof(header.mark));
	crypto_aead_xchacha20poly1305_ietf_encrypt_detached(out + sizeof(header), header.tag, NULL,
		body, services_letter_size[header.size], covered, sizeof(header) - SEALED_FROM,
		NULL, header.nonce, part->keys.seal);
	memcpy(out, &header, sizeof(header));
}

bool part_unseal(const struct part *part, uint8_t *letter, size_t size)
{
	struct letter_header header;
	const uint8_t *covered = (const uint8_t *)&header + SEALED_FROM;
	uint8_t *body = letter + sizeof(header);
	if (size < sizeof(header))
		return false;
	memcpy(&header, letter, sizeof(header));
	if (header.size >= SERVICES_LETTER_SIZES ||
		size < sizeof(header) + services_letter_size[header.size])
		return false;
	return crypto_aead_xchacha20poly1305_ietf_decrypt_detached(body, NULL, body,
		       services_letter_size[header.size], header.tag, covered,
		       sizeof(header) - SEALED_FROM, header.nonce, part->keys.seal) == 0;
}

// If a write fails, the letter may come again after a restart.
static bool write_at(int fd, const void *bytes, size_t size, off_t at)
{
	return pwrite(fd, bytes, size, at) == (ssize_t)size;
}

void part_overwrite(const struct part *part, uint32_t position, uint32_t entry)
{
	static const uint8_t zeros[offsetof(struct letter_header, counter)];
	static const uint8_t gone = ENTRY_GONE;
	const off_t at = (off_t)entry * (off_t)sizeof(struct store_entry);
	write_at(part->letters, zeros, sizeof(zeros), (off_t)position * 1024);
	if (entry == UINT32_MAX || part->entries < 0)
		return;
	write_at(part->entries, zeros, offsetof(struct store_entry, counter), at);
	write_at(part->entries, &gone, 1, at + (off_t)sizeof(struct store_entry) - 1);
}

void part_remove_entries(const struct part *part)
{
	static const uint8_t zeros[64 << 10];
	struct stat st;
	int file = openat(part->folder, "entries", O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	// A crash may have come between the index and the sync of its name.
	if (file >= 0 && fstat(file, &st) == 0 && fsync(part->folder) == 0) {
		for (off_t at = 0; at < st.st_size; at += (off_t)sizeof(zeros)) {
			const size_t left = (size_t)(st.st_size - at);
			write_at(file, zeros, left < sizeof(zeros) ? left : sizeof(zeros), at);
		}
		fdatasync(file);
		unlinkat(part->folder, "entries", 0);
	}
	close_file(&file);
}

// ---- what is there after a crash ----

// False: the entry is none, or does not follow the one before it.
static bool take_entry(struct part *part, const struct store_entry *entry)
{
	const bool is_live = entry_live(entry);
	if (entry_position(entry) < part->end || (!is_live && entry_size(entry) != ENTRY_GONE) ||
		(is_live && sodium_is_zero(entry->mark, sizeof(entry->mark))))
		return false;
	letter_table_add(&part->table, entry);
	part->end = entry_position(entry) + (is_live ? entry_kib(entry) : 1);
	part->highest = entry->counter > part->highest ? entry->counter : part->highest;
	return true;
}

// Entries that are whole. They were appended without a sync, so after a power cut the last ones may
// be missing or zeros; their letters are found by looking at the letters themselves.
static int load_entries(struct part *part)
{
	enum { BLOCK = 2048 };
	static struct store_entry block[BLOCK]; // programs have one store, and open it once
	ssize_t size;
	off_t at = 0;
	while (part->entries >= 0 && (size = pread(part->entries, block, sizeof(block), at)) >=
					     (ssize_t)sizeof(*block)) {
		const uint32_t count = (uint32_t)((size_t)size / sizeof(*block));
		if (letter_table_reserve(&part->table, count) != 0)
			return -ENOMEM;
		for (uint32_t i = 0; i < count; i++)
			if (!take_entry(part, &block[i]))
				return 0;
		at += (off_t)(count * sizeof(*block));
	}
	return 0;
}

static uint32_t kib_of(const struct stat *letters)
{
	return (uint32_t)((letters->st_size + 1023) / 1024);
}

static int take(struct part *part, uint8_t *letter, size_t size)
{
	struct letter_header header;
	struct store_entry entry;
	memcpy(&header, letter, sizeof(header));
	if (!part_unseal(part, letter, size))
		return 1;
	entry = (struct store_entry){.counter = header.counter,
		.place = (uint32_t)header.size << ENTRY_PLACE_BITS | part->end};
	memcpy(entry.mark, header.mark, sizeof(entry.mark));
	part_digest(part, letter + sizeof(header), services_letter_size[header.size], entry.digest);
	if (letter_table_reserve(&part->table, 1) != 0)
		return -ENOMEM;
	letter_table_add(&part->table, &entry);
	part->highest = entry.counter > part->highest ? entry.counter : part->highest;
	return (int)entry_kib(&entry);
}

// Letters behind the last entry. A letter that does not decrypt was not written whole, or was
// deleted.
static int load_rest(struct part *part)
{
	uint8_t letter[LETTER_HEADER_SIZE + SERVICES_LETTER_MAX];
	struct stat st;
	if (fstat(part->letters, &st) != 0)
		return -errno;
	const uint32_t kib = kib_of(&st);
	// Each deleted letter there had at most the next counter.
	part->highest += kib > part->end ? kib - part->end : 0;
	while (part->end < kib) {
		ssize_t size =
			pread(part->letters, letter, sizeof(letter), (off_t)part->end * 1024);
		int taken = size < 0 ? -errno : take(part, letter, (size_t)size);
		if (taken < 0)
			return taken;
		part->end += (uint32_t)taken;
	}
	return 0;
}

static bool is_full(int result)
{
	return result == -ENOSPC || result == -EDQUOT;
}

static int rebuild(struct part *part)
{
	int result = load_entries(part);
	part->listed = part->table.count;
	if (result == 0)
		result = load_rest(part);
	if (result == 0)
		result = letter_index_write(part->folder, &part->table, part->highest);
	if (result == 0)
		result = letter_index_open(&part->index, part->folder);
	if (!is_full(result))
		letter_table_free(&part->table);
	return result;
}

// What earlier deletions have left.
static uint32_t gone_kib(const struct part *part)
{
	struct stat st;
	const uint64_t kib = fstat(part->letters, &st) ? 0 : (uint64_t)st.st_blocks / 2;
	return kib > part->left.kib ? (uint32_t)(kib - part->left.kib) : 0;
}

// A full disk has no room for the index. Letters can be read and deleted all the same: the part is
// like one that has just been written, but takes no more.
static void keep_table(struct part *part)
{
	part->durable = part->end;
	part->end = PART_KIB_MAX;
	for (uint32_t i = 0; i < part->table.count; i++) {
		const struct store_entry *entry = &part->table.entries[i];
		part->left.letters += entry_live(entry);
		part->left.kib += entry_live(entry) ? entry_kib(entry) : 0;
	}
	part->gone_kib = gone_kib(part);
}

// access: O_RDONLY or O_RDWR.
static int open_letters(struct part *part, int letters, int access)
{
	char name[NAME_SIZE];
	name_of(part->epoch, part->number, name);
	part->folder = openat(letters, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (part->folder < 0)
		return -errno;
	part->letters = openat(part->folder, "letters", access | O_CLOEXEC | O_NOFOLLOW);
	return part->letters < 0 ? -errno : 0;
}

int part_load_readonly(struct part *part, int letters)
{
	int result = open_letters(part, letters, O_RDONLY);
	if (result != 0)
		return result;
	// Before the index, which replaces it.
	part->entries = openat(part->folder, "entries", O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	result = letter_index_look(&part->index, part->folder);
	part->state = result == 0 ? PART_SORTED : PART_OPEN;
	return result == -ENOENT && part->entries >= 0 ? load_entries(part) : result;
}

int part_load(struct part *part, int letters)
{
	struct stat st;
	int result = open_letters(part, letters, O_RDWR);
	if (result != 0)
		return result;
	result = letter_index_open(&part->index, part->folder);
	if (fstat(part->letters, &st) != 0)
		return -errno;
	if (result == 0 && !letter_index_is_sound(&part->index, kib_of(&st))) {
		letter_index_close(&part->index);
		result = -EBADMSG;
	}
	part->mended = result == -EBADMSG;
	// A damaged index is made anew from the letters themselves.
	if (result == -ENOENT)
		part->entries = openat(part->folder, "entries", O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	if (result == -ENOENT || result == -EBADMSG)
		result = rebuild(part);
	if (is_full(result)) {
		keep_table(part);
		return 0;
	}
	if (result != 0)
		return result;
	part_remove_entries(part);
	part_close_entries(part);
	part->state = PART_SORTED;
	part->end = kib_of(&st);
	part->highest = letter_index_highest(&part->index);
	part->left = letter_index_left(&part->index);
	part->gone_kib = gone_kib(part);
	return 0;
}
