// SPDX-License-Identifier: BSD-3-Clause
// Handles a call that comes in during another call. The rules of phone.h apply. This header is not
// installed.
#pragma once

#include "endpoint/phone/phone.h"

// Rejects a ringing call as busy, so the caller gets PHONE_END_BUSY. Returns as phone_hangup does.
int phone_busy(struct phone *phone, uint64_t call, struct endpoint_time now);

// Enables crossing calls, in which two users call each other at the same time. The phone then rings
// for a call from the contact that it is calling, even if it does not listen for calls.
void phone_take_crossing(struct phone *phone);
