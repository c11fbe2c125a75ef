// SPDX-License-Identifier: BSD-3-Clause
// Lets a phone (the object that runs all calls of one user) handle a call that comes in during
// another call. The rules of phone.h apply. This header is not installed.
#pragma once

#include "endpoint/phone/phone.h"

// Rejects an incoming call that is ringing. The calling user's phone gets PHONE_END_BUSY. The
// return value is that of phone_hangup.
int phone_busy(struct phone *phone, uint64_t call, struct endpoint_time now);

// Enables ringing for crossed calls, where the user whom we are calling calls us at the same time.
// That user's call then rings here even if incoming calls are not enabled (phone_listen).
void phone_take_crossing(struct phone *phone);
