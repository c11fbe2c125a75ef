// SPDX-License-Identifier: BSD-3-Clause
// The privacy gate: callbacks and settings with which the client controls which hosts see a phone's
// IP address. A phone is the state machine for all calls of one user (phone.h). This header is not
// installed.
//
// A phone with a gate sends to another user's relay only if none of its own relays carries the
// call. If a contact's relay has a key but no address, the phone reaches it only through its own
// relay.
#pragma once

#include "endpoint/core/far_probe.h"
#include "endpoint/phone/phone.h"

// The callbacks and settings of the privacy gate. The callbacks must not call any phone_* function.
struct phone_gate {
	void *context;
	// Returns true if the authenticated caller with this identity key may learn our IP address.
	bool (*allows_direct)(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
	// Reports why our relay `own` has not forwarded a call. `why` is NULL if the relay works
	// and the callee is silent.
	void (*not_passed)(
		void *context, const struct phone_relay *own, const struct endpoint_event *why);
	// Reports that the phone begins to send to the peer's relay. That relay then sees our IP
	// address. `for_proof` is true if the relay does not carry the call, and only confirms an
	// IP address for NAT traversal.
	void (*exposes)(void *context, const struct endpoint_transport *relay, bool for_proof);
	// The user's second relay. A phone that only makes calls has the first one in
	// phone_config.witness. It uses the second one when it needs another relay of its own.
	struct phone_relay second_witness;
	struct phone_relay stun; // STUN servers that the ICE agent asks besides the relays
	// How long to wait for our own relays to forward a call, before the phone sends to the
	// callee's relay itself.
	unsigned patience_ms;
	// The callee's software is known to be new enough to accept calls that our relay forwards.
	// Silence is then not due to the forwarding, so the phone does not try the callee's relay
	// directly.
	bool callee_is_recent;
	// The phone reaches its relays through a contact on the LAN. The relays then report that
	// contact's public IP address as ours. The phone must not offer that address as an ICE
	// candidate.
	bool borrows;
};

// Installs a copy of the privacy gate. Call it before the phone's first call.
void phone_set_gate(struct phone *phone, const struct phone_gate *gate);
// Returns true if a relay has said that the callee of the last call is not registered there.
bool phone_callee_was_absent(const struct phone *phone);
// Returns the result of the last call's test of whether the callee's relay is up
// (core/far_probe.h). It tells whether our relay was asked to forward a probe, and whether any
// probed relay has answered.
const struct far_probe *phone_far_probe(const struct phone *phone);
