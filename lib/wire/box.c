// SPDX-License-Identifier: BSD-3-Clause
// See box.h.
//
// Each relay appends BOX_LAYER zeros to what it has opened, and the next one deciphers them to
// bytes that the client cannot choose. So the client first computes those bytes (tail_of), puts
// them at the end of the innermost text, and then seals from the last relay to the first: every tag
// fits what its relay will see. cell.c does the same.
#include "lib/wire/box.h"

#include "lib/wire/cell.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

static_assert((int)BOX_SIZE == (int)CELL_LARGE_SIZE, "sizes tell nothing of a datagram's kind");

enum { NEXT_MADE = 16, NEXT_DAY = 20, ASSOCIATED = 2 };

static const struct hpke_text info = {"Blindrelay box 1", 16};

// A loop has this at the start of its filling, which older relays do not read.
enum { LOOP_MARK = BOX_TEXT_SIZE - BOX_FILLING, LOOP_HOLD = LOOP_MARK + 16 };
static const char loop_mark[LOOP_HOLD - LOOP_MARK] = "Blindrelay loop";

int box_parse(const uint8_t *data, size_t size, struct box *out)
{
	if (size != BOX_SIZE || data[0] != CELL_FIRST || data[1] != BOX_CLASS ||
		data[2] >= BOX_HOPS_MAX)
		return -EBADMSG;
	*out = (struct box){.hops = data[2],
		.day = data[3],
		.cookie = data + BOX_COOKIE,
		.key = data + BOX_KEY};
	return 0;
}

// ---- a relay's side ----

// Whether the text has the form that every honest client gives it.
static bool read_header(struct box_opened *out)
{
	const uint8_t *t = out->text;
	out->made = (uint32_t)t[NEXT_MADE] << 24 | (uint32_t)t[NEXT_MADE + 1] << 16 |
		    (uint32_t)t[NEXT_MADE + 2] << 8 | t[NEXT_MADE + 3];
	out->here = sodium_is_zero(t, NATIVE_RELAY_ID_SIZE);
	out->day = t[NEXT_DAY];
	if (!sodium_is_zero(t + NEXT_DAY + 1, BOX_HEADER - NEXT_DAY - 1))
		return false;
	if (!out->here)
		return true;
	out->size = (uint16_t)(t[BOX_PAYLOAD - 2] << 8 | t[BOX_PAYLOAD - 1]);
	out->loop = memcmp(t + LOOP_MARK, loop_mark, sizeof(loop_mark)) == 0;
	out->hold_s = t[LOOP_HOLD];
	return out->day == 0 && out->size <= BOX_PAYLOAD_MAX;
}

int box_open(const uint8_t *data, const uint8_t secret[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE], struct box_opened *out)
{
	uint8_t sealed[BOX_TEXT_SIZE + HPKE_OVERHEAD];
	memcpy(sealed, data + BOX_TEXT, BOX_TEXT_SIZE);
	memcpy(sealed + BOX_TEXT_SIZE, data + BOX_TAG, HPKE_OVERHEAD);
	*out = (struct box_opened){0};
	const int result = hpke_open(secret, public_key, data + BOX_KEY, info,
		(struct hpke_text){data + 2, ASSOCIATED},
		(struct hpke_text){sealed, sizeof(sealed)}, out->text);
	return result == 0 && !read_header(out) ? -EBADMSG : result;
}

static void write_header(uint8_t out[static BOX_KEY], unsigned hops, uint8_t day)
{
	const uint8_t header[BOX_KEY] = {CELL_FIRST, BOX_CLASS, (uint8_t)hops, day};
	memcpy(out, header, sizeof(header));
}

void box_pass_on(const struct box_opened *opened, unsigned hops, uint8_t out[static BOX_SIZE])
{
	write_header(out, hops - 1, opened->day);
	memcpy(out + BOX_KEY, opened->text + BOX_HEADER, BOX_TEXT_SIZE - BOX_HEADER);
	memset(out + BOX_SIZE - BOX_LAYER, 0, BOX_LAYER);
}

// ---- the client's side ----

struct layer {
	struct hpke_sender sender;
	uint8_t key[HPKE_KEY_SIZE]; // encapsulated
};

static void end(struct layer *layers, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		hpke_sender_end(&layers[i].sender);
}

