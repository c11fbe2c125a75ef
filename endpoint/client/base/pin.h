// SPDX-License-Identifier: BSD-3-Clause
// Pins the key of an own relay that the user has stored without one: trust on first use. The record
// "pin-HASH" keeps the first key that the relay has shown. HASH stands for the relay's address.
//
// A pin never enters the card. The card's keys make the safety number, so a later key would look
// like a forgery to each contact who has the card already.
#pragma once

#include "endpoint/client/base/operation.h"

// Returns the own relay `own` with its pinned key, unless it has a key already or no pin.
struct endpoint_contact_relay pin_apply(
	const struct br_storage *storage, const struct endpoint_contact_relay *own);
// Stores the key that the own relay `own` has shown, unless that relay has a key or a pin.
void pin_learn(struct operation *op, const struct endpoint_contact_relay *own, const uint8_t *key);
// Removes the relay's pins. Returns an enum br_result.
int pin_forget(struct operation *op, const struct endpoint_contact_relay *own);
// Returns the relay of op->self that has all addresses of `relay`, or NULL. A contact's card can
// list any host beside the user's relay, and that host must not choose the pin.
const struct endpoint_contact_relay *pin_find_own(
	const struct operation *op, const struct endpoint_contact_relay *relay);
