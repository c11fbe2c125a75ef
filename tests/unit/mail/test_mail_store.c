// SPDX-License-Identifier: BSD-3-Clause
// The outbox in pages, and queued texts: cost, order, crashes, backups and expiry.
#define MEMORY_RECORDS 400
#include "tests/unit/fixtures/memory_storage.h"
#include "tests/unit/fixtures/outbox_load.h"
#include "tests/unit/fixtures/sized.h"

enum { DAY = 86400, TEXTS = 7 }; // two pages of two, and three in the state

static struct memory_storage memory, backup;
static size_t bytes;
static unsigned writes, crash_at; // the disk and the relay are copied after this write
static unsigned letters_then;

static int counted_read(void *context, const char *name, void **data, size_t *size)
{
	const int result = memory_read(context, name, data, size);

	bytes += result == 0 ? *size : 0;
	return result;
}

static int counted_write(void *context, const char *name, const void *data, size_t size)
{
	const int result = memory_write(context, name, data, size);

	bytes += size;
	if (++writes == crash_at) {
		memory_copy_all(&backup, &memory);
		letters_then = w.relay->letter_count;
	}
	return result;
}

static const struct br_storage storage = {
	.context = &memory, .read = counted_read, .write = counted_write};
static struct mail_store store = {.storage = &storage, .page_size = 2};

// Gives both people prekeys. They are made once for all tests, because that is slow.
static void meet(void)
{
	static struct memory_storage disks;
	static struct mail_relay relay;

	if (relay.now == 0) {
		w.relay->now -= w.relay->now % (30 * DAY);
		fetch(&w.alice);
		fetch(&w.bob);
		relay = *w.relay;
		memory_copy_all(&disks, &memory);
		memory_write(&disks, "bob", w.bob.stored, w.bob.stored_size);
		return;
	}
	const struct memory_record *bobs = memory_find(&disks, "bob");
	*w.relay = relay;
	memory_copy_all(&memory, &disks);
	w.bob.stored = memory_copy(bobs->data, bobs->size);
	w.bob.stored_size = bobs->size;
}

static int set_up(void **state)
{
	begin(state);
	w.alice.store = &store;
	w.bob.wants_numbers = true;
	meet();
	queue_numbers(0, TEXTS);
	return 0;
}

static int tear_down(void **state)
{
	memory_clear(&memory);
	memory_clear(&backup);
	return end(state);
}

static unsigned records_with(const char *text)
{
	unsigned count = 0;

	for (unsigned i = 0; i < MEMORY_RECORDS; i++) {
		const struct memory_record *record = &memory.records[i];
		count += record->data != NULL &&
			 memmem(record->data, record->size, text, strlen(text)) != NULL;
	}
	return count;
}

static void exchange_all(void)
{
	w.relay->now += 60;
	exchange(&w.alice);
	exchange(&w.bob);
	exchange(&w.alice);
}

static void assert_delivered(unsigned count)
{
	struct mail_walk walk = {0};

	exchange_all();
	assert_int_equal(w.bob.texts, count);
	assert_int_equal(records_with("number"), 0);
	struct mail_state state = load(&w.alice);
	for (const struct mail_sent *sent; (sent = mail_walk_next(&state, &walk)) != NULL; count--)
		assert_int_equal(sent->state, MAIL_RECEIVED);
	assert_int_equal(count, 0);
	save(&w.alice, &state);
}

static void restore(const char *name)
{
	const struct memory_record *record = memory_find(&backup, name);

	memory_write(&memory, name, record->data, record->size);
}

static double bytes_so_far(void)
{
	return (double)bytes;
}

static void test_cost_does_not_grow(void **state)
{
	// Both sizes leave as many messages outside the pages.
	enum { FEW = 1000, SAMPLES = 4 };
	const unsigned more = sized(30, 282) * MAIL_PAGE_SIZE;
	double few[LOAD_OPERATIONS] = {0}, many[LOAD_OPERATIONS] = {0};

	(void)state;
	load_measure(&storage, FEW, SAMPLES, bytes_so_far, few);
	memory_clear(&memory);
	load_measure(&storage, FEW + more, SAMPLES, bytes_so_far, many);
	memory_clear(&memory);
	for (unsigned i = 0; i < LOAD_OPERATIONS; i++) {
		print_message("%s: %.0f and %.0f bytes\n", load_names[i], few[i] / SAMPLES,
			many[i] / SAMPLES);
		assert_true(many[i] < 1.01 * few[i]);
	}
}

