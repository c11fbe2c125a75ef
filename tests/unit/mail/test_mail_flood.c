// SPDX-License-Identifier: BSD-3-Clause
// A flooded queue does not keep a contact's letters out, and loses no letter of a stranger.
#include "endpoint/mail/private.h"
#include "tests/unit/fixtures/mail_world.h"
#include "tests/unit/fixtures/sized.h"

static struct mail_state no_state;

// Fills this epoch's queue of Bob.
static void flood(unsigned letters)
{
	assert_true(mail_address_at(w.relay->flood.address, namespace_id, w.bob.keys.delivery,
		w.relay->now / 3600, NULL));
	w.relay->flood.answer = SERVICES_QUEUE_FULL;
	w.relay->flood.seen = w.relay->last_number;
	w.relay->flood.last = w.relay->last_number += letters;
}

static int begin_flooded(void **state)
{
	begin(state);
	w.relay->now -= w.relay->now % 3600;
	fetch(&w.bob);
	fetch(&w.alice);
	flood(130);
	return 0;
}

static void say_diverted(const char *text)
{
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_FLOODED);
	assert_int_equal(end_post(&w.alice), MAIL_UNSURE);
	begin_core(&w.alice);
	w.relay->now += 60; // for a new one-time item
}

static void test_texts_keep_their_order(void **state)
{
	(void)state;
	w.bob.wants_numbers = true;
	queue_numbers(0, 5);
	say_diverted("number 5");
	assert_int_equal(w.relay->letter_count, 6);
	w.relay->flood.answer = SERVICES_STORED; // as when Bob has begun to fetch
	assert_int_equal(say(&w.alice, &w.bob, "number 6"), MAIL_NO_TROUBLE);
	assert_true(exchange(&w.bob));
	assert_int_equal(w.bob.texts, 7);
	assert_false(exchange(&w.alice));
	assert_int_equal(w.alice.receipts, 7);
	assert_int_equal(w.relay->letter_count, 0);
}

static void test_pair_queue_needs_two_answers(void **state)
{
	(void)state;
	w.bob.wants_numbers = true;
	queue_numbers(0, 150);
	say_diverted("number 150");
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 151);
	assert_int_equal(w.relay->letter_count, 0);
}

static void test_crash_after_each_request(void **state)
{
	(void)state;
	// Requests 8 to 29 only repeat the probe of request 7.
	for (unsigned steps = sized(7, 1), texts = 1; steps <= 33;
		steps += steps == 7 ? 23 : sized(3, 1), texts++) {
		say_diverted("hello");
		dialog(&w.bob, MAIL_OWN, NULL, steps);
		begin_core(&w.bob);
		fetch(&w.bob);
		assert_int_equal(w.bob.texts, texts);
		assert_int_equal(w.relay->letter_count, 0);
		flood(130);
	}
}

static void test_recipient_cannot_take_it_yet(void **state)
{
	(void)state;
	say_diverted("hello");
	w.bob.trust = MAIL_TRUST_UNDECIDED;
	fetch(&w.bob);
	w.bob.trust = MAIL_TRUST_CONTACT;
	w.bob.deaf = true;
	fetch(&w.bob);
	w.bob.deaf = false;
	w.relay->now += 5 * 3600;
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

static void test_stranger_sends_again_after_a_long_flood(void **state)
{
	(void)state;
	w.bob.trust = MAIL_TRUST_STRANGER;
	say_diverted("hello");
	for (unsigned hour = 0; hour < 20; hour++) {
		w.relay->now += 3600;
		flood(130);
		assert_true(exchange(&w.alice));
	}
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 0);
	assert_int_equal(state_of(&w.alice, 0), MAIL_UNSURE);
	assert_int_equal(w.relay->letter_count, 1);
	assert_true(exchange(&w.alice));
	assert_int_equal(state_of(&w.alice, 0), MAIL_STORED);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

static void test_refused_if_it_cannot_be_sent_again(void **state)
{
	(void)state;
	w.alice.trust = MAIL_TRUST_STRANGER;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_QUEUE_FULL);
	assert_int_equal(end_post(&w.alice), MAIL_REFUSED);
	w.alice.trust = MAIL_TRUST_CONTACT;
	assert_int_equal(say(&w.alice, &w.bob, longest_text()), MAIL_QUEUE_FULL);
	assert_int_equal(w.relay->letter_count, 0);
}

