// SPDX-License-Identifier: BSD-3-Clause
// The account's part in rounds of letters (docs/accounts.md).
//
//     a fetch: former relays -> own relays -> the user's other devices -> contacts
#pragma once

#include "endpoint/account/own_account.h"
#include "endpoint/client/operation.h"
#include "endpoint/mail/mail.h"

// A letter of kind 's' begins with the device's key and its signature of the rest.
#define NEWS_SHARE_CONTEXT "Blindrelay 2026-12 own devices"
enum { NEWS_SHARE_HEAD = ENDPOINT_KEY_SIZE + ACCOUNT_SIGNATURE_SIZE };

struct mailing;

struct news {
	uint8_t record[ACCOUNT_RECORD_MAX];
	size_t record_size;
	bool has_moved, has_untold, has_warned;
	unsigned formers_left;                        // in this round
	bool is_at_former, former_failed, had_failed; // in this visit, and in the one before
	unsigned shown;                               // messages before that visit
};

// ---- news_send.c ----

// Reads the account into *own and g->news. identity NULL: reads that, too. Returns false after a
// failure. Otherwise the caller wipes *own.
bool news_load(struct mailing *g, const struct identity *identity, struct own_account *own);
// Puts a move into the outbox, unless that is done. whom: OWN_TELLS_*.
void news_tell_move(struct mailing *g, struct own_account *own, uint8_t whom);
// Puts all news into the outbox, and plans a visit if something waits for the user's other devices.
void news_plan_devices(struct mailing *g);

// ---- news_formers.c ----

// Notes the outcome of a former relay's visit, and plans the next one. Returns false if none is
// left.
bool news_plan_former(struct mailing *g);

// ---- news_receive.c ----

// Acts on a letter's record and on its news. Writes a stranger's card, or else an empty text.
// Returns true if the news deserves a receipt.
bool news_receive(struct operation *op, const struct mail_person *from,
	const struct letter_content *content, char card[static ENDPOINT_CONTACT_TEXT_SIZE]);
