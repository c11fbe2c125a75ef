// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the record of rooms. Each room in it has a card that parses to the same room.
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

static bool check(void *context, const char *name, const struct endpoint_contact *room)
{
	struct endpoint_contact again;
	char card[ROOM_CARD_SIZE];

	(void)context, (void)name;
	if (!room_card_format(room, card) || !room_card_parse(card, &again) ||
		memcmp(&again.peer, &room->peer, sizeof(again.peer)) != 0)
		abort();
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct br_storage storage = {
		.context = &(struct input){data, size}, .read = read_input};
	struct reason why = {0};

	if (sodium_init() < 0 || (room_book_each(&storage, check, NULL, &why) != 0 &&
					 why.code == REASON_UNSPECIFIED))
		abort();
	return 0;
}
