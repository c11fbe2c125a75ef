// SPDX-License-Identifier: BSD-3-Clause
// A client with its records in memory. It sends a text and a file on each transport with the same
// id, as after lost confirmations, and prints each outcome as JSON.
//
//     memory_peer RELAY RECEIVER'S-CARD RECEIVER'S-IDENTITY LARGE-FILE SMALL-FILE
#include "endpoint/client/base/private.h"
#include "endpoint/client/send/sending.h"
#include "tests/unit/fixtures/memory_storage.h"

static struct br *br;

static void demand(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "%s: %s\n", what, br_error(br));
	exit(1);
}

static bool print_outcome(void *context, const struct br_event *event)
{
	char *json = br_event_type(event) >= BR_DELIVERED ? br_event_json(event) : NULL;

	(void)context;
	if (json != NULL)
		puts(json);
	free(json);
	return true;
}

static void send_as(
	uint8_t number, __typeof__(br_send_text) *send, const char *what, unsigned flags)
{
	br_id id;

	demand(send(br, "receiver", what, flags, &id) == BR_OK, what);
	memset(((struct sending *)TAILQ_FIRST(&br->operations))->id, number, MESSAGE_ID_SIZE);
	demand(br_wait(br, id, -1) == BR_OK, what);
}

static void check_presence(void)
{
	const char *path = br->base.settings.identity;
	int shown = presence_announce(path, PRESENCE_TALKS);

	demand(presence_seen(path, PRESENCE_TALKS), "presence is not seen");
	presence_withdraw(&shown);
	demand(!presence_seen(path, PRESENCE_TALKS), "presence stays");
}

int main(int argc, char **argv)
{
	static struct memory_storage memory;
	const struct br_storage storage = MEMORY_STORAGE(&memory);
	struct br *receiver;

	demand(argc == 6 && br_open_storage(&br, &storage, NULL, NULL) == BR_OK, "open");
	demand(br_relay(br, 0, argv[1], NULL) == BR_OK, "relay");
	demand(br_contact_add(br, "receiver", argv[2]) == BR_OK, "contact");
	demand(br_open(&receiver, argv[3], NULL, NULL) == BR_OK, "receiver");
	demand(br_contact_add(receiver, "memory", br_card(br)) == BR_OK, "receiver's contact");
	br_close(receiver);
	br_close(br);

	demand(br_open_storage(&br, &storage, print_outcome, NULL) == BR_OK, "open again");
	check_presence();
	send_as(1, br_send_text, "once", BR_NOW);
	send_as(1, br_send_text, "once", BR_BY_ADDRESS);
	send_as(1, br_send_text, "once", BR_NOW);
	send_as(1, br_send_text, "once", BR_LATER);
	send_as(2, br_send_file, argv[4], BR_NOW);
	send_as(2, br_send_file, argv[4], BR_NOW);
	send_as(2, br_send_file, argv[5], BR_NOW);
	send_as(2, br_send_file, argv[5], BR_LATER);
	send_as(3, br_send_text, "last", BR_LATER);
	br_close(br);
	memory_clear(&memory);
	return 0;
}
