// SPDX-License-Identifier: BSD-3-Clause
// Reason codes, their fields and their sentences. The client's tests replace each sentence by "x".
#include "endpoint/client.h"
#include "endpoint/reasons.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/test_reasons.XXXXXX", text[REASON_SIZE];
static char *last[BR_MEMBER + 1]; // the JSON of the last event of each type
static struct br *br;

static bool on_event(void *context, const struct br_event *event)
{
	(void)context;
	assert_string_equal(br_event_text(event, "description"), "x");
	free(last[br_event_type(event)]);
	last[br_event_type(event)] = br_event_json(event);
	return true;
}

static bool replace(void *context, const struct br_event *item)
{
	(void)context;
	return br_reword(br, br_event_text(item, "reason"), "x") == BR_OK;
}

static int begin(void **state)
{
	(void)state;
	return mkdtemp(folder) == NULL || chdir(folder) != 0 ||
	       br_open(&br, "identity", on_event, NULL) != BR_OK ||
	       br_reasons(br, replace, NULL) != BR_OK;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
	(void)status, (void)kind, (void)walk;
	return remove(path);
}

static int end(void **state)
{
	(void)state;
	br_close(br);
	return nftw(folder, remove_one, 4, FTW_DEPTH | FTW_PHYS);
}

static void fails(int result, const char *reason)
{
	assert_int_not_equal(result, BR_OK);
	assert_string_equal(br_reason(br), reason);
	assert_string_equal(br_error(br), "x");
}

static void each_cause_has_its_code(void **state)
{
	struct br *bob;
	br_id id;

	(void)state;
	assert_int_equal(br_open(&bob, "bob", NULL, NULL), BR_OK);
	assert_int_equal(br_relay(bob, 0, "127.0.0.1:9", NULL), BR_OK);
	fails(br_reword(br, "NO_SUCH", "y"), "UNKNOWN_REASON");
	fails(br_set(br, "timeout", "0"), "SETTING_OUT_OF_RANGE");
	assert_string_equal(last[BR_NOTICE],
		"{\"reason\":\"SETTING_OUT_OF_RANGE\",\"setting\":\"timeout\",\"value\":\"0\","
		"\"least\":\"1\",\"most\":\"86400\"}");
	fails(br_devices(br, "list", NULL, NULL), "NO_IDENTITY");
	fails(br_sync(br, NULL), "NO_RELAY");
	fails(br_devices(br, "join", br_card(bob), NULL), "IDENTITY_IN_USE");
	assert_int_equal(br_relay(br, 0, "127.0.0.1:9", NULL), BR_OK);
	fails(br_send_text(br, "bob", "hi", 0, NULL), "UNKNOWN_RECIPIENT");
	fails(br_contact(br, "bob", replace, NULL), "UNKNOWN_CONTACT");
	fails(br_contact_add(br, "bob", "blindrelay:"), "BAD_CARD");
	fails(br_contact_add(br, "b b", br_card(bob)), "BAD_CONTACT_NAME");
	assert_int_equal(br_contact_add(br, "bob", br_card(bob)), BR_OK);
	fails(br_contact_add(br, "robert", br_card(bob)), "CONTACT_EXISTS");
	assert_string_equal(last[BR_NOTICE], "{\"reason\":\"CONTACT_EXISTS\",\"name\":\"bob\"}");
	fails(br_contact_add(br, "bob", br_card(br)), "IDENTITY_CHANGED");
	assert_int_equal(br_relay(bob, 0, "127.0.0.1:8", NULL), BR_OK);
	fails(br_contact_add(br, "bob", br_card(bob)), "CONTACT_MOVED");
	fails(br_send_text(br, "bob", "hi", BR_HIDDEN, NULL), "HIDDEN_NEEDS_KEY");
	fails(br_send_text(br, "bob", "hi", BR_QUEUE | BR_NOW, NULL), "QUEUE_BAD_FLAGS");
	fails(br_send_file(br, "bob", "missing", 0, NULL), "FILE_UNREADABLE");
	fails(br_room_join(br, "hall", NULL, 0, NULL), "UNKNOWN_ROOM");
	fails(br_lan(br, "find", NULL), "LAN_OFF");
	assert_int_equal(br_send_text(br, "bob", "hi", 0, &id), BR_OK);
	assert_int_equal(br_end(br, id), BR_OK);
	fails(br_wait(br, id, -1), "INTERRUPTED");
	assert_non_null(strstr(last[BR_FAILED], "\"reason\":\"INTERRUPTED\""));
	assert_string_equal(last[BR_DONE], "{\"code\":5,\"reason\":\"INTERRUPTED\"}");
	fails(br_wait(br, id + 1, 0), "UNKNOWN_OPERATION");
	assert_int_equal(br_set(br, "app", "org.example.other"), BR_OK);
	fails(br_sync(br, NULL), "IDENTITY_OF_OTHER_APP");
	br_close(bob);
}

