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
static int report(struct operation *op, int result, const char *error)
{
	const bool invalid = result == -ENOENT || result == -EINVAL || result == -EEXIST;

	return result == 0 ? BR_OK
			   : operation_fail(op, invalid ? BR_INVALID : BR_ERROR, "%s", error);
}

static int make(struct new_room *r, const struct endpoint_contact_relay *relay)
{
	struct operation *op = &r->nearest.op;
	char error[CONTACTS_ERROR_SIZE];
	struct endpoint_contact room;

	const bool replaces = room_book_find(op->storage, r->name, &room, error) == 0;
	room_card_make(&room, op->self.identity_key, relay);
	const int result = room_book_set(op->storage, r->name, &room, error);
	sodium_memzero(&room, sizeof(room));
	if (result == 0 && replaces)
		operation_warn(op, "this replaces your earlier room %s: invite its members again",
			r->name);
	return report(op, result, error);
}

static int make_at_nearest(struct nearest *nearest, const struct nearest_relay *relay)
{
	struct operation *op = &nearest->op;
	const struct endpoint_contact_relay *chosen = &op->self.relays[0];

	if (relay == NULL) {
		operation_warn(op,
			"no relay answers by UDP, so the room is created at your first relay, %s",
			op->relays[0].text);
	} else if (chosen->has_key && !relay->card.has_key) {
		operation_warn(op, "the room is created at your first relay, not at the nearest: "
				   "hidden members need the nearest relay's key, which you can set "
				   "with relaycall id --relay-key");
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
	char error[CONTACTS_ERROR_SIZE];

	if (name == NULL)
		return client_refuse_null(op->br, "the name");
	int code = report(op, room_book_check_name(name, error), error);
	if (code == BR_OK)
		code = operation_find_self(op);
	if (code != BR_OK)
		return code;
	if (op->self.relay_count == 0)
		return operation_fail(op, BR_INVALID,
			"a room needs a relay: set your relay once with relaycall id --relay "
			"ADDRESS[:PORT]");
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
	char error[CONTACTS_ERROR_SIZE];
	struct endpoint_contact room;

	if (name == NULL || action == NULL)
		return client_refuse_null(br, name == NULL ? "the name" : "the action");
	const bool adds = strcasecmp(action, "add") == 0;
	if (adds != (card != NULL) || !(adds || strcasecmp(action, "remove") == 0))
		return operation_fail(&br->base, BR_INVALID,
			"the action is not valid for a room: use add NAME CARD or remove NAME");
	if (adds && strchr(card, ':') == NULL)
		return operation_fail(&br->base, BR_INVALID,
			"this is not a room card: give the name first, and then a card that begins "
			"with " ROOM_CARD_SCHEME);
	int result = adds ? room_book_find(&br->storage, card, &room, error) : 0;
	if (result == 0)
		result = room_book_set(&br->storage, name, adds ? &room : NULL, error);
	sodium_memzero(&room, sizeof(room));
	return report(&br->base, result, error);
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
	const struct br_event item = {.type = BR_ITEM,
		.fields = json_pack("{s:s,s:s,s:s,s:o}", "name", name, "card", card, "relay", relay,
			"identity_key", event_key(room->identity_key))};
	const bool more = item.fields != NULL && listing->each(listing->context, &item);
	json_decref(item.fields);
	return more;
}

int br_rooms(struct br *br, br_event_fn *each, void *context)
{
	char error[CONTACTS_ERROR_SIZE];

	if (each == NULL)
		return client_refuse_null(br, "the callback");
	br->depth++;
	const int result =
		room_book_each(&br->storage, list, &(struct listing){each, context}, error);
	br->depth--;
	return result == 0 ? BR_OK : operation_fail(&br->base, BR_ERROR, "%s", error);
}
