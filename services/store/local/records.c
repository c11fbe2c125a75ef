// SPDX-License-Identifier: BSD-3-Clause
// See records.h. The layout is that of LMDB 0.9 on a 64-bit machine, little endian:
//
//     pages 0 and 1     describe the database; the one with the higher transaction counts
//     branch pages      keys, and the page that has what follows from there on
//     leaf pages        keys with their values, or with the first page of a long value
//     another tree      pages that are free: for each transaction a list, the highest first
//
// A writer changes no page of the last transaction. It uses a page two transactions after it was
// freed, at the earliest.
#include "services/store/local/records.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	PAGE_MIN = 4096, // a file has the page size of the machine that made it
	PAGE_MAX = 32768,
	DEPTH_MAX = 32,
	KEY_MAX = 511,
	VALUE_MAX = 16 << 20,
	TRIES = 1000,
	BRANCH = 1, // kinds of pages
	LEAF = 2,
	LONG = 4,
	DESCRIPTION = 8,
	CHANGED = 16,     // in memory only: by the transaction that is under way
	INTEGER_KEYS = 8, // of a tree
	ONE_FILE = 0x4000,
};

struct page_head {
	uint64_t number;
	uint16_t unused, kind;
	uint16_t lower, upper; // where room is free; of a long value both are its number of pages
};
static_assert(sizeof(struct page_head) == 16, "on disk");

struct tree {
	uint32_t page_size;
	uint16_t kind, depth;
	uint64_t branches, leaves, long_pages, entries, root;
};
struct description {
	uint32_t magic, version;
	uint64_t address, map_size;
	struct tree free, main;
	uint64_t last_page, transaction;
};
static_assert(sizeof(struct description) == 136, "on disk");

struct node {
	uint16_t low, high, flags, key_size; // of a leaf: size of the value; else a page, in three
	uint8_t data[];
};
static_assert(sizeof(struct node) == 8, "on disk");

struct reading {
	int fd;
	struct description at;
	uint64_t size;    // of the file
	uint64_t left;    // pages that may still be read: a circle of them ends here
	record_each each; // NULL: values are not read
	void *context;
	uint8_t *used;         // a bit for each page; NULL: another process may write
	bool damaged;          // somewhere, but the rest is read
	uint8_t last[KEY_MAX]; // key that was told
	size_t last_size;
	uint8_t *value; // a long one
	size_t value_room;
};

// ---- the description ----

static bool is_sane(const struct description *one)
{
	const uint32_t page_size = one->free.page_size;
	return one->magic == 0xBEEFC0DE && one->version == 1 && one->address == 0 &&
	       page_size >= PAGE_MIN && page_size <= PAGE_MAX &&
	       (page_size & (page_size - 1)) == 0 && (one->free.kind & ~ONE_FILE) == INTEGER_KEYS &&
	       one->main.kind == 0 && one->main.depth <= DEPTH_MAX &&
	       one->free.depth <= DEPTH_MAX && one->last_page >= 1 &&
	       one->last_page < one->map_size / page_size;
}

// LMDB looks at both, whichever counts.
static int describe(int fd, struct description *out)
{
	struct description both[2] = {0};
	for (unsigned i = 0; i < 2; i++)
		if (pread(fd, &both[i], sizeof(*both),
			    (off_t)(i * (size_t)both[0].free.page_size +
				    sizeof(struct page_head))) != sizeof(*both) ||
			!is_sane(&both[i]) || both[i].free.page_size != both[0].free.page_size)
			return -EBADMSG;
	*out = both[both[1].transaction > both[0].transaction];
	return 0;
}

// Whether what was read may have been overwritten before.
static bool is_stale(const struct reading *reading)
{
	struct description now;
	return !reading->used &&
	       (describe(reading->fd, &now) != 0 || now.transaction > reading->at.transaction + 1);
}

// ---- pages ----

// False: another one has the page, too.
static bool use(struct reading *reading, uint64_t first, uint64_t count)
{
	if (first < 2 || first > reading->at.last_page || count > reading->at.last_page + 1 - first)
		return false;
	for (uint64_t page = first; reading->used && page < first + count; page++) {
		const uint8_t bit = (uint8_t)(1u << page % 8);
		if (reading->used[page / 8] & bit)
			return false;
		reading->used[page / 8] |= bit;
	}
	return true;
}

static unsigned count_of(const uint8_t *page)
{
	struct page_head head;
	memcpy(&head, page, sizeof(head));
	return (head.lower - (unsigned)sizeof(head)) / 2;
}

static const struct node *node_at(const uint8_t *page, unsigned number)
{
	uint16_t at;
	memcpy(&at, page + sizeof(struct page_head) + 2 * (size_t)number, sizeof(at));
	return (const struct node *)(const void *)(page + at);
}