static int begin(struct layer *layers, const struct box_relay *relays, unsigned count,
	const struct box_random *random)
{
	for (unsigned i = 0; i < count; i++) {
		const int result = hpke_sender_begin(&layers[i].sender, random->ephemeral[i],
			relays[i].key, info, layers[i].key);
		if (result != 0) {
			end(layers, i);
			return result;
		}
	}
	return 0;
}

// What the last relay finds at the end: BOX_LAYER bytes for each relay before it. Returns how many.
static size_t tail_of(const struct layer *layers, unsigned count, uint8_t tail[static BOX_FILLING])
{
	static const uint8_t zeros[BOX_TEXT_SIZE];
	uint8_t stream[BOX_TEXT_SIZE + HPKE_OVERHEAD];
	size_t size = 0;
	for (unsigned i = 1; i < count; i++) {
		memset(tail + size, 0, BOX_LAYER);
		size += BOX_LAYER;
		hpke_sender_seal(&layers[i].sender, (struct hpke_text){NULL, 0},
			(struct hpke_text){zeros, sizeof(zeros)}, stream);
		for (size_t b = 0; b < size; b++)
			tail[b] ^= stream[BOX_TEXT_SIZE - size + b];
	}
	sodium_memzero(stream, sizeof(stream));
	return size;
}

static void write_text(uint8_t text[static BOX_TEXT_SIZE], const uint8_t *next, uint8_t day,
	const struct box_letter *letter)
{
	memset(text, 0, BOX_HEADER);
	if (next)
		memcpy(text, next, NATIVE_RELAY_ID_SIZE);
	for (unsigned i = 0; i < 4; i++)
		text[NEXT_MADE + i] = (uint8_t)(letter->made >> (24 - 8 * i));
	text[NEXT_DAY] = day;
}

static void write_letter(uint8_t text[static BOX_TEXT_SIZE], const struct box_letter *letter,
	const struct box_random *random)
{
	memset(text, 0, BOX_TEXT_SIZE);
	write_text(text, NULL, 0, letter);
	memcpy(text + BOX_HEADER, letter->address, NATIVE_ADDRESS_SIZE);
	text[BOX_PAYLOAD - 2] = (uint8_t)(letter->size >> 8);
	text[BOX_PAYLOAD - 1] = (uint8_t)letter->size;
	if (letter->size > 0)
		memcpy(text + BOX_PAYLOAD, letter->payload, letter->size);
	// So that the last relay does not see where the tail begins, which would tell its place.
	memcpy(text + BOX_TEXT_SIZE - BOX_FILLING, random->filling, BOX_FILLING);
	if (letter->loop) {
		memcpy(text + LOOP_MARK, loop_mark, sizeof(loop_mark));
		text[LOOP_HOLD] = letter->hold_s;
	}
}

int box_seal(const struct box_relay *relays, unsigned count, unsigned hops,
	const struct box_letter *letter, const struct box_random *random,
	uint8_t out[static BOX_SIZE])
{
	struct layer layers[BOX_HOPS_MAX];
	uint8_t text[BOX_TEXT_SIZE], sealed[BOX_TEXT_SIZE + HPKE_OVERHEAD], tail[BOX_FILLING];
	if (letter->size > BOX_PAYLOAD_MAX)
		return -EMSGSIZE;
	if (count == 0 || count > BOX_HOPS_MAX || hops + 1 < count || hops >= BOX_HOPS_MAX)
		return -EINVAL;
	const int result = begin(layers, relays, count, random);
	if (result != 0)
		return result;
	const size_t size = tail_of(layers, count, tail);
	write_letter(text, letter, random);
	memcpy(text + BOX_TEXT_SIZE - size, tail, size);
	for (unsigned i = count; i-- > 0;) {
		write_header(out, hops - i, relays[i].day);
		hpke_sender_seal(&layers[i].sender, (struct hpke_text){out + 2, ASSOCIATED},
			(struct hpke_text){text, sizeof(text)}, sealed);
		memcpy(out + BOX_KEY, layers[i].key, HPKE_KEY_SIZE);
		memcpy(out + BOX_TAG, sealed + BOX_TEXT_SIZE, HPKE_OVERHEAD);
		memcpy(out + BOX_TEXT, sealed, BOX_TEXT_SIZE);
		// What the relay before finds: this box, but for its last zeros.
		write_text(text, relays[i].id, relays[i].day, letter);
		memcpy(text + BOX_HEADER, out + BOX_KEY, BOX_TEXT_SIZE - BOX_HEADER);
	}
	end(layers, count);
	sodium_memzero(text, sizeof(text));
	return 0;
}
