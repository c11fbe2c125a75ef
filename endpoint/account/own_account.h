// SPDX-License-Identifier: BSD-3-Clause
// Stores the state of the user's own account in the file "account". The file holds this device's
// signing key, the user's current and former keys, and the newest account record. Each device has
// its own file "account", whereas the file "identity" is copied to all of the user's devices.
//
//     account record   the signed list of the user's public keys, relays and devices
//     first device     the one device that signs account records; the others are "further"
//     card             the user's public keys and relays, as given to contacts
//     letter           an encrypted message that a relay stores for an offline user
//     prekeys          one-time public keys at the user's relay, with which senders encrypt letters
//     former mailbox   an old card of the user and one relay, at which letters may still arrive
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/identity.h"

#define OWN_ACCOUNT_RECORD "account"

enum {
	OWN_FORMERS_MAX = 10,
	// Contacts may still send letters to an old card of the user. The client keeps uploading
	// prekeys for that card until this many seconds after its last use.
	OWN_SERVED_S = 365 * 86400,
	// Seconds between taking over the role of first device and replacing the user's keys. The
	// delay lets this device notice if another device takes over at the same time.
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
	// True if this relay's answers show that another device acts as the first device for
	// `card`.
	bool is_taken;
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

	// The user's card as of the last update. `card`, `devices` and `term` are compared with the
	// file "identity" to detect changes to it.
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	// `devices` is a hash of the list of the user's devices. `term` is a counter that rises
	// each time the user removes a device.
	uint32_t devices, term;

	uint32_t keys_due; // when to replace the keys after a device's removal; 0: not due
	// The client resends `ring` to the user's other devices every 25 days. This number
	// identifies the 25-day period of the last sending; see news_round().
	uint32_t keys_round;
	uint32_t replaced; // when the keys were replaced; reset to 0 once the contacts are told
	// When this device last had evidence that it holds the newest keys; 0: unknown. Not used on
	// the first device.
	uint32_t current;
	// True if this device was offline so long that it may have missed new keys of the user.
	// Only an update with keys from the first device clears the flag. Matching prekeys at the
	// relay do not clear it, because a removed device could have uploaded them.
	bool was_behind;
	// True if the current first device may be one that the user has removed. It is set if
	// another device takes over that role while this device's keys may be out of date.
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
	// Bit n is set if contacts may still send letters to the key set ring.keys[n]. The device
	// must then keep uploading prekeys for that set.
	uint8_t served;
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
// Makes this device the first device, on the authority of the user's recovery code `code`. Uses the
// code as a private key to certify this device's signing key in own->record. Then signs `devices`,
// the list of the other devices, with this device's key.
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

// Remembers the user's previous card `old`, so that the client still fetches letters that are sent
// to it. Adds or refreshes one entry of own->formers for each relay of `old`. `card` is the new
// card. Entries with the key and a relay of `card` are removed, because they are no longer old.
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
