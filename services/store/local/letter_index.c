// SPDX-License-Identifier: BSD-3-Clause
// See letter_index.h.
#include "services/store/local/letter_index.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BUCKETS = 1 << 16 };

static int compare(const void *a, const void *b)
{
	const struct store_entry *one = a, *other = b;
	int marks = memcmp(one->mark, other->mark, ENTRY_MARK_SIZE);
	if (marks != 0)
		return marks;
	return one->counter < other->counter ? -1 : one->counter > other->counter;
}

static unsigned bucket_of(const struct store_entry *entry)
{
	return (unsigned)entry->mark[0] << 8 | entry->mark[1];
}

// A copy, as the event loop may delete it at the same time.
static struct store_entry copy_of(const struct store_entry *entry)
{
	struct store_entry copy = *entry;
	copy.place = __atomic_load_n(&entry->place, __ATOMIC_RELAXED);
	return copy;
}

// Marks are spread evenly, so each bucket is small. Returns the number of letters.
static uint32_t sort(const struct letter_table *table, struct store_entry *out, uint32_t *ends)
{
	uint32_t total = 0, begin = 0;
	for (uint32_t i = 0; i < table->count; i++)
		ends[bucket_of(&table->entries[i])]++;
	for (unsigned b = 0; b < BUCKETS; b++) {
		uint32_t size = ends[b];
		ends[b] = total;
		total += size;
	}
	for (uint32_t i = 0; i < table->count; i++) {
		struct store_entry entry = copy_of(&table->entries[i]);
		out[ends[bucket_of(&entry)]++] = entry;
	}
	total = 0;
	for (unsigned b = 0; b < BUCKETS; b++) {
		struct store_entry *first = out + total;
		for (uint32_t i = begin; i < ends[b]; i++)
			if (entry_live(&out[i]))
				out[total++] = out[i];
		begin = ends[b];
		qsort(first, (size_t)(out + total - first), sizeof(*out), compare);
	}
	return total;
}

static int write_sorted(int fd, const struct letter_table *table, uint32_t highest)
{
	size_t room = ((size_t)table->count + 1) * sizeof(struct store_entry);
	uint32_t *ends = calloc(BUCKETS, sizeof(*ends));
	struct store_entry *all = malloc(room);
	int result = ends && all ? 0 : -ENOMEM;
	if (result == 0) {
		struct letters_left left = {.letters = sort(table, all + 1, ends)};
		for (uint32_t i = 1; i <= left.letters; i++)
			left.kib += entry_kib(&all[i]);
		const uint8_t *from = (const uint8_t *)all;
		size_t size = ((size_t)left.letters + 1) * sizeof(*all);
		all[0] = (struct store_entry){
			.counter = highest, .place = (uint32_t)ENTRY_GONE << ENTRY_PLACE_BITS};
		memcpy(all[0].digest, &left, sizeof(left));
		for (size_t done = 0; done < size && result == 0;) {
			ssize_t n = pwrite(fd, from + done, size - done, (off_t)done);
			if (n > 0)
				done += (size_t)n;
			else
				result = n < 0 ? -errno : -EIO;
		}
		if (result == 0 && fdatasync(fd) != 0)
			result = -errno;
	}
	free(all);
	free(ends);
	return result;
}

int letter_index_write(int folder, const struct letter_table *table, uint32_t highest)
{
	static const char name[] = "index.new";
	int fd = openat(folder, name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	int result = write_sorted(fd, table, highest);
	close(fd);
	if (result == 0 && (renameat(folder, name, folder, "index") != 0 || fsync(folder) != 0))
		result = -errno;
	if (result != 0)
		unlinkat(folder, name, 0);
	return result;
}

static int map(struct letter_index *index, int folder, int access, int protection)
{
	struct stat st;
	*index = (struct letter_index){0};
	int fd = openat(folder, "index", access | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return -errno;
	int result = fstat(fd, &st) ? -errno : 0;
	if (result == 0 && (st.st_size == 0 || (size_t)st.st_size % sizeof(struct store_entry)))
		result = -EBADMSG;
	if (result == 0) {
		void *mapped = mmap(NULL, (size_t)st.st_size, protection, MAP_SHARED, fd, 0);
		if (mapped == MAP_FAILED)
			result = -errno;
		else
			*index = (struct letter_index){mapped,
				(uint32_t)((size_t)st.st_size / sizeof(struct store_entry))};
	}
	close(fd);
	return result;
}

int letter_index_open(struct letter_index *index, int folder)
{
	return map(index, folder, O_RDWR, PROT_READ | PROT_WRITE);
}

int letter_index_look(struct letter_index *index, int folder)
{
	return map(index, folder, O_RDONLY, PROT_READ);
}

// Leaves nothing of a deleted letter in its entry. Returns false if the entry was clean already.
static bool scrub(struct store_entry *entry)
{
	struct store_entry clean = {.place = (uint32_t)ENTRY_GONE << ENTRY_PLACE_BITS};
	memcpy(clean.mark, entry[-1].mark, ENTRY_MARK_SIZE);
	if (memcmp(entry, &clean, sizeof(clean)) == 0)
		return false;
	// The place comes first, so that a crash leaves no live entry with another's mark.
	__atomic_store_n(&entry->place, clean.place, __ATOMIC_SEQ_CST);
	memcpy(entry, &clean, offsetof(struct store_entry, place));
	return true;
}

bool letter_index_is_sound(struct letter_index *index, uint32_t kib)
{
	struct letters_left left = {0};
	if (!sodium_is_zero(index->entries[0].mark, ENTRY_MARK_SIZE) ||
		index->entries[0].counter >> 31 != 0) // no epoch has as many letters
		return false;
	for (uint32_t i = 1; i < index->count; i++) {
		struct store_entry *entry = &index->entries[i];
		if (entry_size(entry) == ENTRY_GONE) {
			scrub(entry);
			continue;
		}
		if (memcmp(entry[-1].mark, entry->mark, ENTRY_MARK_SIZE) > 0)
			return false;
		if (!entry_live(entry) || entry_position(entry) + entry_kib(entry) > kib ||
			entry->counter > index->entries[0].counter)
			return false;
		left.letters++;
		left.kib += entry_kib(entry);
	}
	if (memcmp(index->entries[0].digest, &left, sizeof(left)) != 0)
		memcpy(index->entries[0].digest, &left, sizeof(left));
	return true;
}

void letter_index_close(struct letter_index *index)
{
	if (index->entries)
		munmap(index->entries, (size_t)index->count * sizeof(*index->entries));
	*index = (struct letter_index){0};
}

struct letters_left letter_index_left(const struct letter_index *index)
{
	struct letters_left left;
	memcpy(&left, index->entries[0].digest, sizeof(left));
	return left;
}

uint32_t letter_index_find(
	const struct letter_index *index, const uint8_t mark[static ENTRY_MARK_SIZE])
{
	uint32_t low = 1, high = index->count;
	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		if (memcmp(index->entries[middle].mark, mark, ENTRY_MARK_SIZE) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void letter_index_delete(struct letter_index *index, uint32_t at)
{
	struct store_entry *entry = &index->entries[at];
	struct letters_left left = letter_index_left(index);
	left.letters--;
	left.kib -= entry_kib(entry);
	// The deleted entries behind this one hold copies of its mark.
	while (scrub(entry) && ++at < index->count && !entry_live(entry + 1))
		entry++;
	memcpy(index->entries[0].digest, &left, sizeof(left));
}
