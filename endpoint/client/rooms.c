// SPDX-License-Identifier: BSD-3-Clause
// br_room_change and br_rooms: the stored rooms.
#include "endpoint/account/room_book.h"
#include "endpoint/client/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

static int make(struct operation *op, struct endpoint_contact *room)
{
	const int code = operation_find_self(op);

	if (code != BR_OK)
		return code;
	if (op->self.relay_count == 0)
		return operation_fail(op, BR_INVALID,
			"a room needs a relay: relaycall id --relay ADDRESS[:PORT], once");
	room_card_make(room, &op->self);
	return BR_OK;
}

int br_room_change(struct br *br, const char *name, const char *action, const char *card)
{
	char error[CONTACTS_ERROR_SIZE];
	struct endpoint_contact room;

	if (name == NULL || action == NULL)
		return client_refuse_null(br, name == NULL ? "the name" : "the action");
	const bool adds = strcasecmp(action, "add") == 0, makes = strcasecmp(action, "new") == 0;
	if (adds != (card != NULL) || !(adds || makes || strcasecmp(action, "remove") == 0))
		return operation_fail(&br->base, BR_INVALID,
			"this is no change of a room: give new NAME, add NAME CARD or remove NAME");
	const int code = makes ? make(&br->base, &room) : BR_OK;
	if (code != BR_OK)
		return code;
	int result = adds ? room_book_find(&br->storage, card, &room, error) : 0;
	if (result == 0)
		result = room_book_set(&br->storage, name, adds || makes ? &room : NULL, error);
	sodium_memzero(&room, sizeof(room));
	if (result == 0)
		return BR_OK;
	const bool invalid = result == -ENOENT || result == -EINVAL || result == -EEXIST;
	return operation_fail(&br->base, invalid ? BR_INVALID : BR_ERROR, "%s", error);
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
