// SPDX-License-Identifier: BSD-3-Clause
// Cover traffic for calls: a constant packet rate that hides when the users speak
// (docs/protocol/cover.md). Every PHONE_SLOT_MS, the call sends one packet of a fixed size, called
// a slot. All data of the call travels inside the slots. Voice packets must last 20 ms, and have 80
// bytes at most.
//
// The application must run a precise timer, and call phone_slots_send from it. Ordinary timers are
// not good enough, because their jitter would reveal what else the process does.
//
// A phone is the object that runs all calls of one user. The rules of phone.h for threads and
// callbacks apply. This header is not installed.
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
// Sends the next slot for every call that has cover traffic. A call that uses several relays sends
// one slot through each. Call it every PHONE_SLOT_MS. Returns false if no call has cover traffic.
bool phone_slots_send(struct phone *phone, struct endpoint_time now);
// Shortens the cover traffic of ended calls to two more slots. Normally it continues for a random
// time, which hides when the call has ended. Returns true if it has shortened any call's traffic.
bool phone_slots_cut(struct phone *phone, struct endpoint_time now);
