// SPDX-License-Identifier: BSD-3-Clause
// Sends and takes the records of rooms in letters. See updates.h.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"

#include <sodium.h>

#include <stdio.h>
#include <time.h>

bool rooms_are_urgent(const struct rooms *rooms)
{
	for (size_t i = 0; i < rooms->book.count; i++)
		if (rooms->book.rooms[i].record.is_urgent)
			return true;
	return false;
}

// The recipients of a room's record.
struct audience {
	bool has_devices, has_people;
	const struct contacts_entry *only; // of the people; NULL: all
	uint32_t since;
};

static bool add_for_person(struct mailing *g, const struct contacts *book, const uint8_t *key,
	const struct letter_content *content, const struct audience *to)
{
	const struct contacts_entry *contact = contacts_find_identity(book, key);

	// The record would tell a hidden contact of a move, which the account keeps from it.
	return contact == NULL || (to->only != NULL && contact != to->only) ||
	       (g->updates.may_wait && !updates_may_know_card(g, book, contact)) ||
	       updates_add_for_contact(g, contact, content, to->since);
}

// Writes to the members of an own room, or to the owner of another.
static bool add_for_members(struct mailing *g, const struct rooms *rooms,
	const struct room_record *record, const struct letter_content *content,
	const struct audience *to)
{
	if (!rooms_is_own(g->op, record))
		return add_for_person(g, rooms->contacts, record->card.identity_key, content, to);
	for (unsigned i = 0; i < record->count; i++) {
		const struct room_entry *e = &record->entries[i];
		if (e->subject == ROOM_PERSON && e->standing == ROOM_ADMITTED &&
			!add_for_person(g, rooms->contacts, e->key, content, to))
			return false;
	}
	return true;
}

static bool add_record(struct mailing *g, const struct own_account *own, const struct rooms *rooms,
	const struct room_record *record, const struct audience *to)
{
	char text[ROOM_INVITATION_SIZE];
	unsigned position = 0;
	bool is_added;

	do {
		room_invitation_write(record, &position, text);
		const struct letter_content content = {.kind = 'g',
			.time = (uint32_t)time(NULL),
			.data = (const uint8_t *)text,
			.size = strlen(text)};
		is_added = (!to->has_devices || updates_add_for_devices(g, own, &content, 0)) &&
			   (!to->has_people || add_for_members(g, rooms, record, &content, to));
	} while (is_added && position < record->count);
	sodium_memzero(text, sizeof(text));
	return is_added;
}

// Returns the value of room.shared once the user's other devices have been told.
static uint64_t shared_mark(
	const struct mailing *g, const struct own_account *own, const struct room *room)
{
	return g->op->br->state.has_devices && own->record.count > 0
		       ? room_record_weight(&room->record) + updates_round(own)
		       : room->shared;
}

static bool tell(struct mailing *g, const struct own_account *own, const struct rooms *rooms,
	struct room *room)
{
	const uint64_t mark = shared_mark(g, own, room);
	const struct audience to = {
		.has_devices = mark != room->shared, .has_people = room->record.is_urgent};

	room->shared = mark;
	room->record.is_urgent = false;
	return add_record(g, own, rooms, &room->record, &to);
}

static bool is_due(const struct mailing *g, const struct own_account *own)
{
	struct rooms rooms;
	const int code = rooms_open(&rooms, g->op, false);
	bool due = rooms_are_urgent(&rooms);

	for (size_t i = 0; i < rooms.book.count; i++)
		due |= shared_mark(g, own, &rooms.book.rooms[i]) != rooms.book.rooms[i].shared;
	return rooms_close(&rooms, code) == BR_OK && due;
}

void updates_tell_rooms(struct mailing *g, const struct own_account *own)
{
	struct rooms rooms;

	// An arriving letter takes the locks in this order, too.
	if (!is_due(g, own) || mail_file_open(&g->file) != 0)
		return;
	bool is_added = rooms_open(&rooms, g->op, true) == BR_OK;
	for (size_t i = 0; is_added && i < rooms.book.count; i++)
		is_added = tell(g, own, &rooms, &rooms.book.rooms[i]);
	(void)rooms_close(&rooms, mail_file_close(&g->file) == 0 && is_added ? BR_OK : BR_ERROR);
}

bool updates_repeat_rooms(struct mailing *g, const struct own_account *own,
	const struct rooms *rooms, const struct contacts_entry *contact, uint32_t since)
{
	const struct audience to = {.has_devices = contact == NULL,
		.has_people = contact != NULL,
		.only = contact,
		.since = since};
	bool is_added = true;

	for (size_t i = 0; is_added && i < rooms->book.count; i++) {
		const struct room_record *record = &rooms->book.rooms[i].record;
		if (contact == NULL || (rooms_is_own(g->op, record) &&
					       room_record_standing(record,
						       contact->identity_key) == ROOM_ADMITTED))
			is_added = add_record(g, own, rooms, record, &to);
	}
	return is_added;
}

bool updates_hear_room(
	struct operation *op, const uint8_t *sender, const struct letter_content *content)
{
	char text[ROOM_INVITATION_SIZE];
	struct room_record record;
	struct reason why;
	struct rooms rooms;

	snprintf(text, sizeof(text), "%.*s", (int)content->size, (const char *)content->data);
	const int result = rooms_parse(op, text, &record, &why);
	sodium_memzero(text, sizeof(text));
	if (result != 0)
		return false;
	const bool is_own = state_is_own(&op->br->state, sender);
	const int code = rooms_open(&rooms, op, true);
	const struct contacts_entry *contact =
		code == BR_OK ? contacts_find_identity(rooms.contacts, sender) : NULL;
	const bool confirms = is_own || (contact != NULL && !contact->blocked);
	const bool replaces = confirms &&
			      memcmp(sender, record.card.identity_key, ENDPOINT_KEY_SIZE) == 0 &&
			      rooms_find_version(&rooms, &record, false) != NULL;
	// A further device leaves it to the first one to tell a room's members of new keys.
	const bool is_untold = code == BR_OK && is_own && op->br->state.has_new_keys &&
			       !op->br->state.is_further && rooms_is_own(op, &record) &&
			       room_book_find_card(&rooms.book, &record.card) == NULL;
	struct room *room =
		code == BR_OK ? rooms_keep(&rooms, &record, is_own || replaces ? "room" : NULL)
			      : NULL;
	if (room != NULL)
		room->record.is_urgent |= is_untold;
	room_record_free(&record);
	return rooms_close(&rooms, code) == BR_OK && confirms;
}

void updates_return_rooms(struct operation *op, const uint8_t *owner)
{
	struct rooms rooms;

	if (record_is_missing(op->storage, ROOM_BOOK_RECORD))
		return;
	const bool is_own = state_is_own(&op->br->state, owner);
	const int code = rooms_open(&rooms, op, true);
	for (size_t i = 0; code == BR_OK && i < rooms.book.count; i++) {
		struct room_record *record = &rooms.book.rooms[i].record;
		record->is_urgent |=
			memcmp(record->card.identity_key, owner, ENDPOINT_KEY_SIZE) == 0 &&
			(is_own || room_record_standing(record, op->br->state.card.identity_key) ==
					   ROOM_ADMITTED);
	}
	(void)rooms_close(&rooms, code);
}