static size_t size_of(const struct node *node)
{
	return node->low | (size_t)node->high << 16;
}

static bool is_long(const struct node *node)
{
	return node->flags != 0;
}

// Nodes fill the page from `upper` on, and none lies outside.
static bool has_whole_nodes(const uint8_t *page, size_t page_size, const struct page_head *head)
{
	size_t sum = 0;
	for (unsigned i = 0; i < count_of(page); i++) {
		uint16_t at;
		memcpy(&at, page + sizeof(*head) + 2 * (size_t)i, sizeof(at));
		if (at % 2 != 0 || at < head->upper || at > page_size - sizeof(struct node))
			return false;
		const struct node *node = node_at(page, i);
		size_t size = sizeof(*node) + node->key_size;
		if (head->kind == LEAF) {
			if (node->flags > 1 || node->key_size == 0 || size_of(node) > VALUE_MAX)
				return false;
			size += is_long(node) ? sizeof(uint64_t) : size_of(node);
		}
		if (node->key_size > KEY_MAX || size > page_size - at)
			return false;
		sum += size + size % 2;
	}
	return sum == page_size - head->upper;
}

static int read_page(struct reading *reading, uint64_t number, unsigned kind, uint8_t *out)
{
	const size_t page_size = reading->at.free.page_size;
	struct page_head head;
	if (reading->left == 0)
		return -EBADMSG;
	reading->left--;
	if (!use(reading, number, 1) || pread(reading->fd, out, page_size,
						(off_t)(number * page_size)) != (ssize_t)page_size)
		return -EBADMSG;
	memcpy(&head, out, sizeof(head));
	return head.number == number && head.kind == kind && head.lower > sizeof(head) &&
			       head.lower % 2 == 0 && head.lower <= head.upper &&
			       head.upper < page_size && has_whole_nodes(out, page_size, &head)
		       ? 0
		       : -EBADMSG;
}

// ---- records ----

static int compare(
	const struct tree *tree, const struct node *node, const uint8_t *key, size_t size)
{
	uint64_t one, other;
	if (tree->kind != 0 && size == sizeof(other) && node->key_size == sizeof(one)) {
		memcpy(&one, node->data, sizeof(one));
		memcpy(&other, key, sizeof(other));
		return (one > other) - (one < other);
	}
	const int order = memcmp(node->data, key, node->key_size < size ? node->key_size : size);
	return order ? order : (node->key_size > size) - (node->key_size < size);
}

static size_t pages_of(size_t size, size_t page_size)
{
	return (size + sizeof(struct page_head) + page_size - 1) / page_size;
}

static bool heads_long_value(const struct page_head *head, size_t size, size_t page_size)
{
	return head->kind == LONG &&
	       (head->lower | (size_t)head->upper << 16) == pages_of(size, page_size);
}

bool record_is_whole(const void *value, size_t size, size_t key_size, size_t page_size)
{
	struct page_head head;
	// LMDB keeps a value in its leaf if two such nodes and their offsets fit there.
	if (2 * (sizeof(struct node) + key_size + size + sizeof(uint16_t)) <=
		page_size - sizeof(head))
		return true;
	memcpy(&head, (const uint8_t *)value - sizeof(head), sizeof(head));
	head.kind &= (uint16_t)~CHANGED;
	return heads_long_value(&head, size, page_size);
}

static int read_long(struct reading *reading, const struct node *node)
{
	const size_t size = size_of(node), page_size = reading->at.free.page_size;
	struct page_head head;
	uint64_t first;
	memcpy(&first, node->data + node->key_size, sizeof(first));
	if (!use(reading, first, pages_of(size, page_size)) ||
		first * page_size + sizeof(head) + size > reading->size)
		return -EBADMSG;
	if (!reading->each)
		return 0;
	if (size > reading->value_room) {
		uint8_t *grown = realloc(reading->value, size);
		if (!grown)
			return -ENOMEM;
		reading->value = grown;
		reading->value_room = size;
	}
	const off_t at = (off_t)(first * page_size);
	return pread(reading->fd, &head, sizeof(head), at) == sizeof(head) &&
			       head.number == first && heads_long_value(&head, size, page_size) &&
			       pread(reading->fd, reading->value, size, at + (off_t)sizeof(head)) ==
				       (ssize_t)size
		       ? 0
		       : -EBADMSG;
}

// What is damaged is noted, and the rest goes on, unless a writer has caused it.
static int judge(struct reading *reading, int result)
{
	if (is_stale(reading))
		return -EAGAIN;
	reading->damaged |= result == -EBADMSG;
	return result == -EBADMSG ? 0 : result;
}

