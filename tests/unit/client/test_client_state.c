// SPDX-License-Identifier: BSD-3-Clause
// An open client parses its contacts only after a change, and misses no change.
// wrap: contact_parse_stored wrap: file_private_read
#include "endpoint/account/trust.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/base/private.h"
#include "endpoint/contact/stored_card.h"
#include "lib/file/file.h"
#include "tests/unit/fixtures/memory_storage.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <ftw.h>
#include <unistd.h>

static char folder[32];
static struct memory_storage memory;
static struct br *br, *other; // share one storage
static unsigned parses, reads;

__typeof__(contact_parse_stored) __real_contact_parse_stored, __wrap_contact_parse_stored;
int __wrap_contact_parse_stored(const char *text, struct endpoint_contact *out)
{
	parses++;
	return __real_contact_parse_stored(text, out);
}

__typeof__(file_private_read) __real_file_private_read, __wrap_file_private_read;
int __wrap_file_private_read(const char *path, size_t most, char **text, size_t *size)
{
	const int result = __real_file_private_read(path, most, text, size);

	reads += result == 0;
	return result;
}

static struct endpoint_contact person(uint8_t number)
{
	const uint8_t seed[ENDPOINT_KEY_SIZE] = {number};
	struct endpoint_contact card;

	endpoint_contact_make(&card, seed, seed, seed);
	card.relay_count = 1;
	assert_true(settings_parse_addresses("192.0.2.1", &card.relays[0]));
	return card;
}

// number: of the person whose card goes with the action; 0: none.
static void change(struct br *client, const char *name, const char *action, uint8_t number)
{
	const struct endpoint_contact card = person(number);
	char text[ENDPOINT_CONTACT_TEXT_SIZE];

	endpoint_contact_format(&card, text);
	assert_int_equal(br_contact_change(client, name, action, number ? text : NULL), BR_OK);
}

// Returns an enum trust, or -1 if the contacts cannot be read.
static int trust_of(uint8_t number)
{
	const struct endpoint_contact card = person(number);
	const struct contacts *book;

	if (operation_contacts(&br->base, &book) != BR_OK)
		return -1;
	const enum trust trust = trust_check(book, card.identity_key, &card.peer, 0, NULL);
	contacts_release(book);
	return (int)trust;
}

static int fill(void)
{
	change(other, "one", "add", 1);
	change(other, "two", "add", 2);
	return trust_of(1) != TRUST_CONTACT;
}

static int in_files(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/test_state.XXXXXX");
	return mkdtemp(folder) == NULL || chdir(folder) != 0 ||
	       br_open(&br, "identity", NULL, NULL) || br_open(&other, "identity", NULL, NULL) ||
	       fill();
}

static int in_memory(void **state)
{
	const struct br_storage storage = MEMORY_STORAGE(&memory);

	(void)state;
	folder[0] = 0;
	return br_open_storage(&br, &storage, NULL, NULL) ||
	       br_open_storage(&other, &storage, NULL, NULL) || fill();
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
	br_close(other);
	memory_clear(&memory);
	return folder[0] != 0 ? nftw(folder, remove_one, 4, FTW_DEPTH | FTW_PHYS) : 0;
}

static void blocks_and_own_changes_parse_no_card(void **state)
{
	(void)state;
	parses = 0;
	change(other, "one", "block", 0);
	assert_int_equal(trust_of(1), TRUST_BLOCKED);
	change(other, "one", "unblock", 0);
	change(other, "two", "block", 0); // the record has the same size again
	assert_int_equal(trust_of(1), TRUST_CONTACT);
	assert_int_equal(trust_of(2), TRUST_BLOCKED);
	change(br, "three", "add", 3);
	change(br, "ONE", "remove", 0);
	assert_int_equal(trust_of(1), TRUST_STRANGER);
	assert_int_equal(trust_of(3), TRUST_CONTACT);
	assert_int_equal(parses, 0);
}

static void clients_keep_each_others_changes(void **state)
{
	const struct contacts *held;

	(void)state;
	assert_int_equal(operation_contacts(&br->base, &held), BR_OK);
	change(other, "one", "accept", 3);
	change(br, "two", "remove", 0);
	change(other, "four", "add", 4);
	for (uint8_t i = 1; i <= 4; i++)
		assert_int_equal(trust_of(i), i > 2 ? TRUST_CONTACT : TRUST_STRANGER);
	assert_non_null(contacts_find_name(held, "two"));
	contacts_release(held);
}

static void unchanged_files_are_not_read(void **state)
{
	char card[ENDPOINT_CONTACT_TEXT_SIZE];

	(void)state;
	assert_int_equal(br_relay(other, 0, "192.0.2.1", NULL), BR_OK);
	snprintf(card, sizeof(card), "%s", br_card(br));
	reads = 0;
	assert_string_equal(br_card(br), card);
	assert_int_equal(trust_of(1), TRUST_CONTACT);
	assert_int_equal(reads, 0);
	assert_int_equal(br_relay(other, 0, "192.0.2.2", NULL), BR_OK);
	assert_string_not_equal(br_card(br), card);
	assert_int_equal(br_set(br, "app", "org.example.other"), BR_OK);
	assert_null(br_card(br));
}

static void changes_by_hand_apply(void **state)
{
	(void)state;
	change(br, "one", "block", 0);
	assert_int_equal(unlink("contacts.marks"), 0);
	assert_int_equal(trust_of(1), TRUST_CONTACT);
	assert_int_equal(truncate("contacts", 100), 0);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(trust_of(1), -1);
	assert_int_equal(truncate("contacts", 0), 0);
	assert_int_equal(trust_of(1), TRUST_STRANGER);
}

