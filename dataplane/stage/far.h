// SPDX-License-Identifier: BSD-3-Clause
// Forwards calls between a local client and a client of another ("far") relay.
// - A trunk is the encrypted link between two relays.
// - A handle is a relay's id for one end of a call (table/handles_far.h).
// - `pass` holds the burst of packets that the worker is processing, and `at` is an index into it.
//
// The two relays manage a call by control messages in the trunk, such as KEEPALIVE, CLOSE and
// CLOSED. A message carries the handle that its receiver has assigned to the call. Its
// authentication fields are zero, because the trunk already authenticates the sender.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/handles_far.h"

enum { FAR_MESSAGE_MAX = 48 };

// Writes a KEEPALIVE message for a call to `out`. Returns the message's size, or 0 if the far
// relay's handle for the call is not known yet.
static inline size_t far_keepalive_build(uint8_t out[static FAR_MESSAGE_MAX],
	const struct api_trunk_place *to, const uint8_t transaction[static NATIVE_TRANSACTION_SIZE])
{
	static const uint8_t zeros[NATIVE_COOKIE_SIZE];
	const struct native_keepalive message = {
		transaction, zeros, true, handles_far_decode(to->far_handle)};
	return to->far_handle[0] ? native_keepalive_build(out, FAR_MESSAGE_MAX, &message) : 0;
}

// Writes a CLOSED message for a call to `out`. Returns the message's size, or 0 if the far relay's
// handle for the call is not known yet.
static inline size_t far_closed_build(uint8_t out[static FAR_MESSAGE_MAX],
	const struct api_trunk_place *to, const uint8_t transaction[static NATIVE_TRANSACTION_SIZE],
	uint8_t reason)
{
	static const uint8_t zeros[NATIVE_PROOF_SIZE];
	const struct native_closed message = {
		transaction, handles_far_decode(to->far_handle), reason, zeros};
	return to->far_handle[0] ? native_closed_build(out, FAR_MESSAGE_MAX, &message) : 0;
}

// Sends a control message about a call over the trunk `to`. If this worker cannot use the trunk
// now, for example because it has no valid key, the main lcore sends the message instead. Delivery
// is not guaranteed; far_repeat_closed makes up for a lost CLOSED.
void far_say(struct worker *worker, const struct api_trunk_place *to, const uint8_t *message,
	size_t size, uint64_t now);

// Answers a far relay's packet for a recently closed call with CLOSED, in case the first CLOSED was
// lost. Returns false, and sends nothing, if `handle` does not belong to a recently closed call.
bool far_repeat_closed(struct pass *pass, struct native_handle handle, uint64_t trunk,
	const uint8_t transaction[static NATIVE_TRANSACTION_SIZE]);

// Forwards consecutive packets of call data from local clients to far relays, on a fast path.
// Returns how many it has forwarded.
//
// The list pass->native[PASS_BY_HANDLE] holds the burst's packets of call data. The function starts
// at element `first`, and stops at the first packet that needs the slow path (far_send), or whose
// receiver is not at a far relay.
unsigned far_send_usual(struct pass *pass, unsigned first);

// Forwards packet `at` from a local client into the trunk to the far relay. Takes ownership of the
// packet. `line` is the state of the client's end of the call, and `index` is that state's position
// in the table of handles.
void far_send(struct pass *pass, unsigned at, uint32_t index, const struct handle_fields *line);

// Handles packet `at`, a control message from a far relay. Returns false if the message is not
// about a call; the caller then still owns the packet. `slot` is the trunk's index in the table of
// trunks, and `generation` counts that slot's reuses.
bool far_control(struct pass *pass, unsigned at, uint32_t slot, uint16_t generation);
