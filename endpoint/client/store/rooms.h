// SPDX-License-Identifier: BSD-3-Clause
// The stored rooms of a client. Functions that return int return an enum br_result, and have
// reported the reason of a failure.
#pragma once

#include "endpoint/account/room_book.h"
#include "endpoint/client/base/operation.h"

// A round for rooms tries each relay once, because a relay may keep no letters at all.
enum { ROOMS_PATIENCE_MS = 1 };

// ---- rooms_store.c ----

struct rooms {
	struct operation *op;
	struct room_book book;
	const struct contacts *contacts;
	struct identity identity; // zeros if the user has none yet
};

// Reads the rooms, with the current keys of their owners. The user's own rooms follow blocks, new
// keys and moves. changes: takes the lock, so that rooms_close stores all changes.
[[nodiscard]] int rooms_open(struct rooms *rooms, struct operation *op, bool changes);
// Ends the use of the rooms, also after rooms_open has failed. Stores nothing unless code is BR_OK.
// Returns code, or its own failure.
int rooms_close(struct rooms *rooms, int code);
// Turns a result of room_book.h into one of client.h.
int rooms_report(struct operation *op, int result, const struct reason *why);
// Parses a card or an invitation, and keeps the entries that the owner has signed. The caller frees
// *out. Returns 0, or a negative errno and the reason.
[[nodiscard]] int rooms_parse(
	struct operation *op, const char *text, struct room_record *out, struct reason *why);
// Finds the stored room that a name or a card means.
int rooms_find(struct rooms *rooms, const char *word, struct room **out);
// Finds a stored room that the same owner has made under the same name, later (`newer`) or earlier.
// Returns NULL if there is none.
const struct room *rooms_find_version(
	const struct rooms *rooms, const struct room_record *record, bool newer);
// Merges a record into its stored room, and returns that room. An unknown room takes the place of
// its older version. Any other is added under the name that its owner has signed, or else under
// `name`. Returns NULL for an unknown room if name is NULL, or a newer version is stored.
struct room *rooms_keep(struct rooms *rooms, const struct room_record *record, const char *name);
// Stores the room of a contact's invitation, and sets the field "room". Returns the part of the
// text that the application gets.
const char *rooms_take_invitation(struct operation *op, const char *text, json_t *fields);

// ---- rooms_owner.c ----

bool rooms_is_own(const struct operation *op, const struct room_record *record);
// Signs a room's name and relays. `owner` has the relays. number: see room_record_sign.
void rooms_sign_head(const struct rooms *rooms, struct room *room,
	const struct endpoint_contact *owner, uint32_t number);
// Signs what follows from the owner's blocks and moves, and from new keys. Withdraws the contact
// names that an earlier release has published.
void rooms_review(const struct rooms *rooms, struct room *room);
// Undoes the exclusions that came from blocks which `before` has, and which are gone now.
int rooms_follow_blocks(struct operation *op, const struct contacts *before);

// ---- rooms_people.c ----

// Writes a person's contact name, or else the name that the owner has signed, or a fingerprint.
// Returns true for a contact.
bool rooms_name_person(const struct contacts *book, const struct room_record *record,
	const uint8_t *key, char out[static CONTACTS_NAME_MAX + 1]);
// Returns a new array for the field "members" of br_rooms.
json_t *rooms_list_people(const struct rooms *rooms, const struct room_record *record);
// Signs the user's decision. person: PERSON or PERSON=NAME, as br_room_change takes it.
int rooms_decide(struct rooms *rooms, struct room_record *record, const char *person,
	enum room_standing standing);
