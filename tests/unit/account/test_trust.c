// SPDX-License-Identifier: BSD-3-Clause
// The trust check, with contacts and marks as they come from the disk.
#include "endpoint/account/trust.h"
#include "endpoint/io/file_storage.h"
#include "lib/file/file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct file_storage files;
static struct contacts_store store = {.storage = &files.storage};
static char folder[64], path[96], marks_path[112], error[CONTACTS_ERROR_SIZE];
static struct reason why;
static char named[CONTACTS_NAME_MAX + 1]; // by the last check
static struct endpoint_contact alice, stranger;

static struct endpoint_contact person(uint8_t number)
{
	const uint8_t space[32] = {number}, identity[32] = {number, 1}, delivery[32] = {number, 2};
	struct endpoint_contact c;

	endpoint_contact_make(&c, space, identity, delivery);
	c.relay_count = c.relays[0].address_count = 1;
	assert_int_equal(endpoint_contact_address_parse("192.0.2.1", &c.relays[0].addresses[0]), 0);
	return c;
}

static int set_up(void **state)
{
	(void)state;
	snprintf(folder, sizeof(folder), "/tmp/test_trust_XXXXXX");
	assert_non_null(mkdtemp(folder));
	snprintf(path, sizeof(path), "%s/identity", folder);
	file_storage_init(&files, path);
	snprintf(path, sizeof(path), "%s/contacts", folder);
	snprintf(marks_path, sizeof(marks_path), "%s.marks", path);
	alice = person(1);
	stranger = person(2);
	return contacts_add(&store, "alice", &alice, &why);
}

static int tear_down(void **state)
{
	(void)state;
	unlink(path);
	unlink(marks_path);
	return rmdir(folder);
}

// Checks a peer who has proven the identity key of one card and the delivery key of another.
static enum trust check(const struct endpoint_contact *identity,
	const struct endpoint_contact *delivery, unsigned flags)
{
	const struct contacts_entry *entry;
	struct contacts book;

	assert_int_equal(contacts_load(&book, &files.storage, error), 0);
	const enum trust trust =
		trust_check(&book, identity != NULL ? identity->identity_key : NULL,
			delivery != NULL ? &delivery->peer : NULL, flags, &entry);
	snprintf(named, sizeof(named), "%s", entry != NULL ? entry->name : "");
	contacts_free(&book);
	return trust;
}

static const char *text_of(const char *file, char text[1024])
{
	size_t size;

	assert_int_equal(file_read(file, text, 1023, &size), 0);
	text[size] = 0;
	return text;
}

static void the_identity_key_decides(void **state)
{
	(void)state;
	assert_int_equal(
		check(&alice, &alice, TRUST_KNOWN_ONLY | TRUST_HYBRID_ONLY), TRUST_CONTACT);
	assert_int_equal(check(&alice, NULL, 0), TRUST_CONTACT);
	assert_int_equal(check(&alice, &stranger, 0), TRUST_CONTACT);
	assert_string_equal(named, "alice");
	assert_int_equal(check(&stranger, &alice, 0), TRUST_CHANGED);
	assert_string_equal(named, "alice");
	assert_int_equal(check(&stranger, &stranger, 0), TRUST_STRANGER);
	assert_string_equal(named, "");
	assert_int_equal(check(&stranger, NULL, TRUST_KNOWN_ONLY), TRUST_UNKNOWN_REFUSED);
	assert_int_equal(check(NULL, &stranger, TRUST_KNOWN_ONLY), TRUST_UNKNOWN_REFUSED);
	for (enum trust trust = TRUST_CONTACT; trust <= TRUST_DOWNGRADED; trust++)
		assert_int_equal(trust_admits(trust), trust <= TRUST_STRANGER);
}

static void no_downgrade_until_the_user_accepts(void **state)
{
	(void)state;
	char before[1024], after[1024];

	assert_int_equal(check(NULL, &alice, 0), TRUST_CONTACT);
	assert_int_equal(
		check(NULL, &alice, TRUST_HYBRID_ONLY | TRUST_INVITATION), TRUST_DOWNGRADED);
	assert_int_equal(check(NULL, &stranger, TRUST_HYBRID_ONLY), TRUST_DOWNGRADED);
	assert_int_equal(contacts_note_hybrid(&store, stranger.identity_key, &why), 0);
	assert_int_equal(access(marks_path, F_OK), -1);

	text_of(path, before);
	assert_int_equal(contacts_note_hybrid(&store, alice.identity_key, &why), 0);
	assert_string_equal(text_of(path, after), before);
	assert_int_equal(contacts_add(&store, "alice", &alice, &why), 0);
	assert_int_equal(check(NULL, &alice, 0), TRUST_DOWNGRADED);
	assert_int_equal(check(NULL, &alice, TRUST_INVITATION), TRUST_CONTACT);
	assert_int_equal(check(&alice, &alice, 0), TRUST_CONTACT);

	assert_int_equal(contacts_accept(&store, "alice", &alice, &why), 0);
	assert_int_equal(check(NULL, &alice, 0), TRUST_CONTACT);
}

