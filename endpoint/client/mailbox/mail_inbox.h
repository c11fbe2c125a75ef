// SPDX-License-Identifier: BSD-3-Clause
// What letters bring: shows texts, and keeps files in the folder of --dir. A part of a file stays
// there until the rest comes, in this run or another one.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/grant.h"
#include "endpoint/mail/mail.h"
#include "endpoint/client/base/id_set.h"
#include "lib/file/inbox.h"
#include "endpoint/client/base/operation.h"

// Zeros and the op: empty.
struct mail_inbox {
	struct operation *op;
	uint8_t own_key[MAIL_KEY_SIZE]; // the identity key of the dialog's mailbox
	struct inbox file;              // the one that comes
	bool open;
	struct grant grant; // takes the place of that file on a device that joins
	uint8_t grant_id[MAIL_ID_SIZE];
	uint64_t grant_have;
	struct id_set told;     // files that were named as waiting; the owner clears it
	unsigned shown;         // texts and files since the beginning
	bool failed;            // something could not be kept or shown, is damaged, or is lost
	bool warned;            // of another device
	bool is_behind;         // the state may be a backup
	bool is_removed;        // this round has found that the first device has removed this one
	struct sent_file *sent; // the file that is left for a contact
	char card[ENDPOINT_CONTACT_TEXT_SIZE]; // in the last letter, if a stranger has written it
	const struct name_proof *proof;        // in the letter that is being read, or NULL
	const struct contacts *contacts;       // as of the last letter; NULL: none yet

	bool defers, has_deferred; // files, to mailing_download
	bool is_quiet;             // another round has reported the files that the settings refuse
	const uint8_t *wanted;     // the id of br_fetch's file; else NULL
	bool streams;
	uint64_t have, open_size; // bytes of the file that comes
};

// What of struct mail_calls an inbox can do.
struct mail_calls mail_inbox_calls(struct mail_inbox *inbox);
// Returns false if the round is for another file, or has finished its only one.
bool mail_inbox_wants(const struct mail_inbox *inbox, const struct mail_incoming *file);
// Returns the fields of BR_FILE_OFFER, or NULL if the application may not fetch this file.
json_t *mail_inbox_offer(struct mail_inbox *inbox, const struct mail_incoming *file);
// Emits BR_PROGRESS for the file that comes.
void mail_inbox_progress(const struct mail_inbox *inbox);
// Ends a dialog. The part of an incoming file stays.
void mail_inbox_end(struct mail_inbox *inbox);
