// SPDX-License-Identifier: BSD-3-Clause
// Calls that ring on all devices of the callee, for programs of this repository.
// docs/protocol/client-formats.md has the messages.
//
// A relay gives a leg to the first device that accepts it. That device tells the caller that there
// are others. The caller ends the call, and makes a forked one, which a device accepts only when
// its user answers.
#pragma once

#include "endpoint/phone/phone.h"

// Turns forking on. has_devices gets the trust check's context. An outgoing call that ends with
// PHONE_END_TAKEN is then to be made again by phone_call_forked.
void phone_allow_forking(struct phone *phone, bool (*has_devices)(void *context));
// Works as phone_call, but rings all of the callee's devices. PHONE_RINGING comes only just before
// the answer.
int phone_call_forked(struct phone *phone, const struct phone_contact *contact, uint64_t *call,
	struct endpoint_time now);
