// SPDX-License-Identifier: BSD-3-Clause
// The privacy gate: callbacks and settings with which the client controls which hosts see the
// user's IP address. The gate is installed in a phone, the object that runs all calls of one user
// (phone.h). This header is not installed.
//
// Normally our own relay forwards a call to the callee's relay, which then does not see our IP
// address. The phone sends the call directly to the callee's relay only if none of our relays can
// forward it. If we know the callee's relay only by its public key, the call must be forwarded.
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
	// IP address. `for_proof` is false if the phone sends the call there. It is true if the
	// phone only proves there that the IP address is ours, for NAT traversal.
	void (*exposes)(void *context, const struct endpoint_transport *relay, bool for_proof);
	// A spare relay of our own, for a phone that only makes outgoing calls. The phone uses it
	// if its main relay (phone_config.witness) does not forward a call.
	struct phone_relay second_witness;
	struct phone_relay stun; // STUN servers that the ICE agent asks besides the relays
	// How long to wait for our own relays to forward a call, before the phone sends to the
	// callee's relay itself.
	unsigned patience_ms;
	// Set it if the callee's release is known to accept calls forwarded by our relay. If such a
	// call gets no response, the phone then does not retry directly at the callee's relay.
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
// Tells whether the callee's relay was reachable in the last outgoing call. If a forwarded call
// gets no response, the phone sends that relay a test request. In the result, `call` is 0 if no
// request was sent, and `answered` is true if a relay replied.
const struct far_probe *phone_far_probe(const struct phone *phone);
