// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the record of rooms, and as a room's entries. Each room has invitations that parse
// to the same room, and no unsigned entry is taken.
//
// topic: rooms
#include "endpoint/account/room_book.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
	const uint8_t *data;
	size_t size;
};

static int read_input(void *context, const char *name, void **data, size_t *size)
{
	const struct input *input = context;

	(void)name;
	*size = input->size;
	*data = malloc(*size + 1);
	if (*data == NULL)
		abort();
	memcpy(*data, input->data, *size);
	return 0;
}

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void check(const struct room_record *room)
{
	struct room_record again = {0};
	char text[ROOM_INVITATION_SIZE];
	unsigned position = 0;

	do {
		room_invitation_write(room, &position, text);
		require(room_invitation_command(text) != NULL &&
			room_card_parse(text, &again.card) && room_text_read(&again, text, false));
	} while (position < room->count);
	require(memcmp(&again.card.peer, &room->card.peer, sizeof(again.card.peer)) == 0 &&
		again.count == room->count &&
		room_record_weight(&again) == room_record_weight(room));
	room_record_free(&again);
}

static void check_entries(const uint8_t *data, size_t size)
{
	static const uint8_t seed[ENDPOINT_KEY_SIZE] = {1};
	struct room_record room = {0};

	endpoint_contact_make(&room.card, seed, seed, seed);
	room.card.relay_count = room.card.relays[0].address_count = 1;
	require(endpoint_contact_address_parse("192.0.2.1", &room.card.relays[0].addresses[0]) ==
		0);
	(void)room_record_read(&room, data, size, true);
	require(room.count == 0);
	(void)room_record_read(&room, data, size, false);
	check(&room);
	room_record_free(&room);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct br_storage storage = {
		.context = &(struct input){data, size}, .read = read_input};
	struct reason why = {0};
	struct room_book book;

	require(sodium_init() >= 0);
	const int result = room_book_open(&book, &storage, false, &why);
	require(result == 0 || why.code != REASON_UNSPECIFIED);
	for (size_t i = 0; result == 0 && i < book.count; i++)
		check(&book.rooms[i].record);
	require(room_book_close(&book, false, &why) == 0);
	check_entries(data, size);
	return 0;
}
