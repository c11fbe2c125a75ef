// SPDX-License-Identifier: BSD-3-Clause
// The stages' part in calls to clients of other relays (table/handles_far.h). "Far" means at the
// other relay, which a trunk (an encrypted link) leads to.
//
//    from our client   by_handle -> far_send -> trunk_seal -> transmit
//    from a trunk      trunk_open -> from_far -> transmit
//
// The relays manage a pair by KEEPALIVE, CLOSE and CLOSED inside the trunk. These messages carry
// the receiver's handle. Cookie and proof are zeros, because the trunk is the proof.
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

// Sends a control message about a call through the trunk `to`. If this worker has no lane (sequence
// of frame numbers) in that trunk, it passes the message to the main lcore. A lost message is
// repeated when the other relay next sends a packet for the call.
void far_say(struct worker *worker, const struct api_trunk_place *to, const uint8_t *message,
	size_t size, uint64_t now);

// Sends CLOSED again to another relay that still sends packets for a recently closed call. Returns
// false if the call was not closed recently.
bool far_repeat_closed(struct pass *pass, struct native_handle handle, uint64_t trunk,
	const uint8_t transaction[static NATIVE_TRANSACTION_SIZE]);

// Forwards a run of ordinary packets to other relays, as the fast path of far_send. Starts at entry
// `first` of pass->native[PASS_BY_HANDLE]. Stops at the first packet that is unusual, or whose peer
// is not at another relay. Returns how many packets it has forwarded.
unsigned far_send_usual(struct pass *pass, unsigned first);

// Forwards packet `at` of the burst from our client into the trunk that leads to its peer. Takes
// ownership of the packet. `index` and `line` are the index and the table entry of the client's
// handle.
void far_send(struct pass *pass, unsigned at, uint32_t index, const struct handle_fields *line);

// Handles packet `at`, a control message from the trunk with this slot and generation. Returns
// false if the message is not about a call. The packet then stays with the caller.
bool far_control(struct pass *pass, unsigned at, uint32_t slot, uint16_t generation);
