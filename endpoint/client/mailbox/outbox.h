// SPDX-License-Identifier: BSD-3-Clause
// Describes the messages that were sent as letters, for br_outbox and BR_RECEIPT. A letter is an
// encrypted message that a relay stores until the recipient fetches it.
#pragma once

#include "endpoint/client/base/operation.h"
#include "endpoint/mail/mail_state.h"

// Returns a new JSON object that describes a sent message: its recipient, id, size, state and more.
// The recipient's name is looked up in the contact list `book`.
json_t *outbox_fields(const struct contacts *book, const struct mail_sent *sent);
// Returns a sent message's state as text, for the event field "state".
const char *outbox_state(const struct mail_sent *sent);

typedef bool outbox_fn(void *context, const struct contacts *book, const struct mail_sent *sent);
// Calls `each` for each message that was sent as a letter, until `each` returns false. These are
// the messages that br_outbox lists.
int outbox_list(struct br *br, outbox_fn *each, void *context);

// Returns true if the application hears nothing of sent letters of this kind.
static inline bool outbox_hides(const struct operation *op, uint8_t kind)
{
	return op->settings.introduce && kind == 'c';
}