static int read_record(struct reading *reading, const struct node *node)
{
	int result = is_long(node) ? read_long(reading, node) : 0;
	if (result != 0 || is_stale(reading))
		return judge(reading, result);
	memcpy(reading->last, node->data, node->key_size);
	reading->last_size = node->key_size;
	if (reading->each)
		reading->each(reading->context,
			&(struct record_found){.key = node->data,
				.key_size = node->key_size,
				.value = is_long(node) ? reading->value
						       : node->data + node->key_size,
				.value_size = size_of(node)});
	return 0;
}

static int read_leaf(struct reading *reading, const struct tree *tree, const uint8_t *page)
{
	int result = 0;
	for (unsigned i = 0; i < count_of(page) && result == 0; i++) {
		const struct node *node = node_at(page, i), *before = node_at(page, i ? i - 1 : 0);
		if (i > 0 && compare(tree, node, before->data, before->key_size) <= 0)
			reading->damaged = true;
		// If it was told already, a writer came, and reading began anew.
		if (compare(tree, node, reading->last, reading->last_size) > 0)
			result = read_record(reading, node);
		else
			reading->damaged |= reading->used != NULL;
	}
	return result;
}

static int read_tree(
	struct reading *reading, const struct tree *tree, uint64_t number, unsigned depth)
{
	uint8_t page[PAGE_MAX] __attribute__((aligned(8)));
	const bool is_leaf = depth == tree->depth;
	int result = read_page(reading, number, is_leaf ? LEAF : BRANCH, page);
	if (result != 0 || is_stale(reading))
		return judge(reading, result);
	if (is_leaf)
		return read_leaf(reading, tree, page);
	for (unsigned i = 0; i < count_of(page) && result == 0; i++) {
		const struct node *node = node_at(page, i);
		const bool was_told =
			!reading->used && i + 1 < count_of(page) &&
			compare(tree, node_at(page, i + 1), reading->last, reading->last_size) <= 0;
		if (!was_told)
			result = read_tree(reading, tree,
				node->low | (uint64_t)node->high << 16 |
					(uint64_t)node->flags << 32,
				depth + 1);
	}
	return result;
}

static int begin(struct reading *reading)
{
	struct stat st;
	int result = fstat(reading->fd, &st) ? -errno : describe(reading->fd, &reading->at);
	reading->size = (uint64_t)st.st_size;
	reading->left = reading->at.last_page;
	return result;
}

static int read_all(struct reading *reading, const struct tree *tree)
{
	return tree->depth == 0 ? 0 : read_tree(reading, tree, tree->root, 1);
}

int records_read(int fd, record_each each, void *context)
{
	struct reading reading = {.fd = fd, .each = each, .context = context};
	int result = -EAGAIN;
	for (unsigned i = 0; i < TRIES && result == -EAGAIN; i++) {
		result = begin(&reading);
		if (result == 0)
			result = read_all(&reading, &reading.at.main);
	}
	free(reading.value);
	return result == 0 && reading.damaged ? -EBADMSG : result;
}

// ---- looking at all pages ----

struct free_pages {
	struct reading *reading;
	bool sound;
};

// A list: how many pages, then their numbers.
static void take_free(void *context, const struct record_found *found)
{
	struct free_pages *free_pages = context;
	uint64_t count = 0, page;
	if (found->value_size >= sizeof(count))
		memcpy(&count, found->value, sizeof(count));
	if (found->key_size != sizeof(uint64_t) || found->value_size % sizeof(count) != 0 ||
		count != found->value_size / sizeof(count) - 1) {
		free_pages->sound = false;
		return;
	}
	for (uint64_t i = 1; i <= count; i++) {
		memcpy(&page, found->value + i * sizeof(page), sizeof(page));
		free_pages->sound &= use(free_pages->reading, page, 1);
	}
}

// LMDB also wants the heads of both descriptions.
static bool has_heads(int fd, uint32_t page_size)
{
	struct page_head head;
	for (unsigned i = 0; i < 2; i++)
		if (pread(fd, &head, sizeof(head), (off_t)i * page_size) != sizeof(head) ||
			head.number != i || head.kind != DESCRIPTION)
			return false;
	return true;
}

int records_check(int fd)
{
	struct reading reading = {.fd = fd};
	struct free_pages free_pages = {.reading = &reading, .sound = true};
	int result = begin(&reading);
	if (result != 0 || !has_heads(fd, reading.at.free.page_size))
		return result ? result : -EBADMSG;
	reading.used = calloc(1, reading.at.last_page / 8 + 1);
	if (!reading.used)
		return -ENOMEM;
	result = read_all(&reading, &reading.at.main);
	reading.each = take_free;
	reading.context = &free_pages;
	reading.last_size = 0;
	if (result == 0)
		result = read_all(&reading, &reading.at.free);
	free(reading.used);
	free(reading.value);
	return result == 0 && (reading.damaged || !free_pages.sound) ? -EBADMSG : result;
}
