// SPDX-License-Identifier: BSD-3-Clause
// The functions of client.h that need no relay: settings, contacts, limits and the loop's rules.
#include "endpoint/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/test_client.XXXXXX";
static struct br *br;
static unsigned failures, ends;

static bool on_event(void *context, const struct br_event *event)
{
	(void)context;
	if (br_event_type(event) == BR_NOTICE) {
		assert_int_equal(br_set(br, "fails", "again"), BR_INVALID);
		br_close(br); // is ignored
	}
	failures += br_event_type(event) == BR_FAILED;
	if (br_event_type(event) == BR_DONE) {
		ends++;
		assert_int_equal(br_wait(br, 0, 0), BR_INVALID);
	}
	return true;
}

static int begin(void **state)
{
	(void)state;
	// The relative path has to outlast the second chdir: no file can be made there.
	return mkdtemp(folder) == NULL || chdir(folder) != 0 ||
	       br_open(&br, "identity", on_event, NULL) != BR_OK || chdir("/proc") != 0;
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

static void refused(int result, const char *words)
{
	assert_int_equal(result, BR_INVALID);
	assert_non_null(strstr(br_error(br), words));
}

static void a_wrong_setting_is_named_and_changes_nothing(void **state)
{
	(void)state;
	refused(br_set(br, NULL, "red"), "NULL");
	refused(br_send_text(br, "me", NULL, 0, NULL), "NULL");
	refused(br_contact_add(br, NULL, "card"), "NULL");
	refused(br_contacts(br, NULL, NULL), "NULL");
	refused(br_names(br, NULL, NULL), "NULL");
	refused(br_name(br, "claim", NULL, NULL, NULL), "NULL");
	refused(br_name(br, "take", "alice", NULL, NULL), "claim NAME");
	refused(br_outbox(br, NULL, NULL), "NULL");
	refused(br_set(br, "colour", "red"), "no setting");
	refused(br_set(br, "timeout", "0"), "from 1 to 86400");
	refused(br_set(br, "limit", "-1"), "give a number");
	refused(br_set(br, "known", "perhaps"), "yes or no");
	refused(br_set(br, "relay", "127.0.0.1 0.0.0.0"), "HOST");
	assert_int_equal(br_set(br, "Known", "YES"), BR_OK);
	refused(br_listen(br, NULL), "no relay");
}

static bool count_blocked(void *context, const struct br_event *item)
{
	assert_string_equal(br_event_text(item, "name"), "me");
	*(int64_t *)context += br_event_number(item, "blocked");
	return true;
}

static void contacts_are_stored(void **state)
{
	int64_t blocked = 0;

	(void)state;
	assert_null(br_card(br));
	refused(br_relay(br, 1, "127.0.0.1:9", NULL), "no first relay");
	assert_int_equal(
		br_relay(br, 0, "127.0.0.1:8", "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBA="),
		BR_OK);
	const size_t with_key = strlen(br_card(br));
	assert_int_equal(br_relay(br, 0, "127.0.0.1:8", NULL), BR_OK);
	assert_int_equal(strlen(br_card(br)), with_key);
	assert_int_equal(br_relay(br, 0, " 127.0.0.1:9\r\n", NULL), BR_OK);
	assert_true(strlen(br_card(br)) < with_key);
	assert_int_equal(br_contact_add(br, "me", br_card(br)), BR_OK);
	refused(br_contact_change(br, "me", "unremove", NULL), "no action");
	for (int i = 0; i < 2; i++) {
		assert_int_equal(
			br_contact_change(br, "me", i == 0 ? "block" : "unblock", NULL), BR_OK);
		assert_int_equal(br_contacts(br, count_blocked, &blocked), BR_OK);
		assert_int_equal(blocked, 1);
	}
}

static void operations_are_bounded_and_each_ends_once(void **state)
{
	br_id id, none;

	(void)state;
	refused(br_send_text(br, "me", "x", BR_NOW | BR_LATER, NULL), "only one");
	for (int i = 0; i < 1024; i++) {
		assert_int_equal(br_send_text(br, "me", "x", 0, &id), BR_OK);
		assert_int_equal(br_end(br, id), BR_OK);
	}
	assert_int_equal(br_sync(br, &none), BR_ERROR);
	assert_int_equal(none, 0);
	assert_int_equal(br_wait(br, 0, -1), BR_OK);
	assert_int_equal(failures, 1024);
	assert_int_equal(ends, 1024);
	assert_int_equal(br_wait(br, id, 0), BR_STOPPED);
	refused(br_wait(br, id + 1, 0), "BR_DONE");
	assert_int_equal(br_process(br), -1);
	assert_int_equal(br_listen(br, &id), BR_OK);
	assert_int_equal(br_wait(br, id, 0), BR_RUNNING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_wrong_setting_is_named_and_changes_nothing),
		cmocka_unit_test(contacts_are_stored),
		cmocka_unit_test(operations_are_bounded_and_each_ends_once),
	};
	return cmocka_run_group_tests(tests, begin, end);
}
