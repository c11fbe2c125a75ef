// SPDX-License-Identifier: BSD-3-Clause
// The table through which the mailbox calls the code for accounts and names. That code sends its
// own letters through the mailbox, so direct calls would form a circle.
//
// Each client has the table from its start, and no member is NULL. The functions are documented
// where they are declared. identity_handlers.c lists them.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/mail/mail.h"

struct mailing;

struct mail_handlers {
	// ---- letters that arrive; `context` is a struct mail_inbox ----
	bool (*receive)(void *context, const struct mail_person *from,
		const struct letter_content *content, struct mail_successor *sender);
	const struct card_keys *(*own_keys)(void *context, const struct keyring *ring,
		const uint8_t *identity_key, bool has_record);
	void (*note_receipt)(
		struct operation *op, const struct contacts *book, const uint8_t *identity_key);
	void (*note_restore)(struct operation *op);
	void (*note_standing)(struct operation *op, enum mail_standing standing);

	// ---- the account's steps in a round ----
	bool (*load_account)(
		struct mailing *g, const struct identity *identity, struct own_account *own);
	void (*set_record)(struct mailing *g);
	void (*tell_move)(struct mailing *g, struct own_account *own, uint8_t whom);
	void (*tell_keys)(struct mailing *g, struct own_account *own);
	bool (*keys_are_due)(const struct mailing *g, const struct own_account *own);
	bool (*replace_keys)(struct mailing *g);
	void (*plan_devices)(struct mailing *g);
	bool (*plan_former)(struct mailing *g);

	// ---- the steps for names ----
	bool (*plan_name)(struct mailing *g);
	void (*report_name_exposure)(struct mailing *g);
	void (*guard_name)(struct mailing *g, struct own_account *own);
	void (*renew_next_name)(struct mailing *g);
};
