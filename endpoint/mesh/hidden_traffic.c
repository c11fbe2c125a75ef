// SPDX-License-Identifier: BSD-3-Clause
// Puts datagrams into the right circuit, and delivers those that come out.
#include "endpoint/mesh/hidden_private.h"

#include "endpoint/core/transport.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { MOVING_MS = 1000 }; // at most

void hidden_flush(struct hidden *hidden, uint64_t now_ms)
{
	struct hidden_circuit *circuit = &hidden->lines[hidden->active].circuit;
	for (unsigned i = 0; i < hidden->held_count; i++)
		hidden_circuit_send(circuit, hidden->held[i].data, hidden->held[i].size, now_ms);
	sodium_memzero(hidden->held, sizeof(hidden->held));
	hidden->held_count = 0;
}

static bool voice_fits(const struct hidden *hidden, size_t size)
{
	const struct hidden_circuit *small = &hidden->voice.circuit;
	return small->state == HIDDEN_READY && small->round_trip_ms != 0 &&
	       size <= cell_room(CELL_SMALL, CELL_HOPS_MAX);
}

static void send_by_handle(struct hidden *hidden, const uint8_t *data, size_t size, uint64_t now_ms)
{
	if (!voice_fits(hidden, size)) {
		hidden->phase = VOICE_LARGE;
	} else if (hidden->phase == VOICE_LARGE) {
		hidden->phase = VOICE_MOVING;
		hidden->moving_ms = now_ms;
	} else if (now_ms - hidden->moving_ms >= MOVING_MS) {
		hidden->phase = VOICE_SMALL;
	}
	// Under cover a few frames are lost instead: the large one has no slots for them.
	if (hidden->phase == VOICE_LARGE ||
		(hidden->phase == VOICE_MOVING && !hidden->config.cover))
		hidden_circuit_send(&hidden->lines[hidden->active].circuit, data, size, now_ms);
	if (hidden->phase != VOICE_LARGE)
		hidden_circuit_send(&hidden->voice.circuit, data, size, now_ms);
}

// By which circuit a control message goes: about a handle, to where that is; in answer to a path
// check, back to where that came from.
static struct hidden_circuit *way_of(struct hidden *hidden, const uint8_t *data, size_t size)
{
	struct native_keepalive keepalive;
	if (size > 2 && data[2] == NATIVE_PATH_RESPONSE && hidden->answers)
		return hidden->answers;
	if (hidden->phase != VOICE_LARGE && voice_fits(hidden, size) &&
		native_keepalive_parse(data, size, &keepalive) == 0 && keepalive.has_handle)
		return &hidden->voice.circuit;
	return &hidden->lines[hidden->active].circuit;
}

// What a circuit has brought concerns the move. True: that is all.
static bool about_move(struct hidden *hidden, const struct hidden_circuit *circuit,
	const uint8_t *data, size_t size)
{
	const unsigned type = size > 2 && data[0] == NATIVE_FIRST_CONTROL ? data[2] : 0;
	if (circuit != &hidden->voice.circuit) // a copy came late, and the handle stays where it is
		return type == NATIVE_PATH_CHALLENGE && hidden->phase != VOICE_LARGE;
	if (type == NATIVE_ALIVE && hidden->phase == VOICE_MOVING)
		hidden->phase = VOICE_SMALL;
	return false;
}

// Removes the demand for a token from a CHALLENGE of the last relay, until that relay insists. Its
// workers write CHALLENGE, and do not know that our own relay has admitted the circuit.
static void waive_token(struct hidden *hidden, uint8_t *data, size_t size)
{
	uint8_t copy[CELL_LARGE_TEXT];
	struct native_challenge challenge;
	struct native_refused refused;
	if (!hidden->has_entered && native_refused_parse(data, size, &refused) == 0)
		hidden->end_wants_token |= refused.reason == NATIVE_REFUSED_TOKEN_WANTED;
	if (hidden->end_wants_token || native_challenge_parse(data, size, &challenge) != 0 ||
		challenge.admission != NATIVE_ADMISSION_TOKEN)
		return;
	challenge.admission = NATIVE_ADMISSION_OPEN;
	const size_t written = native_challenge_build(copy, size, &challenge);
	memcpy(data, copy, written);
}

bool hidden_send(struct hidden *hidden, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	bool ours = false;
	for (size_t i = 0; i < hidden->config.relay_count; i++)
		ours |= transport_same(&hidden->config.relay[i], destination);
	if (!ours || size == 0 || data[0] < NATIVE_FIRST_CONTROL || data[0] > NATIVE_FIRST_HANDLE)
		return false;
	hidden->has_entered |=
		size > 2 && data[0] == NATIVE_FIRST_CONTROL && data[2] == NATIVE_ENTER;
	if (hidden->active >= 0 && data[0] == NATIVE_FIRST_HANDLE) {
		send_by_handle(hidden, data, size, now_ms);
	} else if (hidden->active >= 0) {
		hidden_circuit_send(way_of(hidden, data, size), data, size, now_ms);
	} else if (size <= sizeof(hidden->held[0].data)) {
		if (hidden->held_count == HIDDEN_HELD)
			memmove(&hidden->held[0], &hidden->held[1],
				sizeof(hidden->held[0]) * --hidden->held_count);
		hidden->held[hidden->held_count].size = (uint16_t)size;
		memcpy(hidden->held[hidden->held_count++].data, data, size);
	}
	return true;
}

bool hidden_receive(struct hidden *hidden, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	uint8_t inside[CELL_LARGE_TEXT];
	if (!transport_same(source, &hidden->config.own[hidden->own_at]))
		return false;
	if (hidden_teller_take(&hidden->own, &hidden->records, data, size, now_ms)) {
		hidden_tick(hidden, now_ms);
		return true;
	}
	for (unsigned i = 0; i <= HIDDEN_CIRCUITS; i++) {
		struct hidden_circuit *circuit =
			i < HIDDEN_CIRCUITS ? &hidden->lines[i].circuit : &hidden->voice.circuit;
		int length = hidden_circuit_receive(circuit, data, size, now_ms, inside);
		if (length == -EBADMSG)
			continue;
		if (length > 0 && !hidden_teller_take(&hidden->end, &hidden->records, inside,
					  (size_t)length, now_ms)) {
			hidden->answers = circuit;
			waive_token(hidden, inside, (size_t)length);
			if (!about_move(hidden, circuit, inside, (size_t)length))
				hidden->calls.deliver(hidden->calls.context,
					&hidden->config.relay[0], inside, (size_t)length);
			hidden->answers = NULL;
		} else {
			hidden_tick(hidden, now_ms);
		}
		return true;
	}
	return false;
}
