// SPDX-License-Identifier: BSD-3-Clause
// The order in which a round of letters goes to relays, under a privacy setting. No I/O.
//
// Each relay of a contact is tried through each of ours. Only then, and only if the gate allows it,
// the client connects to the contact's relays itself.
#pragma once

#include "endpoint/account/exposure.h"
#include "endpoint/mail/mail.h"

enum { PLAN_RELAYS = ENDPOINT_CONTACT_RELAYS_MAX };

struct plan_dialog {
	enum mail_place place;
	enum plan_way {
		PLAN_OWN, // the relay is ours
		PLAN_FORWARDED,
		PLAN_DIRECT,  // to a relay that is not ours
		PLAN_RETRIED, // forwarded once more, if the mesh knows the relay and it was silent
	} way;
	unsigned own, its; // the numbers of our relay and of the contact's
};

struct mail_plan {
	struct endpoint_contact_relay own[PLAN_RELAYS];
	size_t own_count;
	struct endpoint_contact to;
	bool is_hidden, has_postponed;
	struct plan_dialog dialogs[2 * PLAN_RELAYS * (PLAN_RELAYS + 1)];
	unsigned at, count;
	// The caller notes what became of dialogs.
	bool is_down[PLAN_RELAYS];    // our relay was not reached; mail_plan_clear keeps it
	bool is_settled[PLAN_RELAYS]; // the contact's relay has answered for good
	bool was_silent[PLAN_RELAYS][PLAN_RELAYS]; // by our relay and the contact's
};

// Removes all dialogs.
void mail_plan_clear(struct mail_plan *plan);
void mail_plan_add_own(struct mail_plan *plan, enum mail_place place);
// Returns the number of this relay among ours, or plan->own_count.
unsigned mail_plan_find_own(
	const struct mail_plan *plan, const struct endpoint_contact_relay *relay);
// Adds the dialog with the one relay in a former card of ours.
void mail_plan_add_former(
	struct mail_plan *plan, const struct endpoint_contact *card, enum mail_place place);
// Adds the dialogs for one contact. Returns false if its setting allows none.
bool mail_plan_add_contact(
	struct mail_plan *plan, const struct endpoint_contact *to, enum privacy privacy);

// Returns the number of the next dialog that can still be of use, or plan->count.
unsigned mail_plan_next(const struct mail_plan *plan);
// Returns true if another dialog can take the place of the current one.
bool mail_plan_has_other(const struct mail_plan *plan);
// Returns the relay to which the current dialog connects.
const struct endpoint_contact_relay *mail_plan_relay(const struct mail_plan *plan);

// Moves the current dialog behind those that reach the contact's other relay without exposing more.
// Returns false if there are none, or if it has moved a dialog before.
bool mail_plan_postpone(struct mail_plan *plan);
