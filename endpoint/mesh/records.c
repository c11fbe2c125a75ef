// SPDX-License-Identifier: BSD-3-Clause
// See records.h.
#include "endpoint/mesh/records.h"

#include <string.h>

// 6 s in all. The pause stops growing, because TLS takes over after 2 s if UDP is blocked.
enum { TRIES_MAX = 8, FIRST_MS = 400, LATER_MS = 800 };

void hidden_records_begin(struct hidden_records *records,
	void (*random)(void *context, void *out, size_t size), void *context)
{
	memset(records, 0, sizeof(*records));
	random(context, records->points[1], sizeof(records->points) - sizeof(records->points[0]));
}

static void make_draw(uint8_t point[static NATIVE_RELAY_ID_SIZE])
{
	memset(point, 0, 8);
	point[8] |= 0x80;
}

void hidden_records_spread(struct hidden_records *records)
{
	for (unsigned i = 1; i < HIDDEN_POINTS; i++)
		make_draw(records->points[i]);
}

void hidden_records_draw_again(struct hidden_records *records,
	void (*random)(void *context, void *out, size_t size), void *context)
{
	random(context, records->points[1], sizeof(records->points) - sizeof(records->points[0]));
	hidden_records_spread(records);
}

void hidden_teller_begin(struct hidden_teller *teller, unsigned number, uint64_t now_ms)
{
	*teller = (struct hidden_teller){.bit = (uint8_t)(1u << number), .due = now_ms};
}

size_t hidden_teller_ask(struct hidden_teller *teller, const struct hidden_records *records,
	void (*random)(void *context, void *out, size_t size), void *context, uint64_t now_ms,
	uint8_t *out, size_t room)
{
	if (teller->bit == 0 || teller->done || teller->due > now_ms)
		return 0;
	if (teller->tries == TRIES_MAX) {
		teller->done = true;
		return 0;
	}
	if (teller->tries == 0)
		random(context, teller->transaction, sizeof(teller->transaction));
	if (!teller->draws_apart || teller->next == 0) {
		memcpy(teller->point, records->points[teller->next], sizeof(teller->point));
	} else if (teller->tries == 0) {
		random(context, teller->point, sizeof(teller->point));
		make_draw(teller->point);
	}
	teller->due = now_ms + (teller->tries++ == 0 ? FIRST_MS : LATER_MS);
	const struct onion_records question = {.transaction = teller->transaction,
		.cookie = teller->cookie,
		.point = teller->point,
		// A stranger's answer is short.
		.padding = (uint16_t)(teller->has_cookie ? room - ONION_RECORDS_HEADER : 0)};
	return onion_records_build(out, room, &question);
}

// Relays that both tell of are worth more than others.
static void add(struct hidden_records *records, const struct hidden_relay *relay, uint8_t bit)
{
	for (unsigned i = 0; i < records->count; i++)
		if (memcmp(records->known[i].key, relay->key, sizeof(relay->key)) == 0) {
			records->known[i].told |= bit;
			return;
		}
	if (records->count == HIDDEN_KNOWN_MAX)
		return;
	records->known[records->count] = *relay;
	records->known[records->count++].told = bit;
}

static void take_records(struct hidden_teller *teller, struct hidden_records *records,
	const struct onion_recorded *recorded)
{
	struct hidden_relay relay;
	struct record record;
	size_t offset = 0, at = 0, size;
	while ((size = onion_record_next(
			recorded->records, recorded->records_size, &offset, &record)) > 0) {
		if (record_signed(recorded->records + at, size) &&
			hidden_relay_read(&relay, &record)) {
			if (teller->next == 0)
				teller->itself = relay;
			else if (record.flags & RECORD_CIRCUITS)
				add(records, &relay, teller->bit);
		}
		at = offset;
	}
}

bool hidden_teller_take(struct hidden_teller *teller, struct hidden_records *records,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	struct native_header header;
	struct native_challenge challenge;
	struct onion_recorded recorded;
	if (teller->bit == 0 || teller->done || native_header_parse(data, size, &header) != 0 ||
		memcmp(header.transaction, teller->transaction, sizeof(teller->transaction)) != 0)
		return false;
	if (native_challenge_parse(data, size, &challenge) == 0) {
		memcpy(teller->cookie, challenge.cookie, sizeof(teller->cookie));
		teller->has_cookie = true;
	} else if (onion_recorded_parse(data, size, &recorded) == 0) {
		take_records(teller, records, &recorded);
		teller->serves_none = !(recorded.flags & RECORD_CIRCUITS) || recorded.count == 0;
		if (teller->next == 0 && teller->serves_none)
			teller->done = true;
		else
			teller->next++;
	} else {
		teller->done = true; // refused
	}
	teller->tries = 0;
	teller->due = now_ms;
	teller->done |= teller->next == HIDDEN_POINTS;
	return true;
}
