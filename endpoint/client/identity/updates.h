// SPDX-License-Identifier: BSD-3-Clause
// The account's part in rounds of letters (docs/users/accounts.md).
//
//     a fetch: former mailboxes -> own relays -> new keys -> the user's other devices -> contacts
#pragma once

#include "endpoint/account/own_account.h"
#include "endpoint/client/base/operation.h"
#include "endpoint/mail/mail_name.h"

// A letter of kind 's' or 'n' begins with the device's key and its signature of the rest.
#define UPDATES_SHARE_CONTEXT "Blindrelay 2026-12 own devices"
#define UPDATES_NAMES_CONTEXT "Blindrelay 2026-12 own names"
enum { UPDATES_SHARE_HEAD = ENDPOINT_KEY_SIZE + ACCOUNT_SIGNATURE_SIZE };
enum {
	UPDATES_SEAL_SIZE = ENDPOINT_KEY_SIZE + LETTER_TAG_SIZE
}; // what kind 'k' adds to its content

struct contacts;
struct contacts_entry;
struct mailing;
struct rooms;

// ---- updates_send.c ----

// Reads the account into *own and g->updates. identity NULL: reads that, too. Returns false after a
// failure. Otherwise the caller wipes *own.
[[nodiscard]] bool updates_load(
	struct mailing *g, const struct identity *identity, struct own_account *own);
// Gives the core the record for this dialog. A person who has never answered gets a name's proof,
// too.
void updates_set_record(struct mailing *g);
// Puts a move into the outbox, unless that is done. whom: OWN_TELLS_*.
void updates_tell_move(struct mailing *g, struct own_account *own, uint8_t whom);
struct letter_content updates_move(void);
// Returns false for a hidden contact, until a letter of its own shows that it has our card.
bool updates_may_know_card(
	const struct mailing *g, const struct contacts *book, const struct contacts_entry *entry);
// Add an update for each other device, or for a contact, to the open state. since: as for
// mail_add_update. Return false without memory.
bool updates_add_for_devices(struct mailing *g, const struct own_account *own,
	const struct letter_content *content, uint32_t since);
bool updates_add_for_contact(struct mailing *g, const struct contacts_entry *entry,
	const struct letter_content *content, uint32_t since);
// Pages the outbox out if it is nearly full. After a failure, returns false with the state closed.
bool updates_make_room(struct mailing *g);
// Puts the contacts' due changes into the outbox for the other devices, and all changes from
// `since` on unless that is 0. Returns false after a failure.
bool updates_share_contacts(struct mailing *g, const struct own_account *own, uint32_t since);
// Puts the blocks and privacy settings into the open state, for the devices that lack the new card.
// Returns false after a failure.
bool updates_share_limits(struct mailing *g, const struct own_account *own);
// Makes the next round write to the contacts, whose receipts bring what a backup has missed.
void updates_note_restore(struct operation *op);
// Puts all updates into the outbox, and plans a dialog if something waits for the user's other
// devices.
void updates_plan_devices(struct mailing *g);

// Returns a number that changes with the record, and before a letter expires.
uint32_t updates_round(const struct own_account *own);

// ---- updates_repeat.c ----

// Tells the present state to each contact and device whose update has lapsed without a receipt.
void updates_repeat_lapsed(struct mailing *g);

// ---- updates_keys.c ----

bool updates_keys_are_due(const struct mailing *g, const struct own_account *own);
// Replaces the keys if that is due, and this round has reached our mailbox. Returns true if it has.
bool updates_replace_keys(struct mailing *g);
// Puts the blocks and the keys for the further devices into the outbox, once in each updates_round.
void updates_tell_keys(struct mailing *g, struct own_account *own);
// Adds a letter of kind 'k' to the open state, for each further device and each card that it may be
// using. skips_current: not for a device that has confirmed the card. Returns false without memory.
bool updates_add_sealed(struct mailing *g, const struct own_account *own, const uint8_t *plain,
	size_t size, bool skips_current);
// Opens such a letter. Returns its content's size, or 0 for any other letter.
size_t updates_unseal(const struct own_account *own, const struct letter_content *content,
	uint8_t plain[static SERVICES_LETTER_MAX]);
// Makes the messages due that contacts may have refused for their replaced keys.
bool updates_repeat_messages(struct mailing *g, const struct own_account *own);
// Notes whether this further device can have missed new keys.
void updates_note_standing(struct operation *op, enum mail_standing standing);
// Serves as `own_keys` of struct mail_calls, for a struct mail_inbox.
const struct card_keys *updates_own_keys(
	void *context, const struct keyring *ring, const uint8_t *identity_key, bool has_record);

// ---- updates_formers.c ----

// Notes the outcome of the dialog with a former mailbox, and plans the next one. Returns false if
// none is left.
bool updates_plan_former(struct mailing *g);

// ---- updates_receive.c ----

// Serves as `update` of struct mail_calls, for a struct mail_inbox. Sets its card.
bool updates_receive(void *context, const struct mail_person *from,
	const struct letter_content *content, struct mail_successor *sender);
// Follows the records that a new contact has shown as a stranger.
void updates_recall_stranger(struct operation *op, const uint8_t *identity_key);

// ---- updates_rooms.c ----

// Returns true if the user has signed a change that absent members still need.
bool rooms_are_urgent(const struct rooms *rooms);
// Puts such changes into the outbox for the members, and all changes for the user's other devices.
void updates_tell_rooms(struct mailing *g, const struct own_account *own);
// Adds the records of the own rooms that admit this contact to the open state. contact NULL: all
// records, for the user's other devices. Returns false without memory.
bool updates_repeat_rooms(struct mailing *g, const struct own_account *own,
	const struct rooms *rooms, const struct contacts_entry *contact, uint32_t since);
// Merges a letter of kind 'g'. Only a device of the user can add a room in this way. A room's
// owner, if it is a contact, can replace that room.
bool updates_hear_room(
	struct operation *op, const uint8_t *sender, const struct letter_content *content);
// Makes the records of an owner's rooms due, because the owner may have restored a backup. A
// contact's records go to that contact, and the user's own to the members.
void updates_return_rooms(struct operation *op, const uint8_t *owner);
