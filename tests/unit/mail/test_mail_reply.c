// SPDX-License-Identifier: BSD-3-Clause
// The edges of reply keys: long bursts, long texts, former releases, expiry and damaged records.
// The relay gives one item until a test moves the clock.
#include "endpoint/mail/private.h"
#include "tests/unit/fixtures/mail_world.h"
#include "tests/unit/fixtures/memory_storage.h"

static struct memory_storage memories[2];
static const struct br_storage storages[2] = {
	MEMORY_STORAGE(&memories[0]), MEMORY_STORAGE(&memories[1])};
static struct mail_store stores[2] = {{.storage = &storages[0]}, {.storage = &storages[1]}};

static int set_up(void **state)
{
	begin(state);
	w.alice.store = &stores[0];
	w.bob.store = &stores[1];
	fetch(&w.alice);
	fetch(&w.bob);
	return 0;
}

static int tear_down(void **state)
{
	memory_clear(&memories[0]);
	memory_clear(&memories[1]);
	return end(state);
}

// Uses up the item, and gives Alice a key of Bob.
static void greet(void)
{
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	exchange(&w.bob);
	exchange(&w.alice);
}

// Sends a text to Bob, and returns the ids in its letter.
static struct letter_ids send_text(const char *text)
{
	const struct letter_owner owner = {w.bob.identity_seed, w.bob.keys.identity, NULL};
	struct pqxdh agreement;
	struct letter_ids ids;

	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_NO_TROUBLE);
	const struct relay_letter *letter = &w.relay->letters[w.relay->letter_count - 1];
	assert_int_equal(letter_read_ids(letter->bytes, services_letter_size[letter->size], &owner,
				 &agreement, &ids),
		0);
	return ids;
}

static bool bob_opens(const struct letter_ids *ids)
{
	struct mail_state state = load(&w.bob);
	uint8_t secret[MAIL_KEY_SIZE];

	assert_true(letter_has_reply_key(ids));
	const bool opens = mail_reply_find(w.bob.mail, &state, &w.alice.keys, ids, secret);
	save(&w.bob, &state);
	return opens;
}

static struct memory_record *bobs_book(void)
{
	char name[32];

	snprintf(name, sizeof(name), "reply-keys-%u", w.alice.keys.identity[0] % REPLY_BOOKS);
	return memory_find(&memories[1], name);
}

static void test_answer_closes_a_long_burst(void **unused)
{
	enum { BURST = 70 };
	struct letter_ids ids[BURST];

	(void)unused;
	greet();
	for (unsigned i = 0; i < BURST; i++)
		ids[i] = send_text("more");
	exchange(&w.bob);
	assert_int_equal(w.bob.texts, 1 + BURST);
	for (unsigned i = 0; i < BURST; i++)
		assert_false(bob_opens(&ids[i]));
}

// The clock has not passed the secrets that were used after the backup.
static void test_restored_sender_in_the_same_second_sends_again(void **unused)
{
	struct memory_storage backup = {0};

	(void)unused;
	greet();
	memory_copy_all(&backup, &memories[0]);
	(void)send_text("first");
	exchange(&w.bob);
	memory_copy_all(&memories[0], &backup);
	memory_clear(&backup);
	(void)send_text("second");
	exchange(&w.bob);
	assert_int_equal(w.bob.asked, 1);
	exchange(&w.alice);
	exchange(&w.bob);
	assert_string_equal(w.bob.text, "second");
}

static void let_alice_hear(const struct letter_content *content)
{
	struct mail_state state = load(&w.alice);

	mail_reply_hear(w.alice.mail, &state, &w.bob.keys, &(struct letter_ids){0}, content);
	save(&w.alice, &state);
}

static void test_request_without_a_note_ends_the_key(void **unused)
{
	(void)unused;
	greet();
	let_alice_hear(&(struct letter_content){.kind = 'a', .time = w.relay->now});
	assert_int_equal(send_text("without a key").item, 0);
}

static void test_replayed_note_brings_no_former_key_back(void **unused)
{
	struct reply_note former = {.key.id = 1, .has_parts = true};
	uint8_t note[REPLY_NOTE_MAX];

	(void)unused;
	greet();
	let_alice_hear(&(struct letter_content){.kind = 'r',
		.time = w.relay->now - 1,
		.note = note,
		.note_size = (uint16_t)reply_note_build(note, &former)});
	assert_int_not_equal(send_text("still").item, 0);
	exchange(&w.bob);
	assert_string_equal(w.bob.text, "still");
}

