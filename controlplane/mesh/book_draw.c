// SPDX-License-Identifier: BSD-3-Clause
// See book.h: relays chosen out of the book, and what it holds in all.
#include "controlplane/mesh/book.h"

#include "lib/crypto/blake3.h"
#include "lib/crypto/mix.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

// The lowest number wins: first that of the network, which all relays in it share, then their own.
struct mesh_entry *mesh_book_draw(const struct mesh_book *book,
	bool (*fits)(const void *context, const struct mesh_entry *entry), const void *context)
{
	struct mesh_entry *best = NULL;
	uint64_t salt, best_network = 0, best_own = 0;
	randombytes_buf(&salt, sizeof(salt));
	for (unsigned i = 0; i < book->count; i++) {
		const struct mesh_mark *mark = &book->marks[i];
		uint64_t network = mix64(salt + mark->wide);
		if (best && network > best_network)
			continue;
		uint64_t own = mix64(salt ^ mark->first);
		if ((best && network == best_network && own >= best_own) ||
			!fits(context, book->list[i]))
			continue;
		best = book->list[i];
		best_network = network;
		best_own = own;
	}
	return best;
}

struct mesh_entry *mesh_book_oldest(const struct mesh_book *book,
	bool (*fits)(const void *context, const struct mesh_entry *entry), const void *context)
{
	struct mesh_entry *best = NULL;
	for (unsigned i = 0; i < book->count; i++) {
		struct mesh_entry *entry = book->marks[i].proven ? book->list[i] : NULL;
		if (entry && mesh_book_is_proven(book, entry) &&
			(!best || entry->since_ms < best->since_ms) && fits(context, entry))
			best = entry;
	}
	return best;
}

void mesh_book_count(const struct mesh_book *book, struct mesh_book_figures *out)
{
	*out = (struct mesh_book_figures){0};
	for (unsigned i = 0; i < book->count; i++) {
		out->records += !book->list[i]->own;
		out->proven += mesh_book_is_proven(book, book->list[i]);
	}
}

// Big endian.
static void put(uint8_t *out, uint64_t value, unsigned size)
{
	for (unsigned i = 0; i < size; i++)
		out[i] = (uint8_t)(value >> 8 * (size - 1 - i));
}

// ---- what books differ in ----

static void digest(struct mesh_book *book, uint8_t first)
{
	struct blake3 hash;
	book->changed[first] = book->digested[first] = false;
	blake3_begin(&hash);
	for (unsigned i = mesh_book_position(book, &first, 1);
		i < book->count && book->list[i]->id[0] == first; i++) {
		const struct mesh_entry *entry = book->list[i];
		uint8_t made[8];
		if (!mesh_book_tells(entry))
			continue;
		put(made, entry->made_ms, sizeof(made));
		blake3_add(&hash, entry->id, sizeof(entry->id));
		blake3_add(&hash, made, sizeof(made));
		book->digested[first] = true;
	}
	if (book->digested[first])
		blake3_finish(&hash, book->digests[first], MESH_BOOK_DIGEST);
}

const uint8_t *mesh_book_digest(struct mesh_book *book, uint8_t first)
{
	if (book->changed[first])
		digest(book, first);
	return book->digested[first] ? book->digests[first] : NULL;
}

// ---- the file: 16 bytes of name, version 4, count 4; then each: since 8, size 2, record ----

static const char file_name[16] = "Blindrelay book";
enum { FILE_VERSION = 1, FILE_HEAD = 24, ITEM_HEAD = 10 };

static uint64_t get(const uint8_t *in, unsigned size)
{
	uint64_t value = 0;
	for (unsigned i = 0; i < size; i++)
		value = value << 8 | in[i];
	return value;
}

struct later {
	uint64_t since_ms;
	const uint8_t *id;
};

// Behind the last one that was written: proven later, or at the same time with a larger id.
static bool is_later(const void *context, const struct mesh_entry *entry)
{
	const struct later *last = context;
	return !entry->own && entry->reachable &&
	       (!last->id || entry->since_ms > last->since_ms ||
		       (entry->since_ms == last->since_ms &&
			       memcmp(entry->id, last->id, sizeof(entry->id)) > 0));
}

static size_t put_entry(uint8_t *out, const struct mesh_entry *entry, unsigned *count)
{
	put(out, entry->since_ms, 8);
	put(out + 8, entry->size, 2);
	memcpy(out + ITEM_HEAD, entry->record, entry->size);
	++*count;
	return ITEM_HEAD + (size_t)entry->size;
}

size_t mesh_book_write(const struct mesh_book *book, uint8_t *out)
{
	struct later last = {0};
	const struct mesh_entry *entry;
	size_t at = FILE_HEAD;
	unsigned count = 0;
	for (unsigned i = 0; i < book->count; i++)
		if (book->list[i]->own)
			at += put_entry(out + at, book->list[i], &count);
	while (count <= MESH_BOOK_KEPT && (entry = mesh_book_oldest(book, is_later, &last))) {
		at += put_entry(out + at, entry, &count);
		last = (struct later){entry->since_ms, entry->id};
	}
	memcpy(out, file_name, sizeof(file_name));
	put(out + 16, FILE_VERSION, 4);
	put(out + 20, count, 4);
	return at;
}

int mesh_book_read(struct mesh_book *book, const uint8_t *data, size_t size,
	const struct mesh_judge *judge, const uint8_t *own_key, const uint8_t **own,
	size_t *own_size)
{
	*own = NULL;
	if (size < FILE_HEAD || memcmp(data, file_name, sizeof(file_name)) != 0)
		return -EINVAL;
	if (get(data + 16, 4) > FILE_VERSION)
		return -EPROTONOSUPPORT;
	uint64_t count = get(data + 20, 4);
	size_t at = FILE_HEAD;
	for (unsigned i = 0; i < count && i <= MESH_BOOK_KEPT && size - at >= ITEM_HEAD; i++) {
		uint64_t since_ms = get(data + at, 8);
		size_t length = (size_t)get(data + at + 8, 2);
		struct mesh_entry *entry;
		struct record record;
		at += ITEM_HEAD;
		if (size - at < length)
			break;
		if (record_parse(data + at, length, &record) == 0 &&
			memcmp(record.key, own_key, RECORD_KEY_SIZE) == 0) {
			*own = data + at;
			*own_size = length;
		} else if (mesh_book_take(book, data + at, length, judge, &entry) == MESH_TAKEN) {
			mesh_book_proved(book, entry);
			entry->direct_ms = book->wall_ms;
			if (since_ms < entry->since_ms)
				entry->since_ms = since_ms;
		}
		at += length;
	}
	return 0;
}
