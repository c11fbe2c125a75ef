// SPDX-License-Identifier: BSD-3-Clause
// Opens the stored rooms, and keeps what invitations, letters and members bring. See rooms.h.
#include "endpoint/client/store/rooms.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <time.h>

enum { UNASKED_MAX = 256 }; // with so many rooms, only the user adds more

int rooms_report(struct operation *op, int result, const struct reason *why)
{
	const bool invalid = result == -ENOENT || result == -EINVAL || result == -EEXIST;

	return result == 0 ? BR_OK : operation_fail(op, invalid ? BR_INVALID : BR_ERROR, *why);
}

int rooms_open(struct rooms *rooms, struct operation *op, bool changes)
{
	struct reason why;

	*rooms = (struct rooms){.op = op};
	int code = operation_contacts(op, &rooms->contacts);
	if (code == BR_OK && !record_is_missing(op->storage, "identity"))
		code = operation_identity(op, &rooms->identity);
	if (code == BR_OK)
		code = rooms_report(
			op, room_book_open(&rooms->book, op->storage, changes, &why), &why);
	for (size_t i = 0; code == BR_OK && i < rooms->book.count; i++) {
		struct room *room = &rooms->book.rooms[i];
		code = operation_follow_key(op, room->record.card.identity_key);
		if (rooms_is_own(op, &room->record) &&
			room_book_find_card(&rooms->book, &room->record.card) == room)
			rooms_review(rooms, room);
	}
	return code;
}

int rooms_close(struct rooms *rooms, int code)
{
	struct reason why;
	const int result = room_book_close(&rooms->book, code == BR_OK, &why);

	contacts_release(rooms->contacts);
	identity_wipe(&rooms->identity);
	return result == 0 ? code : operation_fail(rooms->op, BR_ERROR, why);
}

int rooms_parse(struct operation *op, const char *text, struct room_record *out, struct reason *why)
{
	*out = (struct room_record){0};
	if (room_card_parse(text, &out->card)) {
		(void)operation_follow_key(op, out->card.identity_key);
		(void)room_text_read(out, text, true);
		return 0;
	}
	if (strcasestr(text, ROOM_CARD_SCHEME) != NULL)
		return reason_fail(why, -ENOENT, REASON(BAD_ROOM_CARD));
	if (strcasestr(text, ENDPOINT_CONTACT_SCHEME) != NULL)
		return reason_fail(why, -ENOENT, REASON(CARD_OF_PERSON, ROOM_CARD_SCHEME));
	return reason_fail(why, -ENOENT, REASON(UNKNOWN_ROOM, text));
}

int rooms_find(struct rooms *rooms, const char *word, struct room **out)
{
	const struct room *named = room_book_find_name(&rooms->book, word);
	struct reason why = REASON(UNKNOWN_ROOM, word);
	struct room_record given = {0};

	*out = named != NULL || rooms_parse(rooms->op, word, &given, &why) == 0
		       ? room_book_find_card(
				 &rooms->book, named != NULL ? &named->record.card : &given.card)
		       : NULL;
	room_record_free(&given);
	if (*out == NULL)
		operation_warn(rooms->op, why);
	return *out != NULL ? BR_OK : BR_INVALID;
}

// Returns true if the owner has made a new room under the name of a stored one.
static bool replaces(const struct room_record *record, const struct room_record *stored)
{
	const struct room_entry *name = room_record_find(record, ROOM_NAME, NULL);
	const struct room_entry *before = room_record_find(stored, ROOM_NAME, NULL);

	if (name == NULL || before == NULL || strcasecmp(name->text, before->text) != 0 ||
		memcmp(record->card.identity_key, stored->card.identity_key, ENDPOINT_KEY_SIZE) !=
			0 ||
		!room_record_is_current(record, name))
		return false;
	// A thief of the owner's former key may have chosen a number in the future.
	return name->number > before->number ||
	       (!room_record_is_current(stored, before) && before->number > time(NULL));
}

const struct room *rooms_find_version(
	const struct rooms *rooms, const struct room_record *record, bool newer)
{
	for (size_t i = 0; i < rooms->book.count; i++) {
		const struct room *room = &rooms->book.rooms[i];
		if (newer ? replaces(&room->record, record) : replaces(record, &room->record))
			return room;
	}
	return NULL;
}

struct room *rooms_keep(struct rooms *rooms, const struct room_record *record, const char *name)
{
	const struct room_entry *entry = room_record_find(record, ROOM_NAME, NULL);
	struct room *room = room_book_find_card(&rooms->book, &record->card);
	char free_name[CONTACTS_NAME_MAX + 1];
	const struct room *older;
	struct reason why;

	if (room != NULL) {
		room_record_merge(&room->record, record);
		return room;
	}
	if (name == NULL || rooms_find_version(rooms, record, true) != NULL)
		return NULL;
	// A room may have several names. A name that was just set has no entries yet.
	while ((older = rooms_find_version(rooms, record, false)) != NULL) {
		memcpy(free_name, older->name, sizeof(free_name));
		if (room_book_set(&rooms->book, free_name, &record->card, &why) != 0)
			return NULL;
	}
	room = room_book_find_card(&rooms->book, &record->card);
	for (unsigned i = 1; room == NULL && rooms->book.count < UNASKED_MAX; i++) {
		const char *stem = entry != NULL && entry->text[0] != 0 ? entry->text : name;
		if (i == 1)
			snprintf(free_name, sizeof(free_name), "%.64s", stem);
		else
			snprintf(free_name, sizeof(free_name), "%.52s-%u",
				strlen(stem) <= 52 ? stem : "room", i);
		for (char *c = free_name; *c != 0; c++) // the user pastes the name into a shell
			if (isascii(*c) && !isalnum((unsigned char)*c) &&
				strchr("-._@", *c) == NULL)
				*c = '_';
		if (room_book_find_name(&rooms->book, free_name) == NULL &&
			room_book_set(&rooms->book, free_name, &record->card, &why) != 0)
			return NULL;
		room = room_book_find_card(&rooms->book, &record->card);
	}
	if (room != NULL)
		room_record_merge(&room->record, record);
	return room;
}

// Returns true if another person owns the room, and has signed or sent its relay.
static bool is_genuine(
	const struct rooms *rooms, const struct room_record *record, const char *sender)
{
	const struct contacts_entry *owner =
		contacts_find_identity(rooms->contacts, record->card.identity_key);

	return sender != NULL && !rooms_is_own(rooms->op, record) &&
	       (room_record_find(record, ROOM_FIRST_RELAY, NULL) != NULL ||
		       (owner != NULL && strcmp(owner->name, sender) == 0));
}

const char *rooms_take_invitation(struct operation *op, const char *text, json_t *fields)
{
	const char *command = room_invitation_command(text);
	const char *contact = json_string_value(json_object_get(fields, "name"));
	struct room_record record;
	struct reason why;
	struct rooms rooms;

	if (command == NULL || rooms_parse(op, text, &record, &why) != 0)
		return text;
	const int code = rooms_open(&rooms, op, true);
	const struct room *room =
		code == BR_OK ? rooms_keep(&rooms, &record,
					is_genuine(&rooms, &record, contact) ? contact : NULL)
			      : NULL;
	if (room != NULL)
		json_object_set_new(fields, "room", json_string(room->name));
	if (rooms_close(&rooms, code) != BR_OK)
		json_object_del(fields, "room");
	room_record_free(&record);
	return command;
}
