// SPDX-License-Identifier: BSD-3-Clause
// The privacy gate: callbacks and settings that control which hosts see the user's IP address. They
// apply to a phone, the object that runs all calls of one user (phone.h). This header is not part
// of the public API.
//
// Normally our own relay forwards a call to the callee's relay, which then does not see our IP
// address. If none of our relays can forward the call, the phone sends it directly to the callee's
// relay. The phone cannot do so if it knows that relay only by public key, without an IP address.
#pragma once

#include "endpoint/core/far_probe.h"
#include "endpoint/phone/phone.h"

// The callbacks and settings of the privacy gate. The callbacks must not call any phone_* function.
struct phone_gate {
	void *context;
	// Returns true if the authenticated caller with this identity key may learn our IP address.
	bool (*allows_direct)(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE]);
	// Reports that a call that we sent through our relay `own` does not ring at the callee.
	// `why` describes the failure. It is NULL if no error occurred, but the callee did not
	// respond.
	void (*not_passed)(
		void *context, const struct phone_relay *own, const struct endpoint_event *why);
	// Reports that the peer's relay will now see our IP address, because the phone sends to it
	// directly. If `for_proof` is false, the phone sends the call there. If it is true, the
	// phone only asks that relay to confirm our public address to the peer, for NAT traversal.
	void (*exposes)(void *context, const struct endpoint_transport *relay, bool for_proof);
	// Our backup relay, which the phone tries if our main relay (phone_config.witness) does not
	// forward a call. Used only by a phone that just makes outgoing calls (phone_config.relays
	// is empty).
	struct phone_relay second_witness;
	struct phone_relay stun; // STUN servers that the ICE agent asks besides the relays
	// How long to wait for our own relays to forward a call, before the phone sends to the
	// callee's relay itself.
	unsigned patience_ms;
	// If false, the phone retries a call at the callee's relay when the trunk is silent.
	bool callee_is_recent;
	// Set it if we reach the relays through another user's device on the LAN. The public IP
	// address that the relays report is then not ours, so the phone does not offer it as an ICE
	// candidate.
	bool borrows;
};

// Installs a copy of the privacy gate. Call it before the phone's first call.
void phone_set_gate(struct phone *phone, const struct phone_gate *gate);
// Returns true if a relay has said that the callee of the last call is not registered there.
bool phone_callee_was_absent(const struct phone *phone);
// Returns the result of the probe that tests whether the callee's relay is reachable. The phone
// sends such a probe if a forwarded call gets no response. The result concerns the last outgoing
// call. Its member `call` is the probe's id, or 0 if no probe was sent. Its member `answered` is
// true if the callee's relay replied.
const struct far_probe *phone_far_probe(const struct phone *phone);
