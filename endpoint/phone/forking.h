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

// Enables forked calls. From then on, an ordinary outgoing call may end with the reason
// PHONE_END_TAKEN, which here means that the callee has several devices. In that case, call again
// with phone_call_forked.
//
// The callback has_devices must return true if our own user has several devices. The phone passes
// it phone_config.trust_context as `context`.
void phone_allow_forking(struct phone *phone, bool (*has_devices)(void *context));
// Works as phone_call, but rings all of the callee's devices. The event PHONE_RINGING does not come
// while the devices ring, but only just before the answer.
int phone_call_forked(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now);
