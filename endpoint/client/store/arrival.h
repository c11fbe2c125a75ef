// SPDX-License-Identifier: BSD-3-Clause
// Passes received messages and files to the application as events. Terms:
// - card: a user's public keys and relays, as text.
// - letter: a message that a relay has stored for the user.
// - offer: a sender's request to send a file or a text, which the user accepts or declines.
// - stranger: a sender who is not a stored contact.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/mail/name_proof.h"
#include "endpoint/transfer.h"

// The sender of a received message, identified by an authenticated key.
struct arrival_from {
	// The sender's public key for routing: relays reach the sender under it.
	// Beware: this key is unauthenticated when `live` is false and identity_key is set.
	const uint8_t *delivery_key;
	// The key that identifies the sender, or NULL if the sender has not proven its identity.
	// NULL also means that the message had no post-quantum encryption.
	const uint8_t *identity_key;
	const uint8_t *id; // the message's id, or NULL if it has none
	// If the user was asked to accept this message: the id of the event that asked (BR_OFFER).
	// Otherwise 0.
	br_id offer;
	// The card that came with the message, or NULL. It is not yet verified to be the sender's
	// own.
	const char *card;
	// The sender's proof that it owns a public @name, or NULL. It is not verified yet.
	const struct name_proof *proof;
	const char *media_type; // a file's media type; NULL or empty if it has none
	// The message came while both ends were online, and not as a letter.
	bool live;
	// The message is a letter. Its message id is then kept only in memory to detect duplicates,
	// because the code that fetches letters already saves it on disk.
	bool letter;
	uint32_t written; // when a letter was written, in seconds since 1970; 0: now
};

enum { ARRIVAL_NAME_SIZE = CONTACTS_NAME_MAX + 1 };
// Returns the sender's display name: the contact name for its authenticated key, or else "unknown"
// and the first characters of that key.
const char *arrival_name(
	struct operation *op, const struct arrival_from *from, char text[ARRIVAL_NAME_SIZE]);
// Returns the sender's display name as arrival_name does, but searches `book`, a snapshot of the
// contacts. `book` may be NULL.
const char *arrival_name_in(
	const struct contacts *book, const struct arrival_from *from, char text[ARRIVAL_NAME_SIZE]);
// Returns a new JSON object with the common fields of a received message's event. These are
// "event", which is set to `event`, and the sender's name and keys.
json_t *arrival_fields(struct operation *op, const char *event, const struct arrival_from *from);
// Returns true if the application has already received this message. The caller then sends a
// receipt, and drops the message.
bool arrival_is_repeat(struct operation *op, const struct arrival_from *from);
// Passes the event of a message or a receipt to the application. If the setting "inbox" is on,
// stores the event in the inbox instead (inbox.c). Returns true if the application or the inbox has
// accepted it.
bool arrival_deliver(struct operation *op, struct br_event event);
// Emits BR_TEXT. `text` has `size` bytes, and space for a terminating zero. Returns false if the
// application has not accepted the text.
bool arrival_text(struct operation *op, const struct arrival_from *from, char *text, size_t size);
// Emits BR_BYTES. Returns false if the application has not accepted the bytes.
bool arrival_bytes(
	struct operation *op, const struct arrival_from *from, const uint8_t *data, size_t size);
// Emits BR_CARD when a stranger has sent their own card. Ignores a card that comes from a contact,
// is not the sender's own, or was made for a different application. Returns false if the
// application has not accepted the event.
bool arrival_card(
	struct operation *op, const struct arrival_from *from, const uint8_t *data, size_t size);
// Emits BR_FILE for a received file that is now stored at `path`.
void arrival_file(struct operation *op, const struct arrival_from *from, const char *path,
	uint64_t size, const uint8_t hash[32]);
// Emits a notice that an incoming file was declined for the reason `why`.
void arrival_declined(struct operation *op, const struct arrival_from *from, const char *name,
	uint64_t size, struct reason why);

// Emits BR_OFFER, which asks the application to accept or decline `offer`. Returns the event's id.
br_id arrival_offer(
	struct operation *op, const struct arrival_from *from, const struct endpoint_offer *offer);
