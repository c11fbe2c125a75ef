// SPDX-License-Identifier: BSD-3-Clause
// Stores this device's view of the user's account in the file "account". The file holds the
// device's signing key, the user's current and former keys, and the newest account record. It is
// separate from the file "identity", because that file is copied to each of the user's devices.
//
// A user may have several devices. One of them, the "first device", manages the account. It signs
// the "account record", which lists the user's public keys, relays and devices. It also replaces
// the user's keys after a device is removed.
//
// A "card" is the user's public keys and relays, as given to contacts. A "letter" is an encrypted
// message that a relay stores for an offline user. Senders encrypt letters with "prekeys", one-time
// public keys that the user uploads to the relay.
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/identity.h"

#define OWN_ACCOUNT_RECORD "account"

enum {
	OWN_FORMERS_MAX = 10,
	// After the user's card is replaced, the client keeps uploading prekeys for the old card
	// for this many seconds. The period restarts whenever a letter arrives for the old card, or
	// a contact still needs that card.
	OWN_SERVED_S = 365 * 86400,
	// Seconds that a device waits between taking over as the first device and replacing the
	// user's keys. The delay lets it notice if another device takes over at the same time.
	OWN_SETTLE_S = 2,
};
enum {
	OWN_TELLS_DEVICES = 1,
	OWN_TELLS_CONTACTS = 2,
	OWN_TELLS_CODE = 4,
	OWN_TELLS_IMPORT = 8,
	OWN_TELLS_RESTORE = 16, // only the contacts who have written to us
	OWN_TELLS_KEYS = 32,    // goes with OWN_TELLS_CONTACTS, if the new card has new keys
};

// An old mailbox of the user: one relay of a card that the user has replaced. Contacts who only
// know the old card still send letters there, so the client keeps fetching them.
struct own_former {
	// The old card that this mailbox belongs to. It lists only the relay that hosts the
	// mailbox.
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	// When this old mailbox was last in use: when the user left it, or last got a letter there.
	uint32_t used;
	// `failed` is when fetching letters from this old mailbox began to fail. `retry` is the
	// time of the next attempt. Both are 0 while fetching works.
	uint32_t failed, retry;
	// True if another device, such as a removed one, now claims to be the first device for the
	// user's old card `card`. The relay in `card` reports this.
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

	// The user's card as text. It is compared with the file "identity" to detect a change of
	// the user's keys or relays.
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	// Used to detect changes of the user's device list in the file "identity". `devices` is the
	// list's last known hash. `term` is its last known version, which rises when a device is
	// removed.
	uint32_t devices, term;

	uint32_t keys_due; // when to replace the keys after a device's removal; 0: not due
	// Tells when to resend the user's keys to the other devices. Holds the value that
	// updates_round() had at the last sending. That value changes every 25 days and with each
	// new account record, and each change triggers a resend.
	uint32_t keys_round;
	uint32_t replaced; // when the keys were last replaced, or 0
	// When this device last confirmed that its copy of the user's keys is up to date, or 0 if
	// unknown. Not used on the first device.
	uint32_t current;
	// True if this device was offline so long that it may have missed a replacement of the
	// user's keys. The flag stays set until the first device sends the keys.
	bool was_behind;
	// True if this device distrusts the current first device, because the user may have removed
	// that device. Set when a new first device appears after this device was offline long
	// enough to miss a removal.
	bool doubts_first;
	// The public identity key of the user whose account this device joins. Until the device has
	// an account record, it accepts only a record that contains this key.
	uint8_t joins[ENDPOINT_KEY_SIZE];
	uint8_t untold; // OWN_TELLS_* bits: changes still to announce to devices or contacts
	struct account_record record;
	uint8_t former_count;
	struct own_former formers[OWN_FORMERS_MAX];
};

// An account update that this device has received from the first device.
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

// Loads the file "account" into *out. If the user's keys, relays or devices have changed in the
// file "identity", first updates the file "account" accordingly. `card` is the user's current card.
// Returns 0, or a negative errno and a message in `error`. The caller wipes *out.
[[nodiscard]] int own_account_load(struct own_account *out, const struct identity *identity,
	const struct endpoint_contact *card, uint32_t now, char error[RECORD_ERROR_SIZE]);
// Locks and reads the file "account", calls `change` unless it is NULL, and writes the result to
// the file and to *out. Returns 0, or a negative errno and a message in `error`.
//
// Also keeps the file "identity" in sync. `change` sees that file's current relays and devices. If
// `change` replaces the user's keys, the new keys are written to that file.
int own_account_change(struct own_account *out, const struct br_storage *storage, uint32_t now,
	own_change_fn *change, const void *context, char error[RECORD_ERROR_SIZE]);
// Parses the contents of the file "account". Returns false if the data is malformed.
[[nodiscard]] bool own_account_parse(struct own_account *out, const void *data, size_t size);
// Makes this device the first device. `code` authorizes this: it is the user's recovery code, the
// secret for backups, which also serves as a private signing key. Adds two signed statements to the
// account record own->record:
//   - This device's public key, signed with `code`.
//   - `devices`, the list of the user's other devices, signed with this device's key.
void own_account_delegate(struct own_account *own, const uint8_t code[static ENDPOINT_KEY_SIZE],
	const struct device_list *devices, uint32_t now);
void own_account_wipe(struct own_account *own);

// Parses the user's keys from `data` into update->ring. Returns false unless they match the public
// keys in the account record update->record.
[[nodiscard]] bool own_update_parse(struct own_update *update, const uint8_t *data, size_t size);
enum account_order own_account_compare(
	const struct own_account *own, const struct account_record *record);
// Returns true if this device may have missed a letter with new keys of the user. That is possible
// once own->current is 30 days old, because relays delete letters after that time.
bool own_account_may_be_behind(const struct own_account *own, uint32_t now);
// Applies an update from the first device (`context` is a struct own_update). Does nothing if the
// update's account record is older than the stored one, or belongs to another account.
own_change_fn own_account_adopt;

// ---- own_formers.c ----

// Makes the client keep fetching letters that are sent to the user's previous card `old`. For each
// relay of `old`, adds or refreshes an entry in own->formers, the list of old mailboxes. `card` is
// the user's new card. A mailbox that `card` still uses (same key and same relay) is kept out of
// the list.
void own_formers_add(struct own_account *own, const struct endpoint_contact *old,
	const struct endpoint_contact *card, uint32_t now);
// Makes the client keep fetching letters that are addressed to the user's former keys `keys`. For
// each current relay, adds or refreshes an entry in own->formers, the list of old mailboxes.
void own_formers_add_keys(struct own_account *own, const struct card_keys *keys, uint32_t now);
// Returns a bit mask of the user's key sets for which the client still publishes prekeys at its
// current relays. Bit n stands for own->ring.keys[n].
unsigned own_formers_served(const struct own_account *own, uint32_t now);
void own_formers_drop(struct own_account *own, unsigned at);
// Stops the fetching of letters from relays that the user has left, by removing their entries from
// own->formers. `context` is the user's current card, a struct endpoint_contact.
own_change_fn own_formers_forget_relays;
