// SPDX-License-Identifier: BSD-3-Clause
// See handshake_fragment.h.
#include "endpoint/session/handshake_fragment.h"

#include <assert.h>
#include <string.h>

static_assert(FRAGMENT_TINY_PARTS_MAX * FRAGMENT_TINY_ROOM <= FRAGMENT_MESSAGE_MAX, "a slot");

static size_t room_of(enum fragment_cut cut)
{
	return cut == FRAGMENT_TINY    ? FRAGMENT_TINY_ROOM
	       : cut == FRAGMENT_CELL  ? FRAGMENT_CELL_ROOM
	       : cut == FRAGMENT_SMALL ? FRAGMENT_SMALL_ROOM
				       : FRAGMENT_ROOM;
}

static unsigned parts_max(enum fragment_cut cut)
{
	return cut == FRAGMENT_TINY ? FRAGMENT_TINY_PARTS_MAX : FRAGMENT_PARTS_MAX;
}

unsigned fragment_count(size_t size, enum fragment_cut cut)
{
	return (unsigned)((size + room_of(cut) - 1) / room_of(cut));
}

size_t fragment_make(uint8_t *out, const uint8_t id[static FRAGMENT_ID_SIZE], unsigned which,
	enum fragment_cut cut, const uint8_t *message, size_t size, unsigned index)
{
	size_t room = room_of(cut), offset = index * room;
	unsigned count = fragment_count(size, cut);

	assert(size > 0 && size <= FRAGMENT_MESSAGE_MAX && index < count &&
		count <= parts_max(cut));
	size_t part = size - offset < room ? size - offset : room;
	out[0] = FRAGMENT_FIRST_BYTE;
	out[1] = (uint8_t)(which + 2 * cut);
	out[2] = (uint8_t)(index << 4 | count);
	memcpy(out + 3, id, FRAGMENT_ID_SIZE);
	memcpy(out + FRAGMENT_HEADER, message + offset, part);
	return FRAGMENT_HEADER + part;
}

// The slot of a message, or one for it: a free one, or else the oldest that it may take. NULL:
// there is none.
static struct fragment_slot *slot_of(struct fragments *f, const uint8_t *id, unsigned which,
	enum fragment_cut cut, unsigned count, uint64_t now_ms)
{
	struct fragment_slot *best = NULL;

	for (unsigned i = 0; i < FRAGMENT_SLOTS; i++) {
		struct fragment_slot *s = &f->slots[i];
		if (s->until <= now_ms)
			s->until = 0;
		if (s->until != 0 && s->which == which && s->cut == cut && s->count == count &&
			memcmp(s->id, id, FRAGMENT_ID_SIZE) == 0) {
			s->until = now_ms + FRAGMENT_KEEP_MS;
			return s;
		}
		bool may = s->until == 0 || which == FRAGMENT_ANSWER || s->which == FRAGMENT_OFFER;
		if (may && (best == NULL || s->until < best->until))
			best = s;
	}
	if (best == NULL)
		return NULL;
	memcpy(best->id, id, FRAGMENT_ID_SIZE);
	best->which = (uint8_t)which;
	best->cut = (uint8_t)cut;
	best->count = (uint8_t)count;
	best->have = 0;
	best->size = 0;
	best->until = now_ms + FRAGMENT_KEEP_MS;
	return best;
}

const struct fragment_slot *fragments_add(
	struct fragments *fragments, const uint8_t *data, size_t size, uint64_t now_ms, bool *bad)
{
	*bad = true;
	if (size <= FRAGMENT_HEADER || size > ENDPOINT_RAW_MAX || data[0] != FRAGMENT_FIRST_BYTE)
		return NULL;
	unsigned which = fragment_which(data), index = data[2] >> 4, count = data[2] & 15;
	enum fragment_cut cut = fragment_cut_of(data);
	size_t part = size - FRAGMENT_HEADER, room = room_of(cut);
	if ((which != FRAGMENT_OFFER && which != FRAGMENT_ANSWER) || count == 0 ||
		count > parts_max(cut) || index >= count || part > room ||
		(index + 1 < count && part != room))
		return NULL;
	*bad = false;
	struct fragment_slot *s = slot_of(fragments, data + 3, which, cut, count, now_ms);
	if (s == NULL)
		return NULL;
	memcpy(s->bytes + index * room, data + FRAGMENT_HEADER, part);
	s->have = (uint8_t)(s->have | 1u << index);
	if (index + 1 == count)
		s->size = index * room + part;
	if (s->have != (1u << count) - 1)
		return NULL;
	s->until = 0;
	return s;
}
