// SPDX-License-Identifier: BSD-3-Clause
// The keys of threads, the messages under them, and the list of messages that were shown.
#include "endpoint/account/private.h"
#include "endpoint/messages/seen.h"
#include "endpoint/messages/threaded.h"
#include "tests/unit/fixtures/memory_storage.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { NOW = 500000 * 3600, BOB = 1 };

static struct memory_storage memory;
static const struct br_storage storage = MEMORY_STORAGE(&memory);
static struct endpoint_contact bob = {.identity_key = {BOB}, .peer.delivery_key = {BOB}};
static struct contacts book;
static const uint8_t own[ENDPOINT_KEY_SIZE] = {9};
static char error[RECORD_ERROR_SIZE];
static bool hybrid;

static int clear(void **state)
{
	(void)state;
	memory_clear(&memory);
	contacts_free(&book);
	return 0;
}

static void add(enum threads_kind kind, unsigned peer, uint8_t key)
{
	struct threads_entry entry = {.kind = (uint8_t)kind,
		.own_identity = {9},
		.identity_key = {(uint8_t)peer, (uint8_t)(peer >> 8)}};

	memcpy(entry.delivery_key, entry.identity_key, ENDPOINT_KEY_SIZE);
	memset(entry.key, key, sizeof(entry.key));
	assert_int_equal(threads_add(&storage, &book, &entry, NOW, error), 0);
}

// Returns a letter for each key with Bob: the outgoing one first, or '-' for none.
static const char *keys(const uint8_t *identity, uint64_t now)
{
	static char text[16];
	struct threads threads;
	size_t length = 1;

	threads_load(&threads, &storage, now);
	const uint8_t *key = threads_sending_key(&threads, identity, &bob, &hybrid);
	text[0] = (char)(key != NULL ? key[0] : '-');
	for (size_t i = 0; i < threads.count; i++)
		if (threads_receives(&threads.entries[i], identity, &bob.peer))
			text[length++] = (char)threads.entries[i].key[0];
	text[length] = 0;
	threads_free(&threads);
	return text;
}

static void keys_age_and_leave_the_storage(void **state)
{
	(void)state;
	add(THREADS_OUTGOING, BOB, 'o');
	add(THREADS_FROM_STRANGER, BOB, 'i');
	assert_string_equal(keys(own, NOW + THREADS_SEND_S - 1), "oi");
	assert_string_equal(keys(own, NOW + THREADS_SEND_S), "-i");
	assert_string_equal(keys(own, NOW + THREADS_RECEIVE_S), "-");
	assert_string_equal(keys(own, NOW), "-");
	assert_true(hybrid);
	keys(own, NOW + THREADS_REMEMBER_S);
	assert_false(hybrid);
	add(THREADS_OUTGOING, BOB, 'o');
	assert_string_equal(keys(own, NOW - 86400), "-");
}

static void new_keys_replace_old_ones(void **state)
{
	(void)state;
	for (uint8_t key = 'a'; key <= 'f'; key++) {
		add(THREADS_OUTGOING, BOB, key);
		add(THREADS_FROM_STRANGER, BOB, key);
	}
	assert_string_equal(keys(own, NOW), "ffedc");
	assert_string_equal(keys((uint8_t[ENDPOINT_KEY_SIZE]){8}, NOW), "-");
	add(THREADS_OUTGOING, BOB, 0);
	assert_string_equal(keys(own, NOW), "-fedc");
	assert_int_equal(threads_forget(&storage, bob.identity_key, error), 0);
	assert_string_equal(keys(own, NOW), "-");
	assert_false(hybrid);
}

static void strangers_displace_only_strangers(void **state)
{
	for (size_t noted = 0; noted < 2; noted++) {
		clear(state);
		add(THREADS_OUTGOING, BOB, 'o');
		add(THREADS_FROM_STRANGER, BOB, 'i');
		if (noted)
			assert_int_equal(
				contacts_append(&book, "bob", &bob, (char[CONTACTS_ERROR_SIZE]){0}),
				0);
		for (unsigned i = 1; i <= THREADS_OF_STRANGERS; i++)
			add(THREADS_FROM_STRANGER, BOB + i, 's');
		assert_string_equal(keys(own, NOW), noted ? "oi" : "o");
	}
}

static void the_same_message_never_has_the_same_key_stream(void **state)
{
	const struct threaded message = {.id = {7}, .content = "at noon", .size = 7};
	uint8_t first[ENDPOINT_MESSAGE_MAX], second[ENDPOINT_MESSAGE_MAX];
	struct threaded opened;

	(void)state;
	const size_t size = threaded_seal(own, &message, first);
	threaded_seal(own, &message, second);
	assert_memory_not_equal(first + 26, second + 26, MESSAGE_ID_SIZE);
	assert_true(threaded_open(own, first, size, &opened));
	assert_memory_equal(&opened, &message, MESSAGE_ID_SIZE + 7);
	assert_false(threaded_open(bob.identity_key, first, size, &opened));
	for (size_t i = 0; i < size; i++) {
		first[i] ^= 1;
		assert_false(threaded_open(own, first, size, &opened));
		first[i] ^= 1;
	}
}

static void a_repeat_is_known_after_a_flood_a_restart_or_a_full_disk(void **state)
{
	static struct seen before, after;
	const uint8_t id[MESSAGE_ID_SIZE] = {1}, other[MESSAGE_ID_SIZE] = {2};
	const uint8_t *sender = bob.identity_key;

	(void)state;
	seen_add(&before, &storage, sender, id, true);
	for (unsigned i = 0; i < SEEN_MAX; i++)
		seen_add(&before, &storage, own, other, false);
	assert_true(seen_has(&after, &storage, sender, id));
	assert_false(seen_has(&after, &storage, sender, other));
	memory.full = true;
	seen_add(&after, &storage, sender, other, true);
	assert_true(seen_has(&after, &storage, sender, other));
}

#define TEST(name) cmocka_unit_test_teardown(name, clear)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(keys_age_and_leave_the_storage),
		TEST(new_keys_replace_old_ones),
		TEST(strangers_displace_only_strangers),
		TEST(the_same_message_never_has_the_same_key_stream),
		TEST(a_repeat_is_known_after_a_flood_a_restart_or_a_full_disk),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
