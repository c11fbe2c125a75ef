// SPDX-License-Identifier: BSD-3-Clause
// Lets a phone (the object that runs all calls of one user) handle a call that comes in during
// another call, or that is a replay. The rules of phone.h apply. This header is not installed.
#pragma once

#include "endpoint/phone/phone.h"

// Rejects an incoming call that is ringing. The calling user's phone gets PHONE_END_BUSY. The
// return value is that of phone_hangup.
int phone_busy(struct phone *phone, uint64_t call, struct endpoint_time now);

// Enables ringing for crossed calls, where the user whom we are calling calls us at the same time.
// That user's call then rings here even if incoming calls are not enabled (phone_listen).
void phone_take_crossing(struct phone *phone);

// Returns false if this call has rung before, and notes it otherwise. context: the trust_context of
// phone_config. offer_id: 16 bytes that only this call's offer has.
typedef bool phone_first_ring_fn(
	void *context, const uint8_t *identity_key, const uint8_t *offer_id, bool is_contact);
// Makes the phone ask before each call rings, because its own memory of offers ends with it.
void phone_refuse_replays(struct phone *phone, phone_first_ring_fn *is_first_ring);