static void test_texts_of_each_length_are_closed(void **unused)
{
	static char text[SERVICES_LETTER_MAX];
	enum { LONGEST = SERVICES_LETTER_MAX - LETTER_FORMAT_2_OVERHEAD };
	static const unsigned lengths[] = {
		2260, LONGEST - 180, LONGEST - 30, LONGEST - 29, LONGEST};

	(void)unused;
	greet();
	for (unsigned i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
		memset(text, 'x', lengths[i]);
		const struct letter_ids ids = send_text(text);
		assert_true(bob_opens(&ids));
		exchange(&w.bob);
		assert_int_equal(w.bob.texts, 2 + i);
		assert_false(bob_opens(&ids));
	}
}

static void test_note_closes_a_lost_letter(void **unused)
{
	(void)unused;
	greet();
	const struct letter_ids lost = send_text("lost");
	w.relay->letter_count--;
	w.relay->now += 60;
	const struct letter_ids later = send_text("with an item");
	assert_false(letter_has_reply_key(&later));
	assert_true(bob_opens(&lost));
	exchange(&w.bob);
	assert_false(bob_opens(&lost));
}

static void test_sweep_wipes_without_an_answer(void **unused)
{
	(void)unused;
	greet();
	const struct letter_ids ids = send_text("unanswered");
	fetch(&w.bob);
	assert_true(bob_opens(&ids));
	w.relay->now += MAIL_DAY;
	fetch(&w.bob);
	assert_false(bob_opens(&ids));
	w.relay->now += MAIL_KEY_LIFE + MAIL_DAY;
	fetch(&w.bob);
	struct mail_state state = load(&w.bob);
	assert_null(mail_store_replies(&stores[1], w.alice.keys.identity[0] % REPLY_BOOKS)->peers);
	save(&w.bob, &state);
}

static void test_strangers_leave_no_keys(void **unused)
{
	(void)unused;
	w.bob.trust = MAIL_TRUST_STRANGER;
	greet();
	assert_null(bobs_book()->data);
	assert_int_equal(send_text("again").item, 0);
}

static void test_outdated_bundle_does_not_turn_reply_keys_off(void **unused)
{
	(void)unused;
	greet();
	announce_flags(&w.bob, BUNDLE_READS_FORMAT_2 | BUNDLE_READS_RECORDS);
	const struct letter_ids ids = send_text("with a reply key");
	assert_true(letter_has_reply_key(&ids));
}

static void test_damaged_book_costs_a_request(void **unused)
{
	(void)unused;
	greet();
	((uint8_t *)bobs_book()->data)[100] ^= 1;
	(void)send_text("twice");
	exchange(&w.bob);
	assert_int_equal(w.bob.asked, 1);
	exchange(&w.alice);
	exchange(&w.bob);
	assert_string_equal(w.bob.text, "twice");
}

static void test_later_version_is_left_alone(void **unused)
{
	(void)unused;
	greet();
	uint8_t *data = bobs_book()->data;
	const size_t size = bobs_book()->size - MAIL_KEY_SIZE;
	data[strlen("blindrelay-reply-keys\n") + 3]++;
	mail_state_checksum(data, size, data + size);
	struct mail_state state = load(&w.bob);
	mail_store_replies(&stores[1], w.alice.keys.identity[0] % REPLY_BOOKS)->changed = true;
	assert_int_equal(mail_store_close(&state), -EPROTONOSUPPORT);
	assert_non_null(strstr(stores[1].message, "later release"));
	assert_ptr_equal(bobs_book()->data, data);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_answer_closes_a_long_burst),
		TEST(test_restored_sender_in_the_same_second_sends_again),
		TEST(test_request_without_a_note_ends_the_key),
		TEST(test_replayed_note_brings_no_former_key_back),
		TEST(test_texts_of_each_length_are_closed),
		TEST(test_note_closes_a_lost_letter),
		TEST(test_sweep_wipes_without_an_answer),
		TEST(test_strangers_leave_no_keys),
		TEST(test_outdated_bundle_does_not_turn_reply_keys_off),
		TEST(test_damaged_book_costs_a_request),
		TEST(test_later_version_is_left_alone),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
