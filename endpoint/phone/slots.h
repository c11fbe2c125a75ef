// SPDX-License-Identifier: BSD-3-Clause
// Calls with cover traffic (docs/protocol/cover.md). Such a call sends one slot, a frame of a fixed
// size, every PHONE_SLOT_MS. All other frames travel inside the slots. The program times the slots
// with phone_slots_send, because the phone's own deadlines are whole milliseconds. The program's
// voice packets must last 20 ms, and have 80 bytes at most. The rules of phone.h apply. This header
// is not installed.
#pragma once

#include "endpoint/phone/phone.h"

enum { PHONE_SLOT_MS = 20, PHONE_SLOTS_TAIL_MS = 20000 };

struct phone_slots_config {
	// If true, the phone asks for cover traffic in each call, which needs relay_only. If false,
	// a call has cover traffic only when the peer asks for it.
	bool asks;
	// Reports that a call now has cover traffic (`covered` is true), or that the peer does not
	// support it (false). Must not call the phone.
	void (*told)(void *context, bool covered);
	void *context;
};

// Enables cover traffic in calls. Call it before the phone's first call.
void phone_slots_enable(struct phone *phone, const struct phone_slots_config *config);
// Sends one slot through each relay of each call that has cover traffic. Call it every
// PHONE_SLOT_MS. Returns false if there is no such call.
bool phone_slots_send(struct phone *phone, struct endpoint_time now);
// Cuts short the cover traffic that continues after calls have ended: it stops after two more
// slots. Returns false if no call had more slots left than that.
bool phone_slots_cut(struct phone *phone, struct endpoint_time now);
