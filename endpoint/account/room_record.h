// SPDX-License-Identifier: BSD-3-Clause
// Holds the "record" of a room (a group call): the owner's decisions on the room's name, its
// relays, and who may enter. Each decision is one entry, with its own signature and version number.
// Two copies of a record can therefore be merged entry by entry.
//
// A room's "card" is the line of text that lets a person join it. An "identity key" is the public
// key that identifies a person. docs/protocol/client-formats.md has the format. No I/O; one thread
// at a time.
#pragma once

#include "endpoint/account/account_record.h"

// Stands in place of a name for an admitted person whom the owner has not named. An empty name
// would not do: it marks a person who was never admitted.
#define ROOM_UNNAMED "unknown"

enum {
	ROOM_ENTRIES_MAX = 512,
	// Once a record has this many entries, the owner cannot admit more people. The remaining
	// entries are reserved, so that the owner can still ban people from the room.
	ROOM_ADMISSIONS_MAX = 403,
	ROOM_TEXT_SIZE = 300,
	ROOM_ENTRY_MAX = 107 + ROOM_TEXT_SIZE, // largest serialized entry, in bytes
	ROOM_SIGNER_SIZE = 4,
};

enum room_subject { ROOM_PERSON, ROOM_NAME, ROOM_FIRST_RELAY, ROOM_SECOND_RELAY };

// A person's status in a room. If two entries for one person have the same version number, the
// status that comes later in this enum wins.
enum room_standing {
	ROOM_UNDECIDED,
	ROOM_ADMITTED,
	ROOM_BLOCKED, // excluded until the owner unblocks the person
	ROOM_EXCLUDED,
	ROOM_RETIRED, // the entry is for an old identity key, which the person has replaced
};

struct room_entry {
	uint8_t subject;
	// The meaning depends on `subject`:
	//   - For a person: the person's status, an enum room_standing.
	//   - For a relay: 1 if the room switches relays whenever its owner does.
	uint8_t standing;
	uint32_t number; // version; a higher number replaces a lower one
	// The public key of the person or relay that this entry is about. Otherwise all zeros.
	uint8_t key[ENDPOINT_KEY_SIZE];
	// Depending on `subject`: a person's name, the room's name, or a relay's addresses. May be
	// empty.
	char text[ROOM_TEXT_SIZE];
	// Tells which of the owner's current or former identity keys has signed this entry. Holds
	// the first bytes of that key.
	uint8_t signer[ROOM_SIGNER_SIZE];
	uint8_t signature[ACCOUNT_SIGNATURE_SIZE];
};

// A room's card and its owner's signed entries. To make an empty record, zero the struct and set
// `card`.
struct room_record {
	struct endpoint_contact card; // the room's card; its identity key verifies the entries
	struct room_entry *entries;   // in the order of their arrival
	unsigned count;
	// True if the record has a change, such as a ban, that cannot wait until people next join
	// the room. The client then sends the record as an offline message to the members or the
	// owner.
	bool is_urgent;
};

// Frees the entries, and wipes the card.
void room_record_free(struct room_record *record);
// Replaces a record by a copy of `from`. Returns false without memory.
bool room_record_copy(struct room_record *record, const struct room_record *from);
// Returns the record's entry about `subject`, or NULL. `key` is the person's identity key for
// ROOM_PERSON, and NULL for other subjects.
const struct room_entry *room_record_find(
	const struct room_record *record, enum room_subject subject, const uint8_t *key);
// Returns true if the owner's current key has signed the entry, and false if a former key has.
bool room_record_is_current(const struct room_record *record, const struct room_entry *entry);
// Returns the name that the owner has given the person of this entry, or "". `entry` may be NULL.
const char *room_entry_name(const struct room_entry *entry);
// Returns the status in the room of the person with this identity key. An admission counts only if
// the owner's current key has signed it.
enum room_standing room_record_standing(const struct room_record *record, const uint8_t *key);
// Returns a version number for the whole record. It rises with each change, and is the same for
// equal records.
uint64_t room_record_weight(const struct room_record *record);
// Copies the room's card to *out. If the record has relay entries, their relays replace those of
// the card. Returns true only if such entries exist and the owner's current key has signed them.
bool room_record_relays(const struct room_record *record, struct endpoint_contact *out);
// Replaces the room's card by given->card, which the user has entered by hand. Does nothing if that
// card came with signed entries (given->count > 0).
//
// The record's entries about relays override the card. The function therefore deletes them if the
// new card names a different first relay.
void room_record_take_card(struct room_record *record, const struct room_record *given);

// Signs an entry with the owner's private key `seed`, and stores it in the record. Returns false if
// the record is full.
//
// The caller sets the entry's version, entry.number:
//   - For a decision of the user, pass the current time.
//   - For an automatic change, pass 0, so that newer decisions from other devices still win.
// If the entry replaces another, the function makes sure that the new version is higher.
bool room_record_sign(struct room_record *record, struct room_entry entry, const uint8_t *seed);
// Sets the status of the person with identity key `key`, as a signed entry. `name` is the person's
// name, or NULL to keep the stored name. `number` is the entry's version, as for room_record_sign.
// `seed` is the owner's private key. Returns false if the record is full.
bool room_record_decide(struct room_record *record, const uint8_t *key, enum room_standing standing,
	const char *name, uint32_t number, const uint8_t *seed);
// Returns an unsigned entry that names `relay` as the room's first or second relay (`subject`). If
// relay is NULL, the entry says that the room has no such relay.
struct room_entry room_entry_of_relay(
	enum room_subject subject, const struct endpoint_contact_relay *relay);

// Serializes an entry into `out`. Returns its size, or 0 if it does not fit.
size_t room_entry_write(const struct room_entry *entry, uint8_t *out, size_t capacity);
// Serializes as many of the record's entries as fit into `out`, the newest first. Skips the first
// *position entries, and advances *position for the next call. Returns the number of bytes written.
size_t room_record_write(
	const struct room_record *record, unsigned *position, uint8_t *out, size_t capacity);
// Parses serialized entries, and merges them into the record. `data` may be untrusted. Stops and
// returns false at the first invalid entry. If `verifies` is true, checks the signatures. Pass
// false only for entries from our own storage.
bool room_record_read(struct room_record *record, const uint8_t *data, size_t size, bool verifies);
// Merges the entries of `from` into `record`. Takes only those that the owner of `record`'s room
// has signed.
void room_record_merge(struct room_record *record, const struct room_record *from);
