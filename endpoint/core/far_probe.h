// SPDX-License-Identifier: BSD-3-Clause
// Tells a silent contact from a silent relay behind a trunk. Our relay notices a dead trunk only
// after some time. So the client calls an address that does not exist, which a live relay refuses.
#pragma once

#include "endpoint/endpoint.h"

// Zeros: not asked.
struct far_probe {
	uint64_t call;
	bool answered;
};

// Asks the relay with this key, once, through a core that registers.
void far_probe_ask(struct far_probe *probe, struct endpoint *core,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE], struct endpoint_time now);
// Takes each event of that core.
void far_probe_event(struct far_probe *probe, const struct endpoint_event *event);
// Returns true if the relay was asked and has not answered.
bool far_probe_is_silent(const struct far_probe *probe);