static void test_receipt_waits(void **state)
{
	(void)state;
	assert_int_equal(say(&w.bob, &w.alice, "hello"), MAIL_NO_TROUBLE);
	assert_true(exchange(&w.alice));
	say_diverted("passes the receipt");
	w.relay->flood.seen += 100; // Bob sees no flood
	fetch(&w.bob);
	assert_true(exchange(&w.alice));
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
	assert_int_equal(w.bob.receipts, 1);
}

static void test_high_price(void **state)
{
	(void)state;
	flood(0);
	w.relay->price = 4;
	assert_int_equal(say(&w.alice, &w.bob, "paid"), MAIL_NO_TROUBLE);
	w.relay->price = 0;
	flood(130);
	w.relay->flood.answer = SERVICES_POSTAGE_MAX;
	say_diverted("hello");
}

static void test_only_a_flood_causes_the_pull(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		flood(i == 0 ? 128 : 127);
		w.relay->queues_pulled = 0;
		fetch(&w.bob);
		assert_int_equal(w.relay->queues_pulled / SERVICES_PULL_COUNT, i == 0 ? 24 : 0);
	}
}

static void test_order_links_no_epochs(void **state)
{
	bool was_used[24 * SERVICES_PULL_COUNT] = {0};
	unsigned places = 0;

	(void)state;
	for (uint32_t epoch = 1; epoch <= 10; epoch++) {
		assert_int_equal(mail_pairs_begin(w.bob.mail, &no_state, epoch, 128), 0);
		unsigned at = 0;
		while (w.bob.mail->pairs.queues[at].number != 0)
			at++;
		places += !was_used[at];
		was_used[at] = true;
		mail_pairs_end(w.bob.mail);
	}
	assert_in_range(places, 8, 10);
}

static uint32_t book_size;

// Serves an address book whose last contact is Alice.
static int on_book(void *context, uint32_t number, const uint8_t **identity)
{
	(void)context;
	*identity = number + 1 == book_size ? w.alice.keys.identity : NULL;
	return (int)book_size;
}

static void test_pull_hides_the_number_of_contacts(void **state)
{
	static const uint32_t sizes[] = {0, 1000, 100000};

	(void)state;
	w.bob.mail->calls.contact = on_book;
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i += sized(2, 1)) {
		book_size = sizes[i];
		flood(128);
		w.relay->queues_pulled = 0;
		fetch(&w.bob);
		assert_int_equal(w.relay->queues_pulled / SERVICES_PULL_COUNT, 24);
	}
}

static void test_share_hides_the_number_of_contacts(void **state)
{
	static const uint32_t sizes[] = {1, 2, 86, 200, 1024};
	static const struct {
		unsigned letters, share;
	} floods[] = {{128, 6}, {512, 8}, {8192, 16}};
	const struct mail_pairs *pairs = &w.bob.mail->pairs;

	(void)state;
	w.bob.mail->calls.contact = on_book;
	for (uint32_t round = 0; round < 15; round++) {
		unsigned share = 0;
		book_size = sizes[round % 5];
		assert_int_equal(
			mail_pairs_begin(w.bob.mail, &no_state, round, floods[round % 3].letters),
			0);
		for (uint32_t i = 0; i < pairs->count; i++)
			share += memcmp(pairs->queues[i].identity, w.alice.keys.identity,
					 MAIL_KEY_SIZE) == 0;
		assert_int_equal(share, floods[round % 3].share);
		mail_pairs_end(w.bob.mail);
	}
}

static void count_yield(void *yields)
{
	++*(unsigned *)yields;
}

