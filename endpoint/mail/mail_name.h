// SPDX-License-Identifier: BSD-3-Clause
// Looks up or changes a public user name, such as @alice, at a relay (docs/users/names.md). The
// relay stores a signed record for each name, with the owner's contact card (public keys and
// relays). The module does no I/O. Its requests fetch or write these things, in this order:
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
	// Claims the name if the relay has no record for it. If we own the name, rewrites its
	// record only if that is old or has an outdated card.
	NAME_RENEW,
};

enum name_outcome {
	NAME_OPEN, // no outcome yet: the relay has not answered all requests
	NAME_DONE,
	NAME_MISSING,
	NAME_TAKEN,
	NAME_HELD, // the name is not in use, but is reserved for its last owner
	NAME_BAD_CARD,
	NAME_OTHER_APP,
	NAME_NOT_OFFERED,
	NAME_BUSY,
	NAME_FORGED,
};

struct name_job {
	// The caller sets the members from here to `was_given`, and zeroes the rest.
	enum name_action action;
	struct name_address address;
	// Our card for the name's record; NAME_FIND and NAME_RELEASE ignore it.
	struct name_card own;
	uint8_t heir[MAIL_KEY_SIZE]; // the identity key that NAME_GIVE offers the name to
	// Fetch the record again after writing it, to get a signed answer that proves our ownership
	// to other users. The answer to the PUT is not suitable, because its signature also covers
	// our upload credit, which others must not see.
	bool wants_proof;
	// True if the name's record lists `guard` as a recovery key. With that key, the user can
	// take the name back from a stolen device.
	bool has_guard;
	uint8_t guard[MAIL_KEY_SIZE];
	// Take the name back with the recovery key `guard`, if the user's keyring has its secret
	// seed.
	bool reclaims;
	// This device has offered the name to another user with NAME_GIVE. NAME_RENEW then leaves
	// that offer in the record.
	bool was_given;
	// The job fills the next four members. The caller may instead copy them from an earlier job
	// for the same name, which saves a lookup.
	bool has_output;
	struct voprf_output output;
	struct name_proof proof; // the proof of ownership, from the last lookup
	uint8_t relay_key[MAIL_KEY_SIZE];

	enum name_outcome outcome;
	struct names_answer answer;    // the relay's last answer
	struct endpoint_contact found; // the name's owner, as found by NAME_FIND
	bool unsure; // a new record was sent without an answer, so the relay may have stored it

	// ---- private ----
	enum { NAME_AT_KEY, NAME_AT_ASK, NAME_AT_FIND, NAME_AT_PUT } step;
	uint8_t input[32 + NAME_MOST];
	struct voprf_pending pending;
	struct names_find find;
	struct names_put put;
	unsigned puzzle, puts, cut_answers;
	// The record that we sent last is one step in moving the name from our former keys to our
	// current keys. It does not yet offer the name to the recovery key `guard`.
	bool is_moving;
};

// Makes the series of requests that mail_visit has just begun do only this job. The job is not
// copied, and must stay valid. After a broken connection, the job can continue after the next
// mail_visit.
void mail_visit_name(struct mail *mail, struct name_job *job);
// Returns true if the name's record at the relay offers the name to the recovery key job->guard.
bool name_job_shows_guard(const struct name_job *job);
