// SPDX-License-Identifier: BSD-3-Clause
// Looks up or changes a public user name, such as @alice, at a relay (docs/users/names.md). The
// relay stores a signed record for each name, with the owner's contact card (public keys and
// relays). The module does no I/O. One operation on a name is a job, which has these steps:
//
// 1. Fetch the relay's public keys.
// 2. Compute the name's id with the relay's help (VOPRF).
// 3. Fetch the record with that id.
// 4. To change the name, upload new records until the relay holds the wanted one.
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
	// Renews our name. Uploads nothing if the relay already has a record with our current keys
	// and relays that is less than 30 days old. If the relay has no record for the name, claims
	// the name again.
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
	// The caller zeroes the struct, and sets this member and all others down to `was_given`.
	enum name_action action;
	struct name_address address;
	// Our card for the name's record; NAME_FIND and NAME_RELEASE ignore it.
	struct name_card own;
	uint8_t heir[MAIL_KEY_SIZE]; // the identity key that NAME_GIVE offers the name to
	// Set it to get `proof`, the relay's signed statement that we own the name. This costs one
	// more lookup after the upload. The answer to the upload itself cannot serve as proof:
	// verifying it takes one of our secrets.
	bool wants_proof;
	// True if `guard` holds a public recovery key to put into the name's record. With the
	// private key, the user can take the name back after a device is stolen.
	bool has_guard;
	uint8_t guard[MAIL_KEY_SIZE];
	// Set it to take a stolen name back with the recovery key. `guard` is the public half of
	// that key. The private half must be among the keys given to mail_set_keyring.
	bool reclaims;
	// True if this device has earlier offered the name to another user (NAME_GIVE). Only the
	// caller reads it, to tell a gift from a theft when the name has a new owner.
	bool was_given;
	// True if `output` already holds the VOPRF result, so that the job can skip step 2. To
	// reuse the result of an earlier job for the same name, copy this member and the next
	// three.
	bool has_output;
	struct voprf_output output;
	// The relay's signed statement of who owns the name. Each fetch of the record updates it.
	struct name_proof proof;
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
	// True if another upload must follow the current one. A job needs several uploads to move
	// the name to our new keys, or to claim a name with a recovery key.
	bool is_moving;
};

// Makes `mail` run this job in place of its usual work with messages. Call it right after
// mail_begin_dialog. The job is not copied, and must stay valid. After a broken connection, call
// both functions again to continue the job.
void mail_set_name_job(struct mail *mail, struct name_job *job);
// Returns true if the record that the relay has returned names job->guard as the name's recovery
// key.
bool name_job_shows_guard(const struct name_job *job);
