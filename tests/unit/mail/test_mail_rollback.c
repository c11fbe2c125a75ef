// SPDX-License-Identifier: BSD-3-Clause
// Each letter begins a new thread: what that means for restored disks, prekeys and older senders.
#include "tests/unit/fixtures/mail_world.h"
#include "tests/unit/fixtures/later_letter.h"

enum { DAY = 86400, MONTH = RELAY_EPOCHS * 3600 };

static void restore(struct person *p, struct mail_state *snapshot)
{
	snapshot->changed = true;
	save(p, snapshot);
	begin_core(p);
	w.relay->now += 60;
}

// Letters are mostly padding, so two with one key stream are equal in most places.
static void assert_no_shared_key_stream(void)
{
	for (unsigned a = 0; a < w.relay->letter_count; a++)
		for (unsigned b = 0; b < a; b++)
			for (size_t at = 0; at < services_letter_size[w.relay->letters[a].size];
				at += 16)
				assert_memory_not_equal(w.relay->letters[a].bytes + at,
					w.relay->letters[b].bytes + at, 16);
}

static void test_sender_restored(void **state)
{
	static const uint8_t which[32] = {1};

	(void)state;
	fetch(&w.bob);
	fetch(&w.alice);
	say(&w.alice, &w.bob, "hello");
	fetch(&w.bob);
	say(&w.bob, &w.alice, "this wants a receipt");
	fetch(&w.alice);
	for (unsigned i = 0; i < 2; i++) {
		struct mail_state snapshot = load(&w.alice);
		say(&w.alice, &w.bob, i == 0 ? "one" : "two");
		mail_post_file(w.alice.mail, "photo.jpg", 0, which);
		dialog(&w.alice, MAIL_CONTACT, &w.bob, 0);
		restore(&w.alice, &snapshot);
	}
	assert_int_equal(w.relay->letter_count, 2 * 3); // text, receipt, file
	assert_no_shared_key_stream();
	w.bob.has_folder = true;
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 3);
	assert_int_equal(w.bob.files, 2);
	assert_int_equal(w.bob.receipts, 1);
	assert_int_equal(w.bob.unreadable, 0);
}

static void renew_bobs_prekeys(void)
{
	w.relay->bundles[0].items = 0;
	w.relay->now += 2 * DAY;
	fetch(&w.bob);
	assert_int_equal(w.relay->bundles[0].version, 2);
}

static void lose_prekeys(void)
{
	memset(w.relay->bundles, 0, sizeof(w.relay->bundles));
	w.relay->bundle_count = 0;
	w.relay->now += 60;
}

// The relay serves prekeys whose secrets are not in the snapshot.
static void test_recipient_restored(void **state)
{
	(void)state;
	w.relay->now -= w.relay->now % MONTH;
	fetch(&w.bob);
	struct mail_state snapshot = load(&w.bob);
	renew_bobs_prekeys();
	restore(&w.bob, &snapshot);
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

// A snapshot brings its clock back, so its next bundle looks older than the one that Alice knows.
static void test_recipient_restored_with_its_clock(void **state)
{
	(void)state;
	w.relay->now -= w.relay->now % MONTH;
	fetch(&w.bob);
	struct mail_state snapshot = load(&w.bob);
	const uint32_t then = w.relay->now;
	renew_bobs_prekeys();
	assert_int_equal(say(&w.alice, &w.bob, "before"), MAIL_NO_TROUBLE);
	fetch(&w.bob);
	restore(&w.bob, &snapshot);
	w.bob.clock = then;
	fetch(&w.bob);
	w.relay->now += 60;
	w.bob.clock = w.relay->now;
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "after"), MAIL_NO_TROUBLE);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 2);
}

// The client keeps running meanwhile, and is then away until the next month.
static void test_relay_loses_its_store(void **state)
{
	(void)state;
	w.relay->now -= w.relay->now % MONTH + DAY;
	fetch(&w.bob);
	lose_prekeys();
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "this month"), MAIL_NO_TROUBLE);
	w.relay->now += 2 * DAY;
	assert_int_equal(say(&w.alice, &w.bob, "next month"), MAIL_NO_TROUBLE);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 2);
}

static void test_forgetful_relay_cannot_fill_the_state(void **state)
{
	(void)state;
	fetch(&w.bob);
	struct mail_state bobs = load(&w.bob);
	while (bobs.secret_count < 4000)
		mail_add_secret(&bobs)->until = UINT32_MAX;
	save(&w.bob, &bobs);
	for (unsigned i = 0; i < 2; i++) {
		lose_prekeys();
		fetch(&w.bob);
		assert_int_equal(w.relay->bundle_count, i == 0 ? 2 : 0);
	}
	w.relay->now += DAY;
	fetch(&w.bob);
	assert_int_equal(w.relay->bundle_count, 2);
}

