// SPDX-License-Identifier: BSD-3-Clause
// The user's own account, in the file (storage record) "account". The file holds this device's
// signing key, the user's current and former keys, and the newest account record. That record is
// the signed statement of the user's keys, relays and devices. The file is separate from the file
// "identity", which is copied to each device.
//
// The user's "first" device signs account records, and the others are "further" devices. A card
// holds the user's public keys and relays. A letter is an encrypted message that a relay stores for
// an offline user. Senders encrypt it with prekeys, one-time keys that the user has published
// there. A former mailbox is an old card and a relay at which letters may still arrive.
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/identity.h"

#define OWN_ACCOUNT_RECORD "account"

enum {
	OWN_FORMERS_MAX = 10,
	// The client publishes prekeys for a former card until the card has been unused for this
	// many seconds.
	OWN_SERVED_S = 365 * 86400,
	// Seconds that a device waits after it has made itself the first device, before it replaces
	// the user's keys. In that time it can notice that another device has done the same.
	OWN_SETTLE_S = 2,
};
enum { OWN_TELLS_DEVICES = 1, OWN_TELLS_CONTACTS = 2, OWN_TELLS_CODE = 4, OWN_TELLS_IMPORT = 8 };

// A former mailbox: a relay and an old card of the user, at which letters may still arrive.
struct own_former {
	char card[ENDPOINT_CONTACT_TEXT_SIZE]; // the user's former card, with only this relay
	uint32_t used; // when the user left this relay, or last got a letter there
	// `failed` is the time since which requests to this relay fail. `retry` is the time of the
	// next attempt. Both are 0 while the relay works.
	uint32_t failed, retry;
	bool is_taken; // at this relay, another device has taken the role of the first device
};

struct own_account {
	uint8_t seed[ENDPOINT_KEY_SIZE];
	// The recovery code, the secret that decrypts backups. It is kept only until the user has
	// been given it, and is zeros afterwards.
	uint8_t code[ENDPOINT_KEY_SIZE];
	// The key that encrypts backups (export.h). If it is all zeros, the next backup gets a new
	// recovery code.
	uint8_t export_key[ENDPOINT_KEY_SIZE];
	// The user's current and former keys. The current set, keys[0], is copied to the file
	// "identity".
	struct keyring ring;

	// The next three members describe the file "identity" at the last update of the account, so
	// that a change of that file is noticed.
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	// `devices` is a hash of the device list (devices_digest). `term` is the counter of device
	// removals (struct devices).
	uint32_t devices, term;

	uint32_t keys_due; // when to replace the keys after a device's removal; 0: not due
	// The keys in `ring` are sent to the user's other devices once in each resend period. This
	// is the number of the period in which they were last sent (from news_round).
	uint32_t keys_round;
	uint32_t replaced; // when the keys were replaced; reset to 0 once the contacts are told
	// When this device last had evidence that it holds the newest keys; 0: unknown. Not used on
	// the first device.
	uint32_t current;
	// True if this device may have missed a replacement of the user's keys, and has had no
	// trustworthy update since. The user's prekeys at the relay may suggest that nothing was
	// missed, but a removed device could have signed them.
	bool was_behind;
	// This device has accepted another device as the new first device, while it may have lacked
	// the newest keys. So the new first device may be a device that the user has removed.
	bool doubts_first;
	// On a device that waits to join a user: that user's identity key. The device accepts its
	// first account record only if the record contains this key.
	uint8_t joins[ENDPOINT_KEY_SIZE];
	uint8_t untold; // OWN_TELLS_* bits: changes still to announce to devices or contacts
	struct account_record record;
	uint8_t former_count;
	struct own_former formers[OWN_FORMERS_MAX];
};

// An account update that a further device has received from the first device.
struct own_update {
	const struct account_record *record; // its signatures are already verified
	struct endpoint_contact card;        // the user's card according to `record`
	struct keyring ring;                 // the user's keys; empty if the update has none
	uint8_t served; // Bit n is set if the device must publish prekeys for ring.keys[n].
	uint32_t written, now;
};

typedef void own_change_fn(struct own_account *own, const void *context);

// Loads the user's account into *out. If the stored identity has changed, first updates the account
// to match it, as own_account_change does. `card` is the user's current card. Returns 0, or a
// negative errno and a message in `error`. The caller wipes *out.
int own_account_load(struct own_account *out, const struct identity *identity,
	const struct endpoint_contact *card, uint32_t now, char error[RECORD_ERROR_SIZE]);
// Changes the stored account under its lock. First updates the account to match the stored
// identity, then calls `change` unless it is NULL, and writes the account. Afterwards copies the
// newest keys into the stored identity. Returns 0, or a negative errno and a message in `error`.
int own_account_change(struct own_account *out, const struct br_storage *storage, uint32_t now,
	own_change_fn *change, const void *context, char error[RECORD_ERROR_SIZE]);
// Parses the stored record "account". Returns false if the data is malformed.
bool own_account_parse(struct own_account *out, const void *data, size_t size);
// Makes this device the account's first device, by adding two signatures to own->record. The
// recovery code `code` signs this device's signing key (own->seed). That key then signs `devices`,
// the list of the other devices.
void own_account_delegate(struct own_account *own, const uint8_t code[static ENDPOINT_KEY_SIZE],
	const struct device_list *devices, uint32_t now);
void own_account_wipe(struct own_account *own);

// Parses the user's keys from `data` into update->ring. Returns false unless they match the public
// keys in the account record update->record.
bool own_update_parse(struct own_update *update, const uint8_t *data, size_t size);
enum account_order own_account_compare(
	const struct own_account *own, const struct account_record *record);
// Returns true if this device may have missed the letter with the user's new keys. That is so if
// its last evidence of being up to date (own->current) is older than a letter's lifetime at a
// relay.
bool own_account_may_be_behind(const struct own_account *own, uint32_t now);
// Applies an update from the first device (`context` is a struct own_update). Does nothing if the
// update's account record is older than the stored one, or belongs to another account.
own_change_fn own_account_adopt;

// ---- own_formers.c ----

// Records that the user's card has changed from `old` to `card`. Adds or renews one former mailbox
// in own->formers for each relay of `old`. Drops the former mailboxes that `card` makes current
// again.
void own_formers_add(struct own_account *own, const struct endpoint_contact *old,
	const struct endpoint_contact *card, uint32_t now);
// Records that letters for the user's former keys `keys` may still arrive. Adds or renews one entry
// of own->formers for each of the user's current relays.
void own_formers_add_keys(struct own_account *own, const struct card_keys *keys, uint32_t now);
// Returns a bit mask of the user's key sets for which the client still publishes prekeys at its
// current relays. Bit n stands for own->ring.keys[n].
unsigned own_formers_served(const struct own_account *own, uint32_t now);
void own_formers_drop(struct own_account *own, unsigned at);
// Drops the former mailboxes at relays that a card does not list. `context` is that card, a struct
// endpoint_contact.
own_change_fn own_formers_forget_relays;
