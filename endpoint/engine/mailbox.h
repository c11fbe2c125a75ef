// SPDX-License-Identifier: BSD-3-Clause
// The durable inbox: keeps received messages until the application has handled them. After a crash,
// the application may get a message twice.
//
// Functions that return int return 0, or a negative errno and a message in `error`.
//
// A stranger is a sender who is not a contact. A card holds a user's public keys and relays.
#pragma once

#include "endpoint/account/record.h"

#include <jansson.h>
#include <stdint.h>

// Storage format: three kinds of JSON records, compatible with release 0.3 of the npm package.
// - "message-N": message number N, with the fields that the application gets, plus "type".
// - "inbox": the range of numbers in use, as {"first": N, "end": M}.
// - "cards": the newest cards of strangers, as [[IDENTITY-KEY, CARD], ...].
//
// The lock on "inbox" protects all three. "inbox" is always updated last, so a crash cannot leave a
// removed message in the storage.

// Appends a message to the inbox, and sets the message's field "number". If the sender is a
// stranger who has sent a card, also sets the field "card".
int mailbox_add(const struct br_storage *storage, json_t *message, char error[RECORD_ERROR_SIZE]);
// Reads a stranger's card from the field "card" of `event`, and stores it. mailbox_add attaches the
// card to later messages with the same "identity_key".
int mailbox_add_card(
	const struct br_storage *storage, const json_t *event, char error[RECORD_ERROR_SIZE]);
// Sets *out to the oldest message in the inbox, or to NULL if the inbox is empty. The message has
// the field "number" for mailbox_remove. The caller releases it with json_decref. If that message
// is damaged, the result is -EBADMSG and *out has only "number".
int mailbox_first(const struct br_storage *storage, json_t **out, char error[RECORD_ERROR_SIZE]);
// Removes the oldest message if it has this number.
int mailbox_remove(const struct br_storage *storage, int64_t number, char error[RECORD_ERROR_SIZE]);
// Returns true if the inbox is empty. Returns false if a message waits, or if the inbox cannot be
// read.
bool mailbox_is_empty(const struct br_storage *storage);
