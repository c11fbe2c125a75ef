// SPDX-License-Identifier: BSD-3-Clause
// The privacy gate: callbacks and settings with which the client controls which hosts see a phone's
// IP address. This header is not installed.
//
// A phone with a gate sends to another user's relay only if none of its own relays carries the
// call. If a contact's relay has a key but no address, the phone reaches it only through its own
// relay.
#pragma once

#include "endpoint/core/far_probe.h"
#include "endpoint/phone/phone.h"

// The callbacks must not call the phone.
struct phone_gate {
	void *context;
	// Returns true if the authenticated caller with this identity key may learn our IP address.
	bool (*allows_direct)(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
	// Reports why our relay `own` has not forwarded a call. `why` is NULL if the relay works
	// and the callee is silent.
	void (*not_passed)(
		void *context, const struct phone_relay *own, const struct endpoint_event *why);
	// Reports that the phone begins to send to the peer's relay. That relay then sees our IP
	// address. for_proof: the phone sends only to verify the peer's address for NAT traversal.
	void (*exposes)(void *context, const struct endpoint_transport *relay, bool for_proof);
	// Replaces phone_config.witness where the phone needs a relay other than that one.
	struct phone_relay second_witness;
	struct phone_relay stun; // STUN servers that the ICE agent asks besides the relays
	unsigned patience_ms;    // how long to wait for our own relays
	// The callee's release is known to accept calls that our relay forwards. If the callee is
	// silent, the phone therefore does not try the callee's relay directly.
	bool callee_is_recent;
	// The phone reaches its relays through a contact on the LAN. The relays see that contact's
	// address, so the phone must not offer it as an ICE candidate.
	bool borrows;
};

// Installs a copy of the privacy gate. Call it before the phone's first call.
void phone_set_gate(struct phone *phone, const struct phone_gate *gate);
// Returns true if a relay has said that the callee of the last call is not registered there.
bool phone_callee_was_absent(const struct phone *phone);
// Returns the last call's probe of the callee's relay (core/far_probe.h). It tells whether a relay
// was probed through a trunk, and whether any probed relay has answered.
const struct far_probe *phone_far_probe(const struct phone *phone);
