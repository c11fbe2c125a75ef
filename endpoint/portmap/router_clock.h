// SPDX-License-Identifier: BSD-3-Clause
// The time since a router has lost its mappings, as PCP and NAT-PMP tell it with each answer
// ("epoch"): when it does not go on as our own clock does, mappings that were made before are gone.
#pragma once

#include <stdint.h>

struct router_clock {
	bool known;
	uint32_t epoch_s;
	uint64_t at_ms; // when it said so
};

// RFC 6887 8.5. True: the router has started anew since the last time. now: monotonic ms.
bool router_clock_note(struct router_clock *clock, uint32_t epoch_s, uint64_t now);
