// SPDX-License-Identifier: BSD-3-Clause
// The stored record "account". It holds this device's signing key, the account's newest signed
// record, and the user's current and former keys. It also lists the former mailboxes: the old cards
// and relays at which letters may still arrive. It is separate from the record "identity", which is
// copied to each device.
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/identity.h"

#define OWN_ACCOUNT_RECORD "account"

enum {
	OWN_FORMERS_MAX = 10,
	// The client publishes prekeys for a former card until the card has been unused for this
	// many seconds.
	OWN_SERVED_S = 365 * 86400,
	// Seconds that a device waits before it replaces the keys, after it has taken over as the
	// first device. A rival takeover by another device can show in that time.
	OWN_SETTLE_S = 2,
};
enum { OWN_TELLS_DEVICES = 1, OWN_TELLS_CONTACTS = 2, OWN_TELLS_CODE = 4, OWN_TELLS_IMPORT = 8 };

// A former mailbox: a relay and an old card of the user, at which letters may still arrive.
struct own_former {
	char card[ENDPOINT_CONTACT_TEXT_SIZE]; // the user's former card, with only this relay
	uint32_t used; // when the user left this relay, or last got a message there
	// When requests to this relay began to fail, and when to try again. Both are 0 while the
	// relay works.
	uint32_t failed, retry;
	bool is_taken; // another device acts as the first device at this relay
};

struct own_account {
	uint8_t seed[ENDPOINT_KEY_SIZE];
	uint8_t code[ENDPOINT_KEY_SIZE]; // the recovery code, until the user has it; else zeros
	// Encrypts exports (export.h). If it is all zeros, the next export gets a new recovery
	// code.
	uint8_t export_key[ENDPOINT_KEY_SIZE];
	struct keyring ring; // the user's keys; keys[0] is copied to the record "identity"

	// The identity's card, devices and term when the account was last updated.
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	uint32_t devices, term; // from devices_digest and from struct devices

	uint32_t keys_due; // when to replace the keys after a device's removal; 0: not due
	// The period of repetition (news_round) in which the keyring was last sent to the user's
	// other devices.
	uint32_t keys_round;
	uint32_t replaced; // when the keys were replaced; 0 once the contacts are told
	// When this device last had evidence that it holds the newest keys; 0: unknown. Not used on
	// the first device.
	uint32_t current;
	// This device may have missed a replacement of the keys. Only published prekeys suggest
	// that it has not, and a removed device could have signed those prekeys.
	bool was_behind;
	// This device has accepted another device as the new first device, while it may have lacked
	// the newest keys. So the new first device may be a device that the user has removed.
	bool doubts_first;
	// On a joining device: the identity key that the first account record must contain to be
	// accepted.
	uint8_t joins[ENDPOINT_KEY_SIZE];
	uint8_t untold; // OWN_TELLS_* bits: announcements that are still to be sent
	struct account_record record;
	uint8_t former_count;
	struct own_former formers[OWN_FORMERS_MAX];
};

// An account update that a further device has received from the first device.
struct own_update {
	const struct account_record *record; // its signatures are already verified
	struct endpoint_contact card;        // the user's card according to `record`
	struct keyring ring;                 // empty: the letter has no keys
	uint8_t served; // which keys of `ring` get prekeys, as from own_formers_served
	uint32_t written, now;
};

typedef void own_change_fn(struct own_account *own, const void *context);

// Loads the user's account into *out. If the identity has changed, updates the account as
// own_account_change does. card: the identity's card. Returns 0, or a negative errno and a message
// in `error`. The caller wipes *out.
int own_account_load(struct own_account *out, const struct identity *identity,
	const struct endpoint_contact *card, uint32_t now, char error[RECORD_ERROR_SIZE]);
// Brings the account up to date with the stored identity, calls `change` unless it is NULL, and
// writes the account, all under its lock. Then copies the newest keys into the stored identity.
// Returns as own_account_load does.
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

// Parses `data` into update->ring. Returns false unless the keys match update->record.
bool own_update_parse(struct own_update *update, const uint8_t *data, size_t size);
enum account_order own_account_compare(
	const struct own_account *own, const struct account_record *record);
// Returns true if this device may have missed new keys. That is so if it has not been known to be
// up to date for as long as a relay keeps a letter.
bool own_account_may_be_behind(const struct own_account *own, uint32_t now);
// Applies the struct own_update in `context`, unless the account has a higher-ranking record.
own_change_fn own_account_adopt;

// ---- own_formers.c ----

// Records that the user's card has changed from `old` to `card`. Adds or renews one former mailbox
// in own->formers for each relay of `old`. Drops the entries that belong to the current `card`.
void own_formers_add(struct own_account *own, const struct endpoint_contact *old,
	const struct endpoint_contact *card, uint32_t now);
// Records that letters for the user's former keys `keys` may still arrive. Adds or renews one entry
// of own->formers for each of the user's current relays.
void own_formers_add_keys(struct own_account *own, const struct card_keys *keys, uint32_t now);
// Returns which of the user's key sets are still in service, as a bit mask. Bit n is set if the
// client publishes prekeys for own->ring.keys[n] at the user's current relays.
unsigned own_formers_served(const struct own_account *own, uint32_t now);
void own_formers_drop(struct own_account *own, unsigned at);
// Drops the former mailboxes at relays that the struct endpoint_contact in `context` does not list.
own_change_fn own_formers_forget_relays;
