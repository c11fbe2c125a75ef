// SPDX-License-Identifier: BSD-3-Clause
// Tests whether a contact's relay is reachable, to explain why a call gets no answer. The probe is
// a call to a nonexistent address at that relay. A working relay refuses the call, so silence means
// that the relay is unreachable.
//
// The client needs this test because its own relay is slow to notice a dead link to another relay.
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
// Sets probe->answered if `event` is the relay's answer to the probe. Call it for each event of the
// endpoint that was passed to far_probe_ask.
void far_probe_event(struct far_probe *probe, const struct endpoint_event *event);
// Returns true if the probe was sent and the remote relay has not answered.
bool far_probe_is_silent(const struct far_probe *probe);
