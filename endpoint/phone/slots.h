// SPDX-License-Identifier: BSD-3-Clause
// Calls with cover traffic, which hides when the users speak (docs/protocol/cover.md). Such a call
// sends one slot, a frame of a fixed size, every PHONE_SLOT_MS. All other frames travel inside the
// slots. Voice packets must last 20 ms, and have 80 bytes at most.
//
// A phone is the object that runs all calls of one user. Its timers are too coarse for slots: their
// error would reveal what else the process does. So the caller runs a precise timer, and calls
// phone_slots_send from it. The rules of phone.h apply. This header is not installed.
#pragma once

#include "endpoint/phone/phone.h"

enum { PHONE_SLOT_MS = 20, PHONE_SLOTS_TAIL_MS = 20000 };

struct phone_slots_config {
	// If true, the phone asks for cover traffic in each call. phone_config.relay_only must then
	// be set. If false, a call has cover traffic only when the peer asks for it.
	bool asks;
	// Reports that a call now has cover traffic (`covered` is true), or that the peer does not
	// support it (false). The callback must not call any phone_* function.
	void (*told)(void *context, bool covered);
	void *context;
};

// Enables cover traffic in calls. Call it before the phone's first call.
void phone_slots_enable(struct phone *phone, const struct phone_slots_config *config);
// Sends one slot through each relay of each call that has cover traffic. Call it every
// PHONE_SLOT_MS. Returns false if there is no such call.
bool phone_slots_send(struct phone *phone, struct endpoint_time now);
// Shortens the cover traffic of ended calls to two more slots. Normally it continues for a random
// time, which hides when the call has ended. Returns true if it has shortened any call's traffic.
bool phone_slots_cut(struct phone *phone, struct endpoint_time now);
