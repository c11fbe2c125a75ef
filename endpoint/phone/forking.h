// SPDX-License-Identifier: BSD-3-Clause
// Adds forked calls to a phone, the state machine for all calls of one user (phone.h). A forked
// call rings on all devices of the callee. This header is not installed.
// docs/protocol/client-formats.md has the messages.
//
// A call becomes a forked call in these steps:
// 1. The caller makes an ordinary call. The relay connects it to the first device that accepts.
// 2. That device reports that the callee has several devices.
// 3. The caller hangs up, and makes a forked call.
// 4. All devices ring. A device accepts the call only when its user answers.
#pragma once

#include "endpoint/phone/phone.h"

// Enables forked calls, which ring on all of the callee's devices. An ordinary outgoing call may
// then end with PHONE_END_TAKEN, because the callee has several devices. In that case, call again
// with phone_call_forked.
//
// has_devices must return true if our own user has several devices. Its argument is the field
// trust_context of struct phone_config.
void phone_allow_forking(struct phone *phone, bool (*has_devices)(void *context));
// Works as phone_call, but rings all of the callee's devices. The event PHONE_RINGING does not come
// while the devices ring, but only just before the answer.
int phone_call_forked(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now);
