// SPDX-License-Identifier: BSD-3-Clause
// What the owner of a room has decided: its name, its relays and its people. Each entry has its own
// number and signature, so two copies merge without losing a removal.
// docs/protocol/client-formats.md has the format. No I/O; one thread at a time.
#pragma once

#include "endpoint/account/account_record.h"

enum {
	ROOM_ENTRIES_MAX = 512,
	ROOM_ADMISSIONS_MAX = 403, // with so many entries, only exclusions add more
	ROOM_TEXT_SIZE = 300,
	ROOM_ENTRY_MAX = 107 + ROOM_TEXT_SIZE, // bytes on the wire
	ROOM_SIGNER_SIZE = 4,
};

enum room_subject { ROOM_PERSON, ROOM_NAME, ROOM_FIRST_RELAY, ROOM_SECOND_RELAY };

// Of two entries with one number, the later value in this list wins.
enum room_standing {
	ROOM_UNDECIDED,
	ROOM_ADMITTED,
	ROOM_BLOCKED, // excluded until the owner unblocks the person
	ROOM_EXCLUDED,
	ROOM_RETIRED, // the person has replaced this key
};

struct room_entry {
	uint8_t subject;
	uint8_t standing; // of a person; of a relay: 1 if the room follows the owner's moves
	uint32_t number;
	uint8_t key[ENDPOINT_KEY_SIZE];   // of a person or a relay; else zeros
	char text[ROOM_TEXT_SIZE];        // a name, or a relay's addresses; may be empty
	uint8_t signer[ROOM_SIGNER_SIZE]; // the first bytes of the owner's identity key
	uint8_t signature[ACCOUNT_SIGNATURE_SIZE];
};

// Zeros and a card are an empty record.
struct room_record {
	struct endpoint_contact card; // see room_book.h; its identity key verifies the entries
	struct room_entry *entries;   // in the order of their arrival
	unsigned count;
	bool is_urgent; // absent members, or the owner, need this record by letter
};

// Frees the entries, and wipes the card.
void room_record_free(struct room_record *record);
// Replaces a record by a copy of `from`. Returns false without memory.
bool room_record_copy(struct room_record *record, const struct room_record *from);
// Returns the entry on a subject, or NULL. key: a person's identity key, else NULL.
const struct room_entry *room_record_find(
	const struct room_record *record, enum room_subject subject, const uint8_t *key);
// Returns false for an entry that a former key of the owner has signed.
bool room_record_is_current(const struct room_record *record, const struct room_entry *entry);
// Returns a person's standing. An admission counts only under the owner's current key.
enum room_standing room_record_standing(const struct room_record *record, const uint8_t *key);
// Returns a number that rises with each change, and is equal for equal records.
uint64_t room_record_weight(const struct room_record *record);
// Writes the card with the relays of the entries. Returns true if the owner has signed them.
bool room_record_relays(const struct room_record *record, struct endpoint_contact *out);
// Moves the room to the relay of a card without entries. It is unsigned then, unless it was there.
void room_record_take_card(struct room_record *record, const struct room_record *given);

// Signs and stores an entry. Its number becomes at least one more than the replaced entry's. A
// user's decision has the time as its number. An automatic one has 0, so that an outdated device
// undoes nothing. Returns false if the record is full.
bool room_record_sign(struct room_record *record, struct room_entry entry, const uint8_t *seed);
// Signs a person's standing. name NULL: keeps the name.
bool room_record_decide(struct room_record *record, const uint8_t *key, enum room_standing standing,
	const char *name, uint32_t number, const uint8_t *seed);
// Returns the unsigned entry of a relay. relay NULL: the room has none in that place.
struct room_entry room_entry_of_relay(
	enum room_subject subject, const struct endpoint_contact_relay *relay);

// Writes an entry. Returns its size, or 0 if it does not fit.
size_t room_entry_write(const struct room_entry *entry, uint8_t *out, size_t capacity);
// Writes as many entries as fit, the newest first. Skips *position entries, and advances it.
size_t room_record_write(
	const struct room_record *record, unsigned *position, uint8_t *out, size_t capacity);
// Merges written entries, which may be any bytes, up to the first bad one. Returns false at that
// one. verifies false: the entries come from our own storage.
bool room_record_read(struct room_record *record, const uint8_t *data, size_t size, bool verifies);
// Merges the entries of `from` that the owner of `record` has signed.
void room_record_merge(struct room_record *record, const struct room_record *from);
