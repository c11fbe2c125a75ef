// SPDX-License-Identifier: BSD-3-Clause
// A visit that finds or changes one name (docs/users/names.md). No I/O.
//
//     the relay's keys -> the name's id -> its record -> a new record, until the relay holds it
#pragma once

#include "endpoint/account/name_address.h"
#include "endpoint/mail/mail.h"
#include "endpoint/mail/name_card.h"
#include "endpoint/mail/name_proof.h"

enum name_action {
	NAME_FIND,
	NAME_CLAIM,
	NAME_GIVE,
	NAME_RELEASE,
	NAME_RENEW, // claims only a missing name, and replaces only an old record or another card
};

enum name_outcome {
	NAME_OPEN, // the relay has not answered all requests
	NAME_DONE,
	NAME_MISSING,
	NAME_TAKEN,
	NAME_HELD, // for its last owner
	NAME_BAD_CARD,
	NAME_OTHER_APP,
	NAME_NOT_OFFERED,
	NAME_BUSY,
	NAME_FORGED,
};

struct name_job {
	// The caller sets these, and zeroes the rest.
	enum name_action action;
	struct name_address address;
	struct name_card own;        // unused by NAME_FIND and NAME_RELEASE
	uint8_t heir[MAIL_KEY_SIZE]; // the identity key that NAME_GIVE offers the name to
	bool wants_proof; // a new record is read once more, because the answer to a PUT covers our
			  // credit
	// The user's name stays offered to the key `guard`. The holder of that key can then take
	// the name back after the identity's keys were replaced.
	bool has_guard;
	uint8_t guard[MAIL_KEY_SIZE];
	bool reclaims;  // takes the name back, if the ring has the guard's seed
	bool was_given; // this device has made the offer that a renewal keeps
	// A visit sets these. The caller may bring them from an earlier one, which saves a lookup.
	bool has_output;
	struct voprf_output output;
	struct name_proof proof; // as of the last lookup
	uint8_t relay_key[MAIL_KEY_SIZE];

	enum name_outcome outcome;
	struct names_answer answer;    // the last one
	struct endpoint_contact found; // by NAME_FIND
	bool unsure;                   // a new record has left, and no answer has come

	// ---- private ----
	enum { NAME_AT_KEY, NAME_AT_ASK, NAME_AT_FIND, NAME_AT_PUT } step;
	uint8_t input[32 + NAME_MOST];
	struct voprf_pending pending;
	struct names_find find;
	struct names_put put;
	unsigned puzzle, puts, cut_answers;
	bool is_moving; // the last new record only brings the name to our current keys, unguarded
};

// Makes the visit that mail_visit has just begun do only this job. Borrows the job. After a broken
// connection, the next visit can continue it.
void mail_visit_name(struct mail *mail, struct name_job *job);
// Returns true if the relay's record offers the name to the job's guard.
bool name_job_shows_guard(const struct name_job *job);
