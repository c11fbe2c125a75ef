// SPDX-License-Identifier: BSD-3-Clause
// br_room_new, br_room_change and br_rooms: the stored rooms.
#include "endpoint/account/room_book.h"
#include "endpoint/client/nearest.h"
#include "endpoint/client/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

struct new_room {
	struct nearest nearest;
	char name[CONTACTS_NAME_MAX + 1];
};

// Turns a result of room_book.h into one of client.h.
static int report(struct operation *op, int result, const struct reason *why)
{
	const bool invalid = result == -ENOENT || result == -EINVAL || result == -EEXIST;

	return result == 0 ? BR_OK : operation_fail(op, invalid ? BR_INVALID : BR_ERROR, *why);
}

static int make(struct new_room *r, const struct endpoint_contact_relay *relay)
{
	struct operation *op = &r->nearest.op;
	struct reason why;
	struct endpoint_contact room;

	const bool replaces = room_book_find(op->storage, r->name, &room, &why) == 0;
	room_card_make(&room, op->self.identity_key, relay);
	const int result = room_book_set(op->storage, r->name, &room, &why);
	sodium_memzero(&room, sizeof(room));
	if (result == 0 && replaces)
		operation_warn(op, REASON(ROOM_REPLACED, r->name));
	return report(op, result, &why);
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
	int code = report(op, room_book_check_name(name, &why), &why);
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

int br_room_change(struct br *br, const char *name, const char *action, const char *card)
{
	struct reason why;
	struct endpoint_contact room;

	if (name == NULL || action == NULL)
		return client_refuse_null(br, name == NULL ? "the name" : "the action");
	const bool adds = strcasecmp(action, "add") == 0;
	if (adds != (card != NULL) || !(adds || strcasecmp(action, "remove") == 0))
		return operation_fail(&br->base, BR_INVALID, REASON(BAD_ROOM_ACTION));
	if (adds && strchr(card, ':') == NULL)
		return operation_fail(
			&br->base, BR_INVALID, REASON(NOT_A_ROOM_CARD, ROOM_CARD_SCHEME));
	int result = adds ? room_book_find(&br->storage, card, &room, &why) : 0;
	if (result == 0)
		result = room_book_set(&br->storage, name, adds ? &room : NULL, &why);
	sodium_memzero(&room, sizeof(room));
	return report(&br->base, result, &why);
}

struct listing {
	br_event_fn *each;
	void *context;
};

static bool list(void *context, const char *name, const struct endpoint_contact *room)
{
	char card[ROOM_CARD_SIZE] = "", relay[ENDPOINT_CONTACT_NAME_MAX + 8];
	const struct listing *listing = context;

	(void)room_card_format(room, card);
	endpoint_contact_address_format(&room->relays[0].addresses[0], relay, sizeof(relay));
	json_t *fields = json_pack("{s:s,s:s,s:s,s:o}", "name", name, "card", card, "relay", relay,
		"identity_key", event_key(room->identity_key));
	return fields != NULL && client_item(listing->each, listing->context, fields);
}

int br_rooms(struct br *br, br_event_fn *each, void *context)
{
	struct reason why;

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	br->depth++;
	const int result =
		room_book_each(&br->storage, list, &(struct listing){each, context}, &why);
	br->depth--;
	return result == 0 ? BR_OK : operation_fail(&br->base, BR_ERROR, why);
}
