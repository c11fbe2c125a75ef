// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the records of the durable inbox. Held: a text has as many bytes as it says, and a
// removed message does not return.
//
// topic: mail
// inputs: 300
#include "endpoint/client.h"
#include "endpoint/engine/mailbox.h"
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/memory_storage.h"

static bool read_message(void *number, const struct br_event *event)
{
	*(int64_t *)number = br_event_number(event, "number");
	free(br_event_json(event));
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct memory_storage memory;
	const struct br_storage storage = MEMORY_STORAGE(&memory);
	json_t *message = json_pack("{s:s,s:s}", "identity_key", "key", "card", "card");
	char error[RECORD_ERROR_SIZE];
	int64_t number = -1;
	struct br *br;

	DEMAND(br_open_storage(&br, &storage, NULL, NULL) == BR_OK);
	DEMAND(mailbox_add(&storage, message, error) == 0);
	memory_write(&memory, "message-0", data, size);
	if (br_inbox(br, read_message, &number) == BR_OK)
		DEMAND(br_inbox_done(br, number) == BR_OK && mailbox_is_empty(&storage));
	memory_write(&memory, "cards", data, size);
	(void)mailbox_add_card(&storage, message, error);
	memory_write(&memory, "cards", NULL, 0);
	memory_write(&memory, "inbox", data, size);
	if (mailbox_add(&storage, message, error) == 0)
		DEMAND(!mailbox_is_empty(&storage));
	json_decref(message);
	br_close(br);
	memory_clear(&memory);
	return 0;
}