static void test_new_month_has_older_bundle(void **state)
{
	(void)state;
	w.relay->now -= w.relay->now % MONTH + 3 * DAY;
	fetch(&w.bob);
	renew_bobs_prekeys();
	assert_int_equal(say(&w.alice, &w.bob, "this month"), MAIL_NO_TROUBLE);
	w.relay->now += 9 * DAY;
	assert_int_equal(say(&w.alice, &w.bob, "next month"), MAIL_NO_TROUBLE);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 2);
}

// They are more than the one-time items, and the relay replays all of them.
static void test_many_letters(void **state)
{
	(void)state;
	fetch(&w.bob);
	for (unsigned i = 0; i < 60; i++, w.relay->now += 60)
		assert_int_equal(say(&w.alice, &w.bob, longest_text()), MAIL_NO_TROUBLE);
	static struct relay_letter copies[60];
	memcpy(copies, w.relay->letters, sizeof(copies));
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 60);
	for (unsigned i = 0; i < 60; i++) {
		copies[i].number = ++w.relay->last_number;
		w.relay->letters[w.relay->letter_count++] = copies[i];
	}
	fetch(&w.bob);
	assert_int_equal(w.relay->letter_count, 0);
	assert_int_equal(w.bob.texts, 60);
	assert_int_equal(w.bob.unreadable, 0);
	assert_true(w.bob.stored_size < 80000); // a thread takes 3.5 KB
}

// Leaves a letter in a new thread, and behind it one as release 0.2 writes it.
static void say_both_ways(struct thread_writer *thread)
{
	const struct letter_content content = {
		.kind = 't', .data = (const uint8_t *)"old", .size = 3};

	say(&w.alice, &w.bob, longest_text());
	struct relay_letter *letter = &w.relay->letters[w.relay->letter_count++];
	*letter = letter[-1];
	letter->size = 0;
	letter->number = ++w.relay->last_number;
	assert_int_equal(
		letter_write_next(letter->bytes, services_letter_size[0], &content, thread), 0);
}

static void test_stored_thread_outlives_full_table(void **state)
{
	static const uint8_t secret[THREAD_KEY_SIZE] = {5};
	struct thread_writer thread;
	struct thread_step first;

	(void)state;
	fetch(&w.bob);
	thread_writer_begin(&thread, secret);
	thread_writer_next(&thread, &first);
	struct mail_state bobs = load(&w.bob);
	struct mail_reader *reader = mail_add_reader(&bobs);
	reader->from = w.alice.keys;
	reader->begun = w.relay->now;
	thread_reader_begin(&reader->thread, secret);
	// The contact's thread is the oldest and has one letter. Those of strangers have two.
	thread_reader_used(&bobs.readers[0].thread, &bobs.readers[0].thread.kept[0].step);
	while (bobs.reader_count < 1024)
		*mail_add_reader(&bobs) = (struct mail_reader){
			.begun = w.relay->now, .thread.next = THREAD_AHEAD + 3};
	save(&w.bob, &bobs);
	say_both_ways(&thread);
	fetch(&w.bob);
	say_both_ways(&thread);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 4);
	assert_string_equal(w.bob.text, "old");
}

static void test_no_thread_is_stored(void **state)
{
	(void)state;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	struct mail_state alices = load(&w.alice);
	assert_true(sodium_is_zero((const uint8_t *)&alices.writers[0].reminder, THREAD_KEY_SIZE));
	mail_state_free(&alices);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_sender_restored, begin, end),
		cmocka_unit_test_setup_teardown(test_recipient_restored, begin, end),
		cmocka_unit_test_setup_teardown(test_recipient_restored_with_its_clock, begin, end),
		cmocka_unit_test_setup_teardown(test_relay_loses_its_store, begin, end),
		cmocka_unit_test_setup_teardown(
			test_forgetful_relay_cannot_fill_the_state, begin, end),
		cmocka_unit_test_setup_teardown(test_new_month_has_older_bundle, begin, end),
		cmocka_unit_test_setup_teardown(test_many_letters, begin, end),
		cmocka_unit_test_setup_teardown(test_stored_thread_outlives_full_table, begin, end),
		cmocka_unit_test_setup_teardown(test_no_thread_is_stored, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
