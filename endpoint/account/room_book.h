// SPDX-License-Identifier: BSD-3-Clause
// Room cards, invitations, and the record "rooms". docs/protocol/client-formats.md has the formats.
//
// A room card is a contact card under another scheme. Its identity key is the owner's. Its
// namespace id is the room's secret seed, and its delivery key is that seed's public key.
#pragma once

#include "endpoint/account/contacts.h"
#include "endpoint/account/room_record.h"

#define ROOM_CARD_SCHEME "blindrelay-room:"
#define ROOM_BOOK_RECORD "rooms"

enum {
	ROOM_CARD_SIZE = ENDPOINT_CONTACT_TEXT_SIZE + 8,
	ROOM_INVITATION_ENTRIES = 6000, // bytes
	ROOM_INVITATION_SIZE = ROOM_INVITATION_ENTRIES / 3 * 4 + 64 + ROOM_CARD_SIZE,
};

// A stored room. If it has several names, the first one has its entries.
struct room {
	char name[CONTACTS_NAME_MAX + 1];
	struct room_record record;
	uint64_t shared; // identifies what the user's other devices have been told
};

struct room_book {
	const struct br_storage *storage; // NULL unless the book holds the lock
	int lock;
	uint64_t digest; // of the stored text
	struct room *rooms;
	size_t count;
};

// ---- room_text.c ----

// Creates the card of a new room at `relay`. owner: the owner's identity key.
void room_card_make(struct endpoint_contact *out, const uint8_t owner[static ENDPOINT_KEY_SIZE],
	const struct endpoint_contact_relay *relay);
// Parses a card, and skips any text before it.
bool room_card_parse(const char *text, struct endpoint_contact *out);
bool room_card_format(const struct endpoint_contact *room, char text[ROOM_CARD_SIZE]);

// Writes a record's card, with the first relay that the owner has signed.
void room_card_of(const struct room_record *record, char text[ROOM_CARD_SIZE]);
// Writes entries as one word, and returns its end. It needs 4/3 of their size, and 16 bytes.
char *room_text_write(char *text, const uint8_t *entries, size_t size);
// Finds that word in a text, and calls room_record_read. Returns true if there is none.
bool room_text_read(struct room_record *record, const char *text, bool verifies);
// Writes an invitation with the name, the relays, and the entries that room_record_write gives.
void room_invitation_write(
	const struct room_record *record, unsigned *position, char text[ROOM_INVITATION_SIZE]);
// Returns an invitation's last line, or NULL if the text is no invitation.
const char *room_invitation_command(const char *text);

// ---- room_book.c; an int is 0, or a negative errno with the reason in *why ----

// Reads all rooms. The caller closes the book after a failure, too.
int room_book_open(
	struct room_book *book, const struct br_storage *storage, bool locks, struct reason *why);
// Frees the book. Writes it first if it is locked, has changed, and `stores` is true.
int room_book_close(struct room_book *book, bool stores, struct reason *why);
// Returns a number that changes with the stored text.
uint64_t room_book_digest(const struct br_storage *storage);
// Find a room by its name, or by its seed and owner. Return NULL if there is none.
struct room *room_book_find_name(const struct room_book *book, const char *name);
struct room *room_book_find_card(const struct room_book *book, const struct endpoint_contact *card);
// Checks that a word can name a room.
int room_book_check_name(const char *name, struct reason *why);
// Gives a name to a room, or removes the name if card is NULL. -EEXIST: the name has a room of
// another owner.
int room_book_set(struct room_book *book, const char *name, const struct endpoint_contact *card,
	struct reason *why);