struct faulty {
	const char *identity; // NULL: there is none
	int write_result;
	const char *reason;
};

static int read_faulty(void *context, const char *name, void **data, size_t *size)
{
	const struct faulty *faulty = context;

	if (faulty->identity == NULL || strcmp(name, "identity") != 0)
		return -ENOENT;
	*data = strdup(faulty->identity);
	*size = strlen(faulty->identity);
	return 0;
}

static int write_faulty(void *context, const char *name, const void *data, size_t size)
{
	(void)name, (void)data, (void)size;
	return ((const struct faulty *)context)->write_result;
}

static void each_fault_of_the_storage_has_its_code(void **state)
{
	struct faulty faults[] = {{NULL, -ENOSPC, "STORAGE_FULL"}, {NULL, -EROFS, "STORAGE_DENIED"},
		{NULL, -EIO, "STORAGE"}, {"junk\n", 0, "STORAGE_DAMAGED"},
		{"version = 3\n", 0, "STORAGE_TOO_NEW"}};
	struct br *client;

	(void)state;
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
		const struct br_storage storage = {
			.context = &faults[i], .read = read_faulty, .write = write_faulty};
		assert_int_equal(br_open_storage(&client, &storage, NULL, NULL), BR_OK);
		assert_int_equal(br_relay(client, 0, "127.0.0.1:9", NULL), BR_ERROR);
		assert_string_equal(br_reason(client), faults[i].reason);
		br_close(client);
	}
}

static void each_level_is_reworded_with_its_own_fields(void **state)
{
	const struct reason why =
		REASON_FROM(REASON(FOLDER_UNWRITABLE, "a", "{relay}"), ADDRESS_EXPOSED, "b");
	const char *reworded[REASON_COUNT] = {
		[REASON_FOLDER_UNWRITABLE] =
			"{what}! {detail} {detail|shell} {other} {other|shell} {",
		[REASON_ADDRESS_EXPOSED] = "{cause} <{relay}>"};

	(void)state;
	assert_string_equal(reason_format(&why, reworded, text),
		"cannot write into a! {relay} '{relay}' {other} {other|shell} { <b>");
}

static void long_values_are_cut_off(void **state)
{
	char value[REASON_SIZE + 8] = "";

	(void)state;
	for (size_t length = REASON_SIZE - 8; length < sizeof(value); length++) {
		memset(value, 'v', length);
		struct reason why = REASON(BAD_SETTING, value, "b", "c");
		for (unsigned i = 0; i <= REASON_EFFECTS_MAX; i++)
			why = REASON_FROM(why, NAME_FAILED, value);
		assert_int_equal(strlen(reason_format(&why, NULL, text)), REASON_SIZE - 1);
		assert_int_equal(why.code, REASON_BAD_SETTING);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_cause_has_its_code),
		cmocka_unit_test(each_fault_of_the_storage_has_its_code),
		cmocka_unit_test(each_level_is_reworded_with_its_own_fields),
		cmocka_unit_test(long_values_are_cut_off),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