static void test_queued_texts_go_before_a_new_letter(void **state)
{
	(void)state;
	assert_int_equal(say(&w.alice, &w.bob, "number 00007"), MAIL_NO_TROUBLE);
	assert_int_equal(end_post(&w.alice), MAIL_STORED);
	assert_int_equal(w.relay->letter_count, TEXTS + 1);
	assert_delivered(TEXTS + 1);
}

static void test_crash_after_each_write(void **state)
{
	static struct memory_storage queued;

	(void)state;
	w.relay->bundles[0].items = 0;
	memory_copy_all(&queued, &memory);
	for (unsigned write = 1;; write++) {
		memory_copy_all(&memory, &queued);
		w.relay->letter_count = 0;
		crash_at = writes + write;
		dialog(&w.alice, MAIL_CONTACT, &w.bob, 0);
		if (writes < crash_at)
			break;
		memory_copy_all(&memory, &backup);
		w.relay->letter_count = letters_then;
		begin_core(&w.alice);
		dialog(&w.alice, MAIL_CONTACT, &w.bob, 0);
		assert_int_equal(w.relay->letter_count, TEXTS);
	}
	crash_at = 0;
	memory_clear(&queued);
	assert_delivered(TEXTS);
}

static void test_two_programs_seal_a_text_once(void **state)
{
	struct person second = w.alice;
	size_t size;
	bool broken;

	(void)state;
	w.relay->bundles[0].items = 0;
	second.mail = NULL;
	begin_core(&second);
	dialog(&second, MAIL_CONTACT, &w.bob, 1);
	struct mail_request request;
	struct mail_state loaded = load(&second);
	assert_int_equal(mail_next(second.mail, &loaded, w.relay->now, &request), MAIL_ASK);
	save(&second, &loaded);
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 2); // seals while the second one waits for prekeys
	const unsigned status = relay_answer(w.relay, &request, &size, &broken);
	loaded = load(&second);
	mail_answer(second.mail, &loaded, w.relay->now, status, w.relay->answer, size, true);
	save(&second, &loaded);
	mail_free(second.mail);
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 0);
	assert_int_equal(w.relay->letter_count, TEXTS);
	assert_delivered(TEXTS);
}

static void test_refusals_leave_texts_queued(void **state)
{
	(void)state;
	w.relay->offers ^= SERVICES_LETTERS;
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NOT_OFFERED);
	w.relay->offers ^= SERVICES_LETTERS;
	w.relay->refuses = 404;
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_KEYS);
	w.relay->refuses = 0;
	w.relay->queue_full = true;
	assert_int_equal(say(&w.alice, &w.bob, "refused"), MAIL_QUEUE_FULL);
	assert_int_equal(end_post(&w.alice), MAIL_REFUSED);
	w.relay->queue_full = false;
	assert_delivered(TEXTS);
}

static void test_pages_are_sent_again(void **state)
{
	(void)state;
	exchange(&w.alice);
	w.bob.stored_size = 0;
	exchange(&w.bob);
	assert_delivered(TEXTS);
}

static void test_state_is_older_than_pages(void **state)
{
	(void)state;
	memory_copy_all(&backup, &memory);
	exchange(&w.alice);
	restore("letters");
	exchange(&w.alice);
	assert_int_equal(w.relay->letter_count, TEXTS + 3); // the pages' texts do not go again
	assert_delivered(TEXTS);
}

static void test_page_is_older_than_state(void **state)
{
	(void)state;
	fetch(&w.alice);
	memory_copy_all(&backup, &memory);
	assert_delivered(TEXTS);
	restore("sent-0");
	w.relay->now += DAY;
	assert_delivered(TEXTS);
}

static void test_missing_pages_are_told_once(void **state)
{
	(void)state;
	fetch(&w.alice);
	restore("sent-0");
	restore("sent-1");
	w.bob.wants_numbers = false;
	for (unsigned i = 0; i < 2; i++) {
		w.relay->now += DAY;
		assert_delivered(TEXTS - 4);
		assert_int_equal(w.alice.forgotten, 1);
	}
}

static void test_missing_pages_can_be_restored_later(void **state)
{
	(void)state;
	fetch(&w.alice);
	memory_copy_all(&backup, &memory);
	memory_write(&memory, "sent-0", NULL, 0);
	memory_write(&memory, "sent-1", NULL, 0);
	w.bob.wants_numbers = false;
	w.relay->now += DAY;
	assert_delivered(TEXTS - 4);
	restore("sent-0");
	restore("sent-1");
	assert_delivered(TEXTS);
}

