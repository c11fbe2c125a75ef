// SPDX-License-Identifier: BSD-3-Clause
// br_room_new, br_room_change, br_room_announce and br_rooms.
#include "endpoint/client/store/rooms.h"

#include "endpoint/client/mailbox/mail_round.h"
#include "endpoint/client/relay/nearest.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>

#include <sys/param.h>
#include <time.h>

// ---- a new room ----

struct new_room {
	struct nearest nearest;
	char name[CONTACTS_NAME_MAX + 1];
};

static int make(struct new_room *r, const struct endpoint_contact_relay *relay)
{
	struct operation *op = &r->nearest.op;
	struct endpoint_contact card;
	struct reason why;
	struct rooms rooms;

	int code = rooms_open(&rooms, op, true);
	const struct room *before = room_book_find_name(&rooms.book, r->name);
	const bool replaces = before != NULL;
	const struct room_entry *name =
		replaces ? room_record_find(&before->record, ROOM_NAME, NULL) : NULL;
	const uint32_t now = (uint32_t)time(NULL),
		       number = name != NULL ? MAX(now, name->number + 1) : now;
	room_card_make(&card, op->br->state.card.identity_key, relay);
	if (code == BR_OK)
		code = rooms_report(op, room_book_set(&rooms.book, r->name, &card, &why), &why);
	if (code == BR_OK)
		rooms_sign_head(&rooms, room_book_find_card(&rooms.book, &card), &op->self, number);
	sodium_memzero(&card, sizeof(card));
	code = rooms_close(&rooms, code);
	if (code == BR_OK && replaces)
		operation_warn(op, REASON(ROOM_REPLACED, r->name));
	return code;
}

static int make_at_nearest(struct nearest *nearest, const struct nearest_relay *relay)
{
	struct operation *op = &nearest->op;
	const struct endpoint_contact_relay *chosen = &op->self.relays[0];

	if (relay == NULL) {
		operation_warn(op, REASON(ROOM_NOT_MEASURED, op->relays[0].text));
	} else if (chosen->has_key && !relay->card.has_key) {
		operation_warn(op, REASON(ROOM_NOT_NEAREST));
	} else {
		nearest_tell(op, relay, false);
		chosen = &relay->card;
	}
	return make((struct new_room *)nearest, chosen);
}

static void start(struct operation *op)
{
	if (op->self.relay_count > 1)
		nearest_start(op);
	else
		operation_resume(op, make((struct new_room *)op, &op->self.relays[0]));
}

static int prepare(struct new_room *r, const char *name)
{
	struct operation *op = &r->nearest.op;
	struct reason why;

	if (name == NULL)
		return client_refuse_null(op->br, "the name");
	int code = rooms_report(op, room_book_check_name(name, &why), &why);
	if (code == BR_OK)
		code = operation_find_self(op);
	if (code != BR_OK)
		return code;
	if (op->self.relay_count == 0)
		return operation_fail(op, BR_INVALID, REASON(NO_RELAY));
	memcpy(r->name, name, strlen(name) + 1);
	r->nearest.take = make_at_nearest;
	return BR_OK;
}

int br_room_new(struct br *br, const char *name, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct new_room), .start = start};
	struct new_room *r = operation_create(br, &kind, id);

	return r != NULL ? operation_submit(&r->nearest.op, prepare(r, name), id) : BR_ERROR;
}

// ---- changes ----

static int add(struct rooms *rooms, const char *name, const char *card)
{
	struct room_record given;
	struct reason why;

	if (strchr(card, ':') == NULL)
		return operation_fail(
			rooms->op, BR_INVALID, REASON(NOT_A_ROOM_CARD, ROOM_CARD_SCHEME));
	int result = rooms_parse(rooms->op, card, &given, &why);
	if (result == 0)
		result = room_book_set(&rooms->book, name, &given.card, &why);
	struct room *room = result == 0 ? rooms_keep(rooms, &given, NULL) : NULL;
	if (room != NULL && !rooms_is_own(rooms->op, &given))
		room_record_take_card(&room->record, &given);
	room_record_free(&given);
	return rooms_report(rooms->op, result, &why);
}