static void a_failed_write_changes_nothing(void **state)
{
	(void)state;
	memory.full = true;
	assert_int_equal(br_contact_change(br, "one", "block", NULL), BR_ERROR);
	assert_int_equal(trust_of(1), TRUST_CONTACT);
}

static void a_stored_card_with_a_bad_key_gets_no_message(void **state)
{
	struct endpoint_contact card = person(3);
	char text[ENDPOINT_CONTACT_TEXT_SIZE], line[2 * ENDPOINT_CONTACT_TEXT_SIZE];

	(void)state;
	memset(card.identity_key, 0, ENDPOINT_KEY_SIZE);
	endpoint_contact_format(&card, text);
	memory_write(&memory, "contacts", line, (size_t)sprintf(line, "bad = %s\n", text));
	assert_int_equal(br_send_text(br, "bad", "hello", 0, NULL), BR_INVALID);
}

static bool has_changed;

static bool tell_change(void *context, const char *name)
{
	(void)context, (void)name;
	return has_changed;
}

static int count_read(void *context, const char *name, void **data, size_t *size)
{
	reads++;
	return memory_read(context, name, data, size);
}

static void a_watched_storage_is_read_only_after_a_change(void **state)
{
	(void)state;
	br->storage.read = count_read;
	reads = 0;
	assert_int_equal(trust_of(1), TRUST_CONTACT);
	assert_int_not_equal(reads, 0);
	br_watch_storage(br, tell_change);
	reads = 0;
	assert_int_equal(trust_of(1), TRUST_CONTACT);
	assert_int_equal(reads, 0);
	change(other, "one", "block", 0);
	has_changed = true;
	assert_int_equal(trust_of(1), TRUST_BLOCKED);
}

static bool copy_text(void *out, const struct br_event *event)
{
	memcpy(out, br_event_data(event), (size_t)br_event_number(event, "bytes"));
	return true;
}

static void the_inbox_confirms_only_what_it_has_stored(void **state)
{
	const struct endpoint_contact card = person(1);
	const struct arrival_from from = {.identity_key = card.identity_key};
	char texts[3][4] = {"old", "a\0b", "\xff\xfe!"}, got[4] = "";

	(void)state;
	assert_int_equal(br_set(br, "inbox", "yes"), BR_OK);
	for (unsigned i = 0; i < 3; i++)
		assert_true(arrival_text(&br->base, &from, texts[i], 3));
	memory.full = true;
	assert_false(arrival_text(&br->base, &from, texts[0], 3));
	memory.full = false;
	memory_write(&memory, "message-0", NULL, 0); // as after a crash in br_inbox_done
	for (unsigned i = 1; i < 3; i++) {
		assert_int_equal(br_inbox_done(br, i + 1), BR_OK); // not the oldest
		assert_int_equal(br_inbox(other, copy_text, got), BR_OK);
		assert_memory_equal(got, texts[i], 3);
		assert_int_equal(br_inbox_done(br, i), BR_OK);
	}
	got[0] = 0;
	assert_int_equal(br_inbox(other, copy_text, got), BR_OK);
	assert_string_equal(got, "");
}

static bool remove_damaged(void *client, const struct br_event *event)
{
	assert_int_equal(br_event_type(event), BR_NOTICE);
	assert_string_equal(br_event_text(event, "reason"), "MESSAGE_DAMAGED");
	assert_int_equal(br_inbox_done(client, br_event_number(event, "number")), BR_OK);
	return true;
}

static void a_damaged_message_holds_up_no_other(void **state)
{
	const struct endpoint_contact card = person(1);
	const struct arrival_from from = {.identity_key = card.identity_key};
	char texts[2][4] = {"one", "two"}, got[4] = "";

	(void)state;
	assert_int_equal(br_set(br, "inbox", "yes"), BR_OK);
	for (unsigned i = 0; i < 2; i++)
		assert_true(arrival_text(&br->base, &from, texts[i], 3));
	memory_write(&memory, "message-0", "{\"text\":\"o", 10);
	assert_int_equal(br_inbox(other, remove_damaged, other), BR_OK);
	assert_int_equal(br_inbox(other, copy_text, got), BR_OK);
	assert_string_equal(got, "two");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			blocks_and_own_changes_parse_no_card, in_files, end),
		cmocka_unit_test_setup_teardown(
			blocks_and_own_changes_parse_no_card, in_memory, end),
		cmocka_unit_test_setup_teardown(clients_keep_each_others_changes, in_files, end),
		cmocka_unit_test_setup_teardown(clients_keep_each_others_changes, in_memory, end),
		cmocka_unit_test_setup_teardown(unchanged_files_are_not_read, in_files, end),
		cmocka_unit_test_setup_teardown(
			a_watched_storage_is_read_only_after_a_change, in_memory, end),
		cmocka_unit_test_setup_teardown(
			the_inbox_confirms_only_what_it_has_stored, in_memory, end),
		cmocka_unit_test_setup_teardown(
			a_damaged_message_holds_up_no_other, in_memory, end),
		cmocka_unit_test_setup_teardown(changes_by_hand_apply, in_files, end),
		cmocka_unit_test_setup_teardown(a_failed_write_changes_nothing, in_memory, end),
		cmocka_unit_test_setup_teardown(
			a_stored_card_with_a_bad_key_gets_no_message, in_memory, end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