static void test_damaged_page_is_named_and_kept(void **state)
{
	(void)state;
	fetch(&w.alice);
	memory_write(&memory, "sent-0", "junk", 4);
	struct mail_state loaded = load(&w.alice);
	const unsigned before = writes;
	mail_expire(w.alice.mail, &loaded, w.relay->now + DAY);
	assert_int_equal(mail_store_close(&loaded), -EBADMSG);
	assert_non_null(strstr(store.message, "\"sent-0\" is damaged"));
	assert_int_equal(writes, before);
}

static void test_copy_hides_no_damage(void **state)
{
	struct mail_state loaded;

	(void)state;
	mail_store_keep_copy(&store, true);
	fetch(&w.alice);
	const struct memory_record *record = memory_find(&memory, "letters");
	uint8_t *stored = (uint8_t *)record->data;
	const size_t places[] = {record->size / 2, record->size - 1};
	for (unsigned i = 0; i < 2; i++) {
		stored[places[i]] ^= 1;
		assert_int_equal(mail_store_open(&store, &loaded), -EBADMSG);
		assert_int_equal(mail_store_open(&store, &loaded), -EBADMSG);
		stored[places[i]] ^= 1;
	}
	mail_store_keep_copy(&store, false);
}

static void test_expiry_without_a_relay(void **state)
{
	(void)state;
	for (unsigned day = 16; day <= 96; day += 16) {
		struct mail_state loaded = load(&w.alice);
		mail_expire(w.alice.mail, &loaded, w.relay->now + day * DAY);
		assert_int_equal(mail_has_queued(&loaded, &w.bob.keys), day < 30);
		save(&w.alice, &loaded);
		assert_int_equal(w.alice.expired, day < 30 ? 0 : TEXTS);
	}
	assert_null(memory_find(&memory, "sent-1")->data);
	// Later pages are found without the state, although the first ones are gone.
	queue_numbers(TEXTS, TEXTS);
	fetch(&w.alice);
	restore("letters");
	struct mail_state loaded = load(&w.alice);
	assert_true(mail_has_queued(&loaded, &w.bob.keys));
	save(&w.alice, &loaded);
}

// Returns true if the texts are still queued after a round in which no relay has answered.
static bool outlast_silence(uint32_t now)
{
	struct mail_state loaded = load(&w.alice);

	mail_expire(w.alice.mail, &loaded, now);
	const bool are_queued = mail_has_unexpired_queued(&loaded, &w.bob.keys, now);
	save(&w.alice, &loaded);
	return are_queued;
}

static void test_clock_that_is_ahead_ends_no_queued_text(void **state)
{
	(void)state;
	w.alice.clock = w.relay->now + 40 * DAY;
	fetch(&w.alice);
	assert_true(outlast_silence(w.alice.clock));
	assert_int_equal(w.alice.expired, 0);
	w.alice.clock = 0;
	assert_delivered(TEXTS);
}

static void test_relay_ends_the_doubt_about_the_clock(void **state)
{
	struct mail_state loaded = load(&w.alice);

	(void)state;
	mail_doubt_clock(&loaded);
	save(&w.alice, &loaded);
	assert_true(outlast_silence(w.relay->now + 365 * DAY));
	fetch(&w.alice);
	assert_false(outlast_silence(w.relay->now + 31 * DAY));
	assert_int_equal(w.alice.expired, TEXTS);
}

static void test_text_queued_before_the_clock_is_set(void **state)
{
	(void)state;
	w.alice.clock = 1000;
	queue_numbers(TEXTS, 1);
	w.alice.clock = 0;
	assert_delivered(TEXTS + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cost_does_not_grow),
		cmocka_unit_test_setup_teardown(test_crash_after_each_write, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_queued_texts_go_before_a_new_letter, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_two_programs_seal_a_text_once, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_refusals_leave_texts_queued, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_pages_are_sent_again, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_state_is_older_than_pages, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_page_is_older_than_state, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_missing_pages_are_told_once, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_missing_pages_can_be_restored_later, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_damaged_page_is_named_and_kept, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_copy_hides_no_damage, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_expiry_without_a_relay, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_text_queued_before_the_clock_is_set, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_clock_that_is_ahead_ends_no_queued_text, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_relay_ends_the_doubt_about_the_clock, set_up, tear_down),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