static int change(struct rooms *rooms, const char *name, const char *action, const char *argument)
{
	const bool invites = strcasecmp(action, "invite") == 0,
		   excludes = strcasecmp(action, "exclude") == 0;
	struct reason why;
	struct room *room;

	if (argument == NULL && strcasecmp(action, "remove") == 0)
		return rooms_report(rooms->op, room_book_set(&rooms->book, name, NULL, &why), &why);
	if (argument != NULL && strcasecmp(action, "add") == 0)
		return add(rooms, name, argument);
	if (argument == NULL || !(invites || excludes || strcasecmp(action, "admit") == 0))
		return operation_fail(rooms->op, BR_INVALID, REASON(BAD_ROOM_ACTION));
	if (rooms_find(rooms, name, &room) != BR_OK)
		return BR_INVALID;
	// The owner admits the holder of a name that is not looked up yet when both first meet.
	if (invites && (!rooms_is_own(rooms->op, &room->record) ||
			       (argument[0] == '@' && strchr(argument, '=') == NULL &&
				       contacts_find_name(rooms->contacts, argument) == NULL)))
		return BR_OK;
	const int code = rooms_decide(
		rooms, &room->record, argument, excludes ? ROOM_EXCLUDED : ROOM_ADMITTED);
	if (code == BR_OK)
		rooms_review(rooms, room);
	char text[ROOM_INVITATION_SIZE];
	unsigned written = 0;
	room_invitation_write(&room->record, &written, text);
	sodium_memzero(text, sizeof(text));
	room->record.is_urgent |= !invites || written < room->record.count;
	return code;
}

int br_room_change(struct br *br, const char *name, const char *action, const char *card)
{
	struct rooms rooms;

	if (name == NULL || action == NULL)
		return client_refuse_null(br, name == NULL ? "the name" : "the action");
	const int code = rooms_open(&rooms, &br->base, true);
	return rooms_close(&rooms, code == BR_OK ? change(&rooms, name, action, card) : code);
}

// ---- letters to the members ----

struct announcing {
	struct operation op;
	struct mail_round round;
};

static int on_announced(struct operation *op, const struct mailing_result *result)
{
	return result->served ? BR_OK
			      : operation_fail(op, result->code,
					REASON_FROM(result->why, ROOM_NOT_ANNOUNCED));
}

static void announce(struct operation *op)
{
	struct mail_round *round = &((struct announcing *)op)->round;
	struct rooms rooms;

	int code = rooms_open(&rooms, op, false);
	const bool is_due = code == BR_OK && rooms_are_urgent(&rooms);
	code = rooms_close(&rooms, is_due ? operation_find_self(op) : code);
	*round = (struct mail_round){.op = op, .done = on_announced};
	if (!is_due || code != BR_OK || op->self.relay_count == 0)
		operation_resume(op, code);
	else if (mail_round_begin(round))
		mailing_announce(round->mailing, NULL, ROOMS_PATIENCE_MS);
}

int br_room_announce(struct br *br, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct announcing), .start = announce};
	struct operation *op = operation_create(br, &kind, id);

	return op != NULL ? operation_submit(op, BR_OK, id) : BR_ERROR;
}

// ---- the list ----

static json_t *describe(const struct rooms *rooms, const struct room *named)
{
	const struct room_record *record =
		&room_book_find_card(&rooms->book, &named->record.card)->record;
	char text[ROOM_INVITATION_SIZE] = "", relay[ENDPOINT_CONTACT_NAME_MAX + 8],
	     owner[CONTACTS_NAME_MAX + 1];
	struct endpoint_contact card;

	(void)room_record_relays(record, &card);
	endpoint_contact_address_format(&card.relays[0].addresses[0], relay, sizeof(relay));
	room_invitation_write(record, &(unsigned){0}, text);
	(void)rooms_name_person(rooms->contacts, record, card.identity_key, owner);
	return json_pack("{s:s,s:s,s:s,s:o,s:s,s:b,s:o,s:s}", "name", named->name, "card",
		strstr(text, ROOM_CARD_SCHEME), "relay", relay, "identity_key",
		event_key(card.identity_key), "owner", owner, "own",
		rooms_is_own(rooms->op, record), "members", rooms_list_people(rooms, record),
		"invitation", text);
}

int br_rooms(struct br *br, br_event_fn *each, void *context)
{
	struct rooms rooms;

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	const int code = rooms_open(&rooms, &br->base, false);
	br->depth++;
	for (size_t i = 0; code == BR_OK && i < rooms.book.count; i++) {
		json_t *fields = describe(&rooms, &rooms.book.rooms[i]);
		if (fields == NULL || !client_item(each, context, fields))
			break;
	}
	br->depth--;
	return rooms_close(&rooms, code);
}
