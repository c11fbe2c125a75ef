// SPDX-License-Identifier: BSD-3-Clause
// Names in the client. A job of endpoint/mail/mail_name.h goes to the name's relay as a letter
// goes to a contact's, so forwarding and the privacy settings apply.
#pragma once

#include "endpoint/account/name_book.h"
#include "endpoint/client/mailbox/mail_round.h"
#include "endpoint/mail/mail_name.h"

// A stage of an operation.
struct naming {
	struct mail_round round; // first: the stage is cast
	struct name_job job;
	char given[NAME_ADDRESS_SIZE];       // the address before its relay was filled in
	char label[CONTACTS_NAME_MAX + 1];   // for a new contact
	char contact[CONTACTS_NAME_MAX + 1]; // that the name leads to; "": not known yet
};

// ---- naming.c ----

// Parses the name for naming->job.action. For NAME_FIND, sets naming->contact if the name is bound.
int naming_prepare(struct operation *op, struct naming *naming, const char *name);
// Runs the stage. It emits BR_NAME, or a notice of the failure.
void naming_begin(struct operation *op, struct naming *naming);
// Adds the dialogs for g->name_job. Returns false if the privacy settings allow none.
bool naming_plan(struct mailing *g);
// Tells the user that the dialog goes straight to the name's relay.
void naming_report_exposure(struct mailing *g);
// Emits BR_NAME.
void naming_emit(
	struct operation *op, const struct name_job *job, const char *result, const char *contact);

// ---- names_found.c ----

// Returns true if a word begins with @ and is no contact's name. word may be NULL.
bool names_is_meant(const struct operation *op, const char *word);
// Sets naming->contact and job.found if the name has led to a contact before.
int names_recall(struct operation *op, struct naming *naming);
// Stores the found card as a contact, unless its identity is one, and binds the name to it.
int names_bind(struct operation *op, struct naming *naming);

// ---- names_own.c ----

// Packs the card that the user's names lead to. Returns false if it does not fit.
bool names_own_card(struct operation *op, struct name_card *out);
// Notes after a job whether the name is the user's.
int names_note(struct operation *op, const struct name_job *job);
// Finds the proof of the alphabetically first name, at the recipient's first relay if possible.
bool names_own_proof(
	const struct operation *op, const struct endpoint_contact *to, struct name_proof *out);
// Gives g->name_job the record's first key as its guard, and adds g->senior to the ring in memory.
void names_guard(struct mailing *g, struct own_account *own);
// Makes the next renewals take back the names that another device has given away.
void names_plan_reclaims(struct operation *op);
// Ends the last renewal of a round, and adds the dialogs for the next one that is due.
void names_renew_next(struct mailing *g);
// Returns the key of a name in a table of the book, under any address of its relay, or NULL.
const char *names_find(const struct operation *op, json_t *table, const struct name_address *name);
// Removes all such keys. Returns false if there is none.
bool names_forget(const struct operation *op, json_t *table, const struct name_address *name);

// ---- names_share.c ----

// Notes the time of a claim or a release for the user's other devices.
void names_note_change(const struct operation *op, struct name_book *book,
	const struct name_address *name, bool ends);
// Passes the user's names and releases to `send` in batches, if they or the round have changed.
void names_share(struct operation *op, uint32_t round,
	bool (*send)(void *context, const uint8_t *items, size_t size), void *context);
// Takes a batch of another device.
int names_merge(struct operation *op, const uint8_t *items, size_t size);
