// SPDX-License-Identifier: BSD-3-Clause
// Stores the user's rooms (group calls) in the file "rooms", and converts room cards and
// invitations to and from text. A "book" is that file in memory.
//
// A "room card" is the line of text that lets a person join a room. An "entry" is one decision that
// the room's owner has signed, such as admitting a person. A "record" (room_record.h) is a room's
// card and all its entries. docs/protocol/client-formats.md has the formats.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/room_record.h"

#define ROOM_CARD_SCHEME    "blindrelay-room:"
#define ROOM_ENTRIES_SCHEME "room-record:" // an invitation begins with it
#define ROOM_BOOK_RECORD    "rooms"

enum {
	ROOM_CARD_SIZE = ENDPOINT_CONTACT_TEXT_SIZE + 8,
	// Most bytes of serialized entries in one invitation, before base64 encoding.
	ROOM_INVITATION_ENTRIES = 6000,
	ROOM_INVITATION_SIZE = ROOM_INVITATION_ENTRIES / 3 * 4 + 64 + ROOM_CARD_SIZE,
};

// A stored room and the user's name for it. A room with several names has one struct for each name.
// Only the first of these structs holds the signed entries.
struct room {
	char name[CONTACTS_NAME_MAX + 1];
	struct room_record record;
	// The room's version when it was last sent to the user's other devices. The client sends
	// the room again when the version changes. That happens when the room's entries change, and
	// at least every 25 days.
	uint64_t shared;
};

struct room_book {
	// Where the file "rooms" is stored. NULL if the book was opened only for reading.
	const struct br_storage *storage;
	int lock;
	uint64_t digest; // hash of the file "rooms" as it was read, to detect changes
	// True if a release that publishes the owner's contact names has written the file. The
	// caller removes those names before it stores the book.
	bool has_contact_names;
	struct room *rooms;
	size_t count;
};

// ---- room_text.c ----

// Creates the card of a new room at `relay`, with a random key pair for the room. `owner` is the
// owner's public identity key. Room cards reuse the struct of contact cards, so its fields have
// other meanings:
//
//     identity_key        the owner's public key
//     peer.namespace_id   the room's private key, which all holders of the card share
//     peer.delivery_key   the room's public key
void room_card_make(struct endpoint_contact *out, const uint8_t owner[static ENDPOINT_KEY_SIZE],
	const struct endpoint_contact_relay *relay);
// Parses a room card, and skips any text before it. Returns false if the text has no valid card.
[[nodiscard]] bool room_card_parse(const char *text, struct endpoint_contact *out);
bool room_card_format(const struct endpoint_contact *room, char text[ROOM_CARD_SIZE]);

// Writes a room's current card as text. The card names only the room's first relay. A relay in the
// owner's signed entries takes precedence over the relay in record->card.
void room_card_of(const struct room_record *record, char text[ROOM_CARD_SIZE]);
// Writes "room-record:" and then `entries` in base64url. `entries` is the output of
// room_record_write. Returns a pointer to the terminating 0. `text` needs space for 4/3 of `size`,
// plus 16 bytes.
char *room_text_write(char *text, const uint8_t *entries, size_t size);
// Searches `text` for "room-record:", decodes the entries that follow, and merges them into
// `record`. If `verifies` is true, checks their signatures. Returns false if the encoding or an
// entry is invalid. Returns true otherwise, also if `text` has no "room-record:".
bool room_text_read(struct room_record *record, const char *text, bool verifies);
// Writes the text of an invitation to a room: the room's card and as many signed entries as fit.
//
// A large record needs several invitations. Start with *position = 0, and call again until
// *position reaches record->count. The entries for the room's name and relays are always in the
// first invitation.
void room_invitation_write(
	const struct room_record *record, unsigned *position, char text[ROOM_INVITATION_SIZE]);
// Returns the last line of an invitation, which is the command line with which the recipient adds
// the room. Returns NULL if the text is not an invitation.
const char *room_invitation_command(const char *text);

// ---- room_book.c. Functions return 0, or a negative errno and the reason in *why ----

// Reads all stored rooms. If `locks` is true, first locks the file, so that the caller can change
// it. The caller must close the book even after a failure.
[[nodiscard]] int room_book_open(
	struct room_book *book, const struct br_storage *storage, bool locks, struct reason *why);
// Frees the book. If `stores` is true and the book is locked, first writes its changes to the
// storage.
int room_book_close(struct room_book *book, bool stores, struct reason *why);
// Returns a hash of the file "rooms", with which the caller can detect changes.
uint64_t room_book_digest(const struct br_storage *storage);
// These two functions find a room by its name or by its card, and return NULL if there is none. Two
// cards match if they have the same room key and the same owner.
struct room *room_book_find_name(const struct room_book *book, const char *name);
struct room *room_book_find_card(const struct room_book *book, const struct endpoint_contact *card);
// Returns 0 if `name` is a valid name for a room, or else a negative errno and a reason.
int room_book_check_name(const char *name, struct reason *why);
// Stores the room `card` under `name`, or removes the name if card is NULL. Returns -EEXIST if the
// name is already used for a room of another owner.
int room_book_set(struct room_book *book, const char *name, const struct endpoint_contact *card,
	struct reason *why);
