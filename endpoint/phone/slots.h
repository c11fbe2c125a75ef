// SPDX-License-Identifier: BSD-3-Clause
// Covered calls (docs/protocol/cover.md), for programs of this repository. phone.h has the rules.
// All frames of such a call wait for slots of one size. The program keeps the pace, because the
// phone's deadlines are whole milliseconds. Its voice packets must be 20 ms and 80 bytes at most.
#pragma once

#include "endpoint/phone/phone.h"

enum { PHONE_SLOT_MS = 20, PHONE_SLOTS_TAIL_MS = 20000 };

struct phone_slots_config {
	bool asks; // for slots in each call, which needs relay_only; otherwise only the peer may
		   // ask
	// Reports that a call now uses slots (covered), or that the peer does not support them.
	// Must not call the phone.
	void (*told)(void *context, bool covered);
	void *context;
};

// Enables slots, before the first call.
void phone_slots_enable(struct phone *phone, const struct phone_slots_config *config);
// Sends a slot on each leg of each covered call. Returns false if there is no such call.
bool phone_slots_send(struct phone *phone, struct endpoint_time now);
// Stops the cover traffic of ended calls after two more slots. Returns false if that changes
// nothing.
bool phone_slots_cut(struct phone *phone, struct endpoint_time now);
