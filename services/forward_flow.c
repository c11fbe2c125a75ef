// SPDX-License-Identifier: BSD-3-Clause
// See forward_flow.h.
#include "services/forward_flow.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum {
	WINDOW_FIRST = 16, // the largest letter leaves in one flight
	WINDOW_LEAST = 4,
	REORDERED = 3, // later transmissions that may overtake a piece
	TIMEOUT_FIRST_MS = 300,
	TIMEOUT_LEAST_MS = 40,
	BACKOFF_MAX_MS = 500,
};

bool parcel_assembly_add(struct parcel_assembly *a, const struct trunk_parcel *piece, size_t most)
{
	const uint8_t bit = (uint8_t)(1u << piece->number % 8);
	if (piece->total > most || (a->total != 0 && piece->total != a->total))
		return false;
	if (a->have[piece->number / 8] & bit)
		return true;
	if (!a->bytes)
		a->bytes = malloc(piece->total);
	if (!a->bytes)
		return false;
	memcpy(a->bytes + (size_t)piece->number * PARCEL_PIECE, piece->bytes,
		parcel_piece_size(piece));
	a->total = piece->total;
	a->have[piece->number / 8] |= bit;
	a->count++;
	return true;
}

bool parcel_assembly_is_whole(const struct parcel_assembly *a)
{
	return a->count > 0 && a->count * PARCEL_PIECE >= a->total;
}

void parcel_flow_begin(struct parcel_flow *flow, const uint8_t *bytes, size_t size, uint64_t now_ms)
{
	*flow = (struct parcel_flow){.bytes = bytes,
		.total = (uint32_t)size,
		.window = WINDOW_FIRST,
		.threshold = PARCEL_WINDOW_MAX,
		.timeout_ms = TIMEOUT_FIRST_MS,
		.heard_ms = now_ms,
		.due_ms = now_ms + TIMEOUT_FIRST_MS};
	randombytes_buf(flow->transaction, sizeof(flow->transaction));
}

// Marks transmissions up to `serial` as lost. The window shrinks once for each round trip.
static void lose(struct parcel_flow *flow, uint32_t serial)
{
	for (unsigned i = 0; i < flow->flight_count; i++) {
		struct parcel_flight *flight = &flow->flights[i];
		if (flight->serial == 0 || flight->serial > serial)
			continue;
		if (flight->serial > flow->recovery) {
			flow->window =
				flow->window / 2 > WINDOW_LEAST ? flow->window / 2 : WINDOW_LEAST;
			flow->threshold = flow->window;
			flow->recovery = flow->serial;
		}
		flight->serial = 0;
		flight->is_repeated = true;
	}
}

// Returns a lost piece or a new one, or NULL if the window is full.
static struct parcel_flight *choose(struct parcel_flow *flow)
{
	struct parcel_flight *chosen = NULL;
	unsigned flying = 0;
	for (unsigned i = 0; i < flow->flight_count; i++) {
		if (flow->flights[i].serial != 0)
			flying++;
		else
			chosen = &flow->flights[i];
	}
	if (flying >= flow->window)
		return NULL;
	if (!chosen && flow->next * PARCEL_PIECE < flow->total) {
		chosen = &flow->flights[flow->flight_count++];
		*chosen = (struct parcel_flight){.number = (uint16_t)flow->next++};
	}
	return chosen;
}

bool parcel_flow_next(struct parcel_flow *flow, uint64_t now_ms, struct trunk_parcel *out)
{
	const bool is_due = now_ms >= flow->due_ms;
	if (flow->reason != 0 || parcel_assembly_is_whole(&flow->answer))
		return false;
	if (now_ms >= flow->heard_ms + PARCEL_SILENT_MS) {
		flow->reason = NATIVE_REFUSED_RELAY_SILENT;
		return false;
	}
	if (is_due) {
		lose(flow, flow->serial);
		if (flow->timeout_ms < BACKOFF_MAX_MS)
			flow->timeout_ms *= 2;
		flow->due_ms = now_ms + flow->timeout_ms;
	}
	*out = (struct trunk_parcel){.transaction = flow->transaction,
		.kind = PARCEL_REQUEST,
		.total = flow->total,
		.bytes = flow->bytes};
	struct parcel_flight *flight = choose(flow);
	if (!flight) { // at a time-out, piece 0 asks for the answer
		flow->has_polled |= is_due;
		return is_due;
	}
	flight->serial = ++flow->serial;
	flight->sent_ms = now_ms;
	out->number = flight->number;
	out->bytes += (size_t)flight->number * PARCEL_PIECE;
	return true;
}

static void acknowledge(struct parcel_flow *flow, unsigned at, uint64_t now_ms)
{
	const struct parcel_flight flight = flow->flights[at];
	flow->flights[at] = flow->flights[--flow->flight_count];
	if (flow->window < PARCEL_WINDOW_MAX &&
		(flow->window < flow->threshold || ++flow->acknowledged >= flow->window)) {
		flow->window++;
		flow->acknowledged = 0;
	}
	if (!flight.is_repeated) { // Karn's rule
		const unsigned sample_ms = (unsigned)(now_ms - flight.sent_ms);
		flow->round_trip_ms =
			flow->round_trip_ms ? (3 * flow->round_trip_ms + sample_ms) / 4 : sample_ms;
		flow->timeout_ms = 2 * flow->round_trip_ms + TIMEOUT_LEAST_MS;
		if (flight.serial > REORDERED)
			lose(flow, flight.serial - REORDERED);
	}
	flow->due_ms = now_ms + flow->timeout_ms;
}

void parcel_flow_take(struct parcel_flow *flow, const struct trunk_parcel *parcel, uint64_t now_ms)
{
	if (parcel->kind == PARCEL_REFUSAL) {
		flow->reason = parcel->number != 0 ? parcel->number : NATIVE_REFUSED_MALFORMED;
		return;
	}
	if (parcel->kind == PARCEL_ANSWER &&
		!parcel_assembly_add(&flow->answer, parcel, SERVICES_FORWARDED_MAX))
		return;
	// A target that was restarted lacks acknowledged pieces, and would never answer.
	if (parcel->kind == PARCEL_ACK && flow->has_polled && parcel->total < flow->next)
		return;
	flow->heard_ms = now_ms;
	for (unsigned i = 0; parcel->kind == PARCEL_ACK && i < flow->flight_count; i++)
		if (flow->flights[i].number == parcel->number) {
			acknowledge(flow, i, now_ms);
			break;
		}
}
