// SPDX-License-Identifier: BSD-3-Clause
// Finds out whether a call gets no answer because of the contact, or because the contact's relay is
// down. Our relay reaches that relay through a trunk (a link between two relays), and notices a
// dead trunk only after some time. So the client sends a probe: it calls an address that does not
// exist at the contact's relay. A working relay answers with a refusal.
#pragma once

#include "endpoint/endpoint.h"

// The state of one probe. All zeros mean that no probe was sent.
struct far_probe {
	uint64_t call;
	bool answered;
};

// Sends the probe to the contact's relay, whose public key is relay_key. Does nothing if the probe
// was already sent. `core` is the client's connection to our own relay.
void far_probe_ask(struct far_probe *probe, struct endpoint *core,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE], struct endpoint_time now);
// Checks whether an event answers the probe. Pass it each event of the probing endpoint.
void far_probe_event(struct far_probe *probe, const struct endpoint_event *event);
// Returns true if the probe was sent and the remote relay has not answered.
bool far_probe_is_silent(const struct far_probe *probe);
