// SPDX-License-Identifier: BSD-3-Clause
// What mailing.c, which runs a round, shares with mailing_dialog.c, which runs one dialog with a
// relay.
#pragma once

#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/mailbox/mail_handlers.h"
#include "endpoint/client/mailbox/mail_inbox.h"
#include "endpoint/client/mailbox/mail_pace.h"
#include "endpoint/client/mailbox/mail_patience.h"
#include "endpoint/client/mailbox/mail_plan.h"
#include "endpoint/client/mailbox/mail_words.h"
#include "endpoint/client/mailbox/mail_yield.h"
#include "endpoint/client/mailbox/mailing.h"
#include "endpoint/client/base/connections.h"
#include "endpoint/mail/mail_name.h"

// The account's state in a round.
struct updates {
	uint8_t record[ACCOUNT_RECORD_MAX + sizeof(struct name_proof)];
	size_t record_size;
	uint8_t untold;
	bool has_told; // this mailing has put updates for the contacts into the outbox
	bool may_wait; // for contacts, after a new card or an import
	bool has_warned;
	bool guards_names; // another device or a recovery code exists, or has existed
	uint8_t own_key[ENDPOINT_KEY_SIZE]; // the identity key for which the round was planned
	bool needs_keys, is_displaced, has_replaced; // in this round
	bool may_replace; // new keys are due, and this round has reached our mailbox
	bool is_last_dialog;
	bool is_needed;        // a contact or a device knows only the dialog's former mailbox
	bool wakes_former;     // the dialog's former mailbox has a push subscription
	unsigned formers_left; // in this round
	bool is_at_former, former_failed, had_failed; // in this dialog, and in the one before
	unsigned shown;                               // messages before that dialog
};

struct mailing {
	struct operation *op;
	void (*done)(void *context, const struct mailing_result *result);
	void *context;
	struct mail_credit credits[PLAN_RELAYS]; // for forwarding; kept, because each costs a token
	struct mail *mail;                       // has secrets, so only while a relay answers
	uint32_t devices;                        // a digest of the identity that it was made from
	struct mail_file file;
	struct mail_inbox inbox;
	struct updates updates;
	struct id_set stalled; // contacts whose queued texts were reported
	struct id_set exposed; // contacts whose relays were reported to see us
	struct timer timer, deadline;

	// ---- of the round ----
	bool busy;
	uint8_t wait_s;      // of mailing_wait, until a relay answers
	bool leaving;        // something for a contact; else our own letters
	size_t next_contact; // in the book: those before it have had their receipts
	uint8_t pending[CONTACTS_MAX / 8 + 1]; // a bit for each contact for whom something may wait
	struct id_set unreached;               // hashes of contacts' relays and settings
	uint8_t destination[MAIL_KEY_SIZE];    // that hash of the dialog's contact
	uint64_t refetch_ms;                   // when our own relays come between the contacts
	bool has_told_devices;
	bool announces, peeks;
	const uint8_t *senior; // of mailing_announce
	struct mail_plan plan;
	uint64_t until_ms;      // for reaching a relay of the contact; 0: no limit
	struct reason unpassed; // why our relays have not forwarded
	bool at_own;            // the dialog talks to a relay of ours
	struct endpoint_contact_address entrance; // of the dialog's relay, if has_entrance
	bool has_entrance, tries_entrance;        // the second: for this connection
	struct mail_forward *forward;             // of the dialog; NULL: it is not forwarded
	struct kept_https *connection;            // of the dialog
	struct mail_yield yield;
	struct mail_waking waking;
	struct mail_patience patience;
	struct mailing_result result;

	// ---- files ----
	struct mail_pace pace;
	bool moves_piece;     // the request on its way has a part of a file
	bool downloads;       // the round is mailing_download
	bool is_held;         // a stream waits for mailing_continue
	unsigned next_source; // counts our relays, and then the former ones

	// ---- names ----
	struct name_job *name_job; // the dialogs are for this job; NULL: for letters
	struct name_job renewal;
	uint32_t renewal_until; // when that name ends

	// ---- what is left for a contact ----
	uint8_t kind;     // of `text`
	const char *text; // or
	const char *name;
	uint64_t size;
	uint8_t identity[MAIL_KEY_SIZE]; // of the file
	bool sealed;                     // at the relay, or on its way there

	const struct mail_handlers *handlers; // those of the client
};

static inline const struct plan_dialog *mailing_dialog(const struct mailing *g)
{
	return &g->plan.dialogs[g->plan.at];
}

// ---- mailing_core.c ----

// Makes g->mail, unless it exists.
bool mailing_begin_core(struct mailing *g);
// Ends g->mail and returns true if another program has changed our devices or keys since it was
// made.
bool mailing_drop_outdated_core(struct mailing *g);
// Records what the dialog's relay has done with the outgoing message. A refused message may go to
// the next relay.
void mailing_end_post(struct mailing *g);
// Frees g->mail, if it exists.
void mailing_end_core(struct mailing *g);

// ---- mailing.c ----

// Ends the dialog, and begins the next one.
void mailing_next(struct mailing *g);
// Does the same after a failure.
void mailing_give_up(struct mailing *g, int code, enum mail_trouble trouble, struct reason why);

// ---- mailing_sources.c ----

// Plans the dialog with the next relay that may have a file for this round, if there is one.
void mailing_plan_source(struct mailing *g);

// ---- mailing_wake.c ----

// Reports g->waking at the end of a dialog, and clears it for the next.
void mailing_end_waking(struct mailing *g);

// ---- mailing_dialog.c ----

// Returns true if the dialog would only leave prekeys where this client has just done so.
bool dialog_is_needless(const struct mailing *g);
void dialog_start(struct mailing *g);
// Closes the connection, if there is one.
void dialog_close(struct mailing *g);
