// SPDX-License-Identifier: BSD-3-Clause
// The steps of the packet path for calls between our client and a client of another relay
// (table/handles_far.h). "Far" means at that other relay. A trunk is the encrypted link to it, and
// a handle is the id of one end of a call. Packets pass these functions:
//
//    from our client   by_handle -> far_send -> trunk_seal -> transmit
//    from a trunk      trunk_open -> from_far -> transmit
//
// The two relays manage a call by the messages KEEPALIVE, CLOSE and CLOSED inside the trunk. These
// messages carry the receiving relay's handle for the call. Their fields `cookie` and `proof` are
// zeros, because the trunk already authenticates the sender.
#pragma once

#include "dataplane/stage/pass.h"
#include "dataplane/table/handles_far.h"

enum { FAR_MESSAGE_MAX = 48 };

// The next two functions build a KEEPALIVE or a CLOSED about one call, for the other relay. They
// return the message's size, or 0 if that relay's handle for the call is not known yet.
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

// Sends a control message about a call through the trunk `to`. If this worker cannot send in that
// trunk, it passes the message to the main lcore. If the message is lost, the other relay's next
// packet for the call causes it to be sent again.
void far_say(struct worker *worker, const struct api_trunk_place *to, const uint8_t *message,
	size_t size, uint64_t now);

// Sends CLOSED again to another relay that still sends packets for a recently closed call. Returns
// false if the call was not closed recently.
bool far_repeat_closed(struct pass *pass, struct native_handle handle, uint64_t trunk,
	const uint8_t transaction[static NATIVE_TRANSACTION_SIZE]);

// Forwards consecutive packets of our clients to other relays, as the fast path of far_send.
// pass->native[PASS_BY_HANDLE] lists the burst's packets that name a handle, and the function
// starts at its element `first`. Stops at the first packet that needs the slow path, or whose peer
// is not at another relay. Returns how many packets it has forwarded.
unsigned far_send_usual(struct pass *pass, unsigned first);

// Forwards packet `at` of the burst from our client into the trunk that leads to its peer. Takes
// ownership of the packet. `index` and `line` are the index and the table entry of the client's
// handle.
void far_send(struct pass *pass, unsigned at, uint32_t index, const struct handle_fields *line);

// Handles packet `at` of the burst, a control message from another relay. `slot` and `generation`
// identify the trunk that carried it. Returns false if the message is not about a call. The packet
// then stays with the caller.
bool far_control(struct pass *pass, unsigned at, uint32_t slot, uint16_t generation);
