// SPDX-License-Identifier: BSD-3-Clause
// Forwards calls between a local client and a client of another ("far") relay.
// - A trunk is the encrypted link between two relays.
// - A handle is the id by which a relay knows one end of a call (table/handles_far.h).
// - `pass` holds the burst of packets that the worker is processing, and `at` is an index into it.
//
// The two relays manage a call with KEEPALIVE, CLOSE and CLOSED messages in the trunk. Each message
// names the call by the receiving relay's handle. The messages' authentication fields are zero,
// because the trunk already authenticates the sender.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/handles_far.h"

enum { FAR_MESSAGE_MAX = 48 };

// far_keepalive_build writes a KEEPALIVE message for one call to `out`, and far_closed_build writes
// a CLOSED message. Both return the message's size, or 0 if the far relay's handle for the call is
// not known yet.
static inline size_t far_keepalive_build(uint8_t out[static FAR_MESSAGE_MAX],
	const struct api_trunk_place *to, const uint8_t transaction[static NATIVE_TRANSACTION_SIZE])
{
	static const uint8_t zeros[NATIVE_COOKIE_SIZE];
	const struct native_keepalive message = {
		transaction, zeros, true, handles_far_decode(to->far_handle)};
	return to->far_handle[0] ? native_keepalive_build(out, FAR_MESSAGE_MAX, &message) : 0;
}

static inline size_t far_closed_build(uint8_t out[static FAR_MESSAGE_MAX],
	const struct api_trunk_place *to, const uint8_t transaction[static NATIVE_TRANSACTION_SIZE],
	uint8_t reason)
{
	static const uint8_t zeros[NATIVE_PROOF_SIZE];
	const struct native_closed message = {
		transaction, handles_far_decode(to->far_handle), reason, zeros};
	return to->far_handle[0] ? native_closed_build(out, FAR_MESSAGE_MAX, &message) : 0;
}

// Sends a control message about a call to the far relay, through the trunk `to`. If this worker
// cannot use the trunk at present, it asks the main lcore to send the message. Delivery is not
// guaranteed; far_repeat_closed makes up for a lost CLOSED message.
void far_say(struct worker *worker, const struct api_trunk_place *to, const uint8_t *message,
	size_t size, uint64_t now);

// Sends CLOSED again to another relay that still sends packets for a recently closed call. Returns
// false if the call was not closed recently.
bool far_repeat_closed(struct pass *pass, struct native_handle handle, uint64_t trunk,
	const uint8_t transaction[static NATIVE_TRANSACTION_SIZE]);

// The fast path of far_send: forwards several packets from local clients to far relays at once. It
// takes them from the burst's list of call data packets, starting at list index `first`. It stops
// at the first packet that needs the slow path. Returns how many packets it has forwarded.
unsigned far_send_usual(struct pass *pass, unsigned first);

// Forwards packet `at` from a local client into the trunk to the far relay. Takes ownership of the
// packet. `line` is the client's entry in the table of handles, and `index` is that entry's index.
void far_send(struct pass *pass, unsigned at, uint32_t index, const struct handle_fields *line);

// Handles packet `at`, a control message from a far relay. `slot` and `generation` identify the
// trunk on which it arrived. Returns false if the message is not about a call; the caller then
// still owns the packet.
bool far_control(struct pass *pass, unsigned at, uint32_t slot, uint16_t generation);