static void an_edited_marks_file(void **state)
{
	(void)state;
	char text[1024], key[MARK_VALUE_SIZE];
	struct contacts book;

	sprintf(text, "\xef\xbb\xbflater = kept\r\n  hybrid=%s \r\n",
		marks_key(alice.identity_key, key));
	assert_int_equal(file_replace(marks_path, text, strlen(text), 0600), 0);
	assert_int_equal(check(NULL, &alice, 0), TRUST_DOWNGRADED);
	assert_int_equal(contacts_remove(&store, "alice", &why), 0);
	assert_non_null(strstr(text_of(marks_path, text), "later = kept\n"));
	assert_null(strstr(text, key));

	assert_int_equal(file_replace(marks_path, "\nblocked\n", 9, 0600), 0);
	assert_int_equal(contacts_load(&book, &files.storage, error), -EINVAL);
	assert_non_null(strstr(error, "contacts.marks, line 2"));
}

static void a_block_follows_the_contact(void **state)
{
	(void)state;
	const struct endpoint_contact renewed = person(3);
	char card[ENDPOINT_CONTACT_TEXT_SIZE];

	assert_int_equal(contacts_block(&store, "ALICE", true, &why), 0);
	assert_int_equal(check(&alice, &stranger, 0), TRUST_BLOCKED);
	assert_int_equal(check(NULL, &alice, TRUST_INVITATION), TRUST_BLOCKED);
	assert_int_equal(check(&stranger, &stranger, 0), TRUST_STRANGER);
	assert_int_equal(contacts_accept(&store, "alice", &renewed, &why), 0);
	assert_int_equal(check(&renewed, &renewed, 0), TRUST_BLOCKED);
	assert_int_equal(contacts_remove(&store, "alice", &why), 0);
	assert_int_equal(check(&renewed, NULL, 0), TRUST_BLOCKED);
	assert_int_equal(check(NULL, &renewed, 0), TRUST_BLOCKED);
	endpoint_contact_format(&renewed, card);
	assert_int_equal(contacts_block(&store, card, false, &why), 0);
	assert_int_equal(check(&renewed, &renewed, 0), TRUST_STRANGER);
}

static void a_stranger_is_blocked_as_shown(void **state)
{
	(void)state;
	char forms[MARK_FORMS][MARK_VALUE_SIZE], word[256];

	marks_key_forms(stranger.identity_key, forms);
	for (unsigned i = 0; i < MARK_FORMS; i++) {
		sprintf(word, " Unknown  %s\r\n", forms[i]);
		assert_int_equal(contacts_block(&store, word, true, &why), 0);
		assert_int_equal(check(&stranger, &stranger, 0), TRUST_BLOCKED);
		assert_int_equal(contacts_block(&store, word, false, &why), 0);
		assert_int_equal(check(&stranger, &stranger, 0), TRUST_STRANGER);
		assert_int_equal(contacts_block(&store, word, false, &why), -ENOENT);
	}
	assert_int_equal(contacts_block(&store, "alexandria", true, &why), -ENOENT);
	assert_true(marks_form_parse("unknown 1A2B3C4D", word));
	assert_string_equal(word, "1a2b 3c4d");
}

static void a_stranger_cannot_get_a_contact_blocked(void **state)
{
	(void)state;
	char forms[MARK_FORMS][MARK_VALUE_SIZE], word[ENDPOINT_CONTACT_TEXT_SIZE];

	marks_key_forms(alice.identity_key, forms);
	for (unsigned i = 0; i < MARK_FORMS; i++) {
		sprintf(word, "unknown %s", forms[i]);
		assert_int_equal(
			contacts_block(&store, word, true, &why), i % 2 == 0 ? -EEXIST : 0);
	}
	memcpy(stranger.identity_key, alice.identity_key, ENDPOINT_KEY_SIZE);
	endpoint_contact_format(&stranger, word);
	assert_int_equal(contacts_block(&store, word, true, &why), -EKEYREJECTED);
	assert_int_equal(check(&alice, &alice, 0), TRUST_CONTACT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_identity_key_decides),
		TEST(no_downgrade_until_the_user_accepts),
		TEST(an_edited_marks_file),
		TEST(a_block_follows_the_contact),
		TEST(a_stranger_is_blocked_as_shown),
		TEST(a_stranger_cannot_get_a_contact_blocked),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