static void test_a_pull_yields_for_each_key_and_proof(void **state)
{
	struct mail_request request;
	unsigned yields = 0;
	struct mail_store store = {.yield = count_yield, .context = &yields, .writable = true};

	(void)state;
	say_diverted("hello");
	dialog(&w.bob, MAIL_OWN, NULL, 10);
	struct mail_state stored = load(&w.bob);
	stored.store = &store;
	assert_int_equal(mail_next(w.bob.mail, &stored, clock_of(&w.bob), &request), MAIL_ASK);
	save(&w.bob, &stored);
	assert_int_equal(yields, 2 * SERVICES_PULL_COUNT);
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
}

static void test_contacts_take_turns(void **state)
{
	unsigned turns = 0;

	(void)state;
	w.bob.mail->calls.contact = on_book;
	book_size = 8192;
	for (uint32_t epoch = 1; epoch <= 4; epoch++) {
		assert_int_equal(mail_pairs_begin(w.bob.mail, &no_state, epoch, 384), 0);
		for (uint32_t i = 0; i < w.bob.mail->pairs.count; i++)
			turns += w.bob.mail->pairs.queues[i].number == 0 &&
				 memcmp(w.bob.mail->pairs.queues[i].identity, w.alice.keys.identity,
					 MAIL_KEY_SIZE) == 0;
		mail_pairs_end(w.bob.mail);
	}
	assert_int_equal(turns, 1);
}

static void say_hidden(const char *text)
{
	mail_set_hops(w.alice.mail, 2);
	say_diverted(text);
	for (unsigned i = 0; i < w.relay->letter_count; i++)
		for (unsigned k = 0; k < i; k++)
			assert_memory_not_equal(w.relay->letters[i].address,
				w.relay->letters[k].address, EPOCH_ADDRESS_SIZE);
}

// Sends more than two shares, while the flooder refills the queue at once.
static void test_hidden_texts_arrive_in_order(void **state)
{
	(void)state;
	w.bob.wants_numbers = true;
	queue_numbers(0, 30);
	say_hidden("number 30");
	for (unsigned hour = 1; hour <= 3; hour++) {
		flood(1024);
		fetch(&w.bob);
		assert_int_equal(w.bob.texts, hour < 3 ? 14 * hour : 31);
		w.relay->now += 3600;
		flood(1024);
		const unsigned before = w.relay->letter_count;
		mail_set_hops(w.alice.mail, 2);
		exchange(&w.alice);
		assert_in_range(w.relay->letter_count - before, 0, 15);
	}
}

static void test_hidden_texts_share_no_queue(void **state)
{
	static const int steps[] = {0, 0, 3600, 0, -3600, 0, 3600}; // of the relay's clock

	(void)state;
	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		w.relay->now += (uint32_t)steps[i];
		flood(130);
		say_hidden("hello");
	}
	fetch(&w.bob);
	assert_true(exchange(&w.alice));
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 7);
}

#define FLOODED(test) cmocka_unit_test_setup_teardown(test, begin_flooded, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		FLOODED(test_texts_keep_their_order),
		FLOODED(test_pair_queue_needs_two_answers),
		FLOODED(test_crash_after_each_request),
		FLOODED(test_recipient_cannot_take_it_yet),
		FLOODED(test_stranger_sends_again_after_a_long_flood),
		FLOODED(test_refused_if_it_cannot_be_sent_again),
		FLOODED(test_receipt_waits),
		FLOODED(test_high_price),
		FLOODED(test_only_a_flood_causes_the_pull),
		FLOODED(test_order_links_no_epochs),
		FLOODED(test_pull_hides_the_number_of_contacts),
		FLOODED(test_share_hides_the_number_of_contacts),
		FLOODED(test_a_pull_yields_for_each_key_and_proof),
		FLOODED(test_contacts_take_turns),
		FLOODED(test_hidden_texts_arrive_in_order),
		FLOODED(test_hidden_texts_share_no_queue),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
