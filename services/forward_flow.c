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

bool forward_assembly_add(
	struct forward_assembly *a, const struct trunk_forward *piece, size_t most)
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
	memcpy(a->bytes + (size_t)piece->number * FORWARD_PIECE, piece->bytes,
		forward_piece_size(piece));
	a->total = piece->total;
	a->have[piece->number / 8] |= bit;
	a->count++;
	return true;
}

bool forward_assembly_is_whole(const struct forward_assembly *a)
{
	return a->count > 0 && a->count * FORWARD_PIECE >= a->total;
}

void forward_flow_begin(
	struct forward_flow *flow, const uint8_t *bytes, size_t size, uint64_t now_ms)
{
	*flow = (struct forward_flow){.bytes = bytes,
		.total = (uint32_t)size,
		.window = WINDOW_FIRST,
		.threshold = FORWARD_WINDOW_MAX,
		.timeout_ms = TIMEOUT_FIRST_MS,
		.heard_ms = now_ms,
		.due_ms = now_ms + TIMEOUT_FIRST_MS};
	randombytes_buf(flow->transaction, sizeof(flow->transaction));
}

// Marks transmissions up to `serial` as lost. The window shrinks once for each round trip.
static void lose(struct forward_flow *flow, uint32_t serial)
{
	for (unsigned i = 0; i < flow->flight_count; i++) {
		struct forward_flight *flight = &flow->flights[i];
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
static struct forward_flight *choose(struct forward_flow *flow)
{
	struct forward_flight *chosen = NULL;
	unsigned flying = 0;
	for (unsigned i = 0; i < flow->flight_count; i++) {
		if (flow->flights[i].serial != 0)
			flying++;
		else
			chosen = &flow->flights[i];
	}
	if (flying >= flow->window)
		return NULL;
	if (!chosen && flow->next * FORWARD_PIECE < flow->total) {
		chosen = &flow->flights[flow->flight_count++];
		*chosen = (struct forward_flight){.number = (uint16_t)flow->next++};
	}
	return chosen;
}

bool forward_flow_next(struct forward_flow *flow, uint64_t now_ms, struct trunk_forward *out)
{
	const bool is_due = now_ms >= flow->due_ms;
	if (flow->reason != 0 || forward_assembly_is_whole(&flow->answer))
		return false;
	if (now_ms >= flow->heard_ms + FORWARD_SILENT_MS) {
		flow->reason = NATIVE_REFUSED_RELAY_SILENT;
		return false;
	}
	if (is_due) {
		lose(flow, flow->serial);
		if (flow->timeout_ms < BACKOFF_MAX_MS)
			flow->timeout_ms *= 2;
		flow->due_ms = now_ms + flow->timeout_ms;
	}
	*out = (struct trunk_forward){.transaction = flow->transaction,
		.kind = FORWARD_REQUEST,
		.total = flow->total,
		.bytes = flow->bytes};
	struct forward_flight *flight = choose(flow);
	if (!flight) { // at a time-out, piece 0 asks for the answer
		flow->has_polled |= is_due;
		return is_due;
	}
	flight->serial = ++flow->serial;
	flight->sent_ms = now_ms;
	out->number = flight->number;
	out->bytes += (size_t)flight->number * FORWARD_PIECE;
	return true;
}

static void acknowledge(struct forward_flow *flow, unsigned at, uint64_t now_ms)
{
	const struct forward_flight flight = flow->flights[at];
	flow->flights[at] = flow->flights[--flow->flight_count];
	if (flow->window < FORWARD_WINDOW_MAX &&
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

void forward_flow_take(
	struct forward_flow *flow, const struct trunk_forward *message, uint64_t now_ms)
{
	if (message->kind == FORWARD_REFUSAL) {
		flow->reason = message->number != 0 ? message->number : NATIVE_REFUSED_MALFORMED;
		return;
	}
	if (message->kind == FORWARD_ANSWER &&
		!forward_assembly_add(&flow->answer, message, SERVICES_FORWARDED_MAX))
		return;
	// A target that was restarted lacks acknowledged pieces, and would never answer.
	if (message->kind == FORWARD_ACK && flow->has_polled && message->total < flow->next)
		return;
	flow->heard_ms = now_ms;
	for (unsigned i = 0; message->kind == FORWARD_ACK && i < flow->flight_count; i++)
		if (flow->flights[i].number == message->number) {
			acknowledge(flow, i, now_ms);
			break;
		}
}
