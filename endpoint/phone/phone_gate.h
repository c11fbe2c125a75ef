// SPDX-License-Identifier: BSD-3-Clause
// The privacy gate: callbacks and settings that control which hosts see the user's IP address. They
// apply to a phone, the object that runs all calls of one user (phone.h). This header is not part
// of the public API.
//
// Normally our own relay forwards a call to the callee's relay, which then does not see our IP
// address. The phone sends the call directly to the callee's relay only if none of our relays can
// forward it. That fallback needs the relay's IP address; its public key alone is not enough.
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
	// Reports that the phone starts sending directly to the peer's relay, which then sees our
	// IP address. `for_proof` tells what the phone sends: false for the call itself, true for
	// just an address check during NAT traversal.
	void (*exposes)(void *context, const struct endpoint_transport *relay, bool for_proof);
	// A spare relay of our own, for a phone that only makes outgoing calls. The phone uses it
	// if its main relay (phone_config.witness) does not forward a call.
	struct phone_relay second_witness;
	struct phone_relay stun; // STUN servers that the ICE agent asks besides the relays
	// How long to wait for our own relays to forward a call, before the phone sends to the
	// callee's relay itself.
	unsigned patience_ms;
	// Set it if the callee's software is known to be new enough to accept forwarded calls. If
	// false, the phone may retry an unanswered call directly at the callee's relay.
	bool callee_is_recent;
	// Set it if another user's device on the LAN forwards our traffic to the relays. The relays
	// then see that device's public IP address, so the phone does not offer the address that
	// they report as an ICE candidate.
	bool borrows;
};

// Installs a copy of the privacy gate. Call it before the phone's first call.
void phone_set_gate(struct phone *phone, const struct phone_gate *gate);
// Returns true if a relay has said that the callee of the last call is not registered there.
bool phone_callee_was_absent(const struct phone *phone);
// Returns the result of a reachability test for the last outgoing call. The phone tests the
// callee's relay when a forwarded call gets no response. Fields of the result:
//   call      nonzero if the test was started
//   answered  true if the callee's relay replied
const struct far_probe *phone_far_probe(const struct phone *phone);
