// SPDX-License-Identifier: BSD-3-Clause
// A message arrives once, or its sender is told: receipts, sending again, refusals and expiry.
#include "tests/unit/fixtures/mail_world.h"

enum { DAY = 86400 };

static const char text[] = "the door code is 4711";

static void meet(void)
{
	w.relay->now -= w.relay->now % (30 * DAY);
	fetch(&w.alice);
	fetch(&w.bob);
}

static void meet_and_write(void)
{
	meet();
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_NO_TROUBLE);
}

static void exchange_twice(void)
{
	for (unsigned i = 0; i < 2; i++, w.relay->now += 60) {
		exchange(&w.bob);
		exchange(&w.alice);
	}
}

static void assert_delivered_once(void)
{
	exchange_twice();
	assert_int_equal(w.bob.texts, 1);
	assert_string_equal(w.bob.text, text);
	assert_int_equal(state_of(&w.alice, 0), MAIL_RECEIVED);
	assert_null(memmem(w.alice.stored, w.alice.stored_size, text, 8));
}

static void test_recipient_asks_after_reinstallation(void **state)
{
	(void)state;
	meet_and_write();
	w.relay->now += DAY / 2; // before the sender's first check
	w.bob.stored_size = 0;
	assert_delivered_once();
	assert_int_equal(w.bob.asked, 1);
	assert_int_equal(w.bob.unreadable, 0);
}

static void test_only_a_contacts_mac_causes_a_request(void **state)
{
	static const size_t altered[] = {0, 40, 100, 1650, 2000, 4031};

	(void)state;
	meet_and_write();
	const struct relay_letter genuine = w.relay->letters[0];
	w.bob.stored_size = 0;
	w.bob.trust = MAIL_TRUST_STRANGER;
	assert_false(exchange(&w.bob));
	w.bob.trust = MAIL_TRUST_CONTACT;
	for (unsigned i = 0; i < 8; i++) { // the last two are replays
		w.relay->letter_count = 1;
		w.relay->letters[0] = genuine;
		w.relay->letters[0].number = ++w.relay->last_number;
		if (i < 6)
			w.relay->letters[0].bytes[altered[i]] ^= 1;
		assert_int_equal(exchange(&w.bob), i == 6);
	}
}

// Replaces the waiting letter by a text of Alice for the fixed prekeys of docs/protocol/letters.md.
static void seal_as_revocation(void)
{
	static const uint8_t zeros[MLKEM1024_SEED_SIZE];
	const struct letter_content content = {
		.kind = 't', .data = (const uint8_t *)text, .size = 1, .id = zeros};
	struct relay_letter *letter = &w.relay->letters[0];
	uint8_t prekey[PQXDH_KEY_SIZE], kem[MLKEM1024_PUBLIC_SIZE];
	struct mlkem1024_secret secret;
	struct letter_sender sender;
	struct thread_writer thread;

	crypto_scalarmult_base(prekey, zeros);
	assert_int_equal(mlkem1024_derive(kem, &secret, zeros), 0);
	memcpy(&sender, &w.alice.keys, sizeof(sender));
	assert_int_equal(
		letter_write_first(letter->bytes, services_letter_size[letter->size], &content,
			&(struct pqxdh_bundle){
				.identity = w.bob.keys.identity, .prekey = prekey, .kem = kem},
			&(struct letter_ids){.format = LETTER_FORMAT_2}, &sender,
			w.alice.identity_seed, &(struct pqxdh_fresh){.ephemeral = {1}}, &thread),
		0);
}

static void test_text_for_revocation_keys_is_asked_for_again(void **state)
{
	(void)state;
	meet_and_write();
	seal_as_revocation();
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 0);
	assert_int_equal(w.bob.asked, 1);
}

static void test_unreadable_receipt_causes_no_request(void **state)
{
	(void)state;
	meet_and_write();
	exchange(&w.bob);
	w.alice.stored_size = 0;
	assert_false(exchange(&w.alice));
	assert_int_equal(w.relay->letter_count, 0);
}

// The last resort opens a letter again, and a repeated message is confirmed again.
static void test_replay_with_altered_mac_causes_no_receipt(void **state)
{
	(void)state;
	fetch(&w.alice);
	fetch(&w.bob);
	w.relay->bundles[0].items = 0;
	say(&w.alice, &w.bob, text);
	struct relay_letter replay = w.relay->letters[0];
	assert_true(exchange(&w.bob));
	replay.bytes[4031] ^= 1;
	replay.number = ++w.relay->last_number;
	w.relay->letters[w.relay->letter_count++] = replay;
	assert_false(exchange(&w.bob));
}

static void test_sender_is_told_of_lost_chunks(void **state)
{
	static uint8_t photo[1000];

	(void)state;
	meet();
	w.alice.sent = photo;
	mail_post_file(w.alice.mail, "photo.jpg", sizeof(photo), namespace_id);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	free(w.relay->chunks[--w.relay->chunk_count].bytes);
	w.bob.has_folder = true;
	for (unsigned day = 0; day <= 32; day += 16, w.relay->now += 16 * DAY)
		exchange_twice();
	assert_int_equal(w.bob.lost, 1);
	assert_int_equal(w.alice.receipts, 0);
	assert_int_equal(w.alice.expired, 1);
}

static void test_relay_loses_its_store(void **state)
{
	(void)state;
	meet_and_write();
	w.relay->last_number = w.relay->letter_count = w.relay->bundle_count = 0;
	assert_delivered_once();
}

static void test_receipt_is_lost(void **state)
{
	(void)state;
	meet_and_write();
	exchange(&w.bob);
	w.relay->letter_count = 0;
	w.relay->now += 8 * DAY;
	assert_delivered_once();
}

static void test_repeated_file_is_confirmed_only_when_kept(void **state)
{
	(void)state;
	meet();
	mail_post_file(w.alice.mail, "photo.jpg", 0, namespace_id);
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 0);
	w.relay->now += 8 * DAY;
	exchange_twice();
	assert_int_equal(w.relay->last_number, 2);
	assert_int_equal(w.alice.receipts, 0);
	w.bob.has_folder = true;
	exchange(&w.bob);
	w.relay->letter_count = 0; // the receipt
	w.relay->now += 8 * DAY;
	exchange_twice();
	assert_int_equal(w.bob.files, 1);
	assert_int_equal(w.alice.receipts, 1);
}

static void test_absence_causes_no_copy_and_expiry_is_told_once(void **state)
{
	(void)state;
	meet_and_write();
	for (unsigned day = 11; day <= 44; day += 11) {
		w.relay->now += 11 * DAY;
		assert_int_equal(exchange(&w.alice), day < 30);
		assert_int_equal(w.alice.expired, day > 30);
	}
	assert_int_equal(w.relay->letter_count, 1);
}

// An outdated program cannot read the letter, and publishes new prekeys after its upgrade.
static void test_outdated_recipient_is_reported_and_gets_format_2(void **state)
{
	static const uint8_t flags[] = {
		0, BUNDLE_READS_FORMAT_2, BUNDLE_READS_FORMAT_2 | BUNDLE_READS_RECORDS};

	(void)state;
	meet();
	assert_false(mail_take_outdated(w.alice.mail));
	for (size_t i = 0; i < sizeof(flags); i++) {
		const struct letter_owner bob = {
			.seed = w.bob.identity_seed, .identity = w.bob.keys.identity};
		struct pqxdh agreement;
		struct letter_ids ids;

		announce_flags(&w.bob, flags[i]);
		assert_int_equal(say(&w.alice, &w.bob, text), MAIL_NO_TROUBLE);
		assert_true(mail_take_outdated(w.alice.mail));
		const struct relay_letter *letter = &w.relay->letters[w.relay->letter_count - 1];
		assert_int_equal(letter_read_ids(letter->bytes, services_letter_size[letter->size],
					 &bob, &agreement, &ids),
			0);
		assert_int_equal(ids.format, LETTER_FORMAT_2);
	}
	const unsigned before = w.bob.texts;
	fetch(&w.bob);
	assert_int_equal(w.bob.texts - before, sizeof(flags));
}

static void test_refused_message_never_arrives(void **state)
{
	(void)state;
	meet();
	w.relay->disk_full = true;
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_DISK_FULL);
	assert_int_equal(end_post(&w.alice), MAIL_REFUSED);
	w.relay->disk_full = false;
	exchange_twice();
	assert_int_equal(w.bob.texts, 0);
}

static void test_refusal_after_lost_answer_is_unsure(void **state)
{
	(void)state;
	meet();
	post_text(w.alice.mail, text);
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 2); // keys, letter
	w.relay->disk_full = true;
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_DISK_FULL);
	assert_int_equal(end_post(&w.alice), MAIL_UNSURE);
	w.relay->disk_full = false;
	assert_delivered_once();
}

static void test_full_relay_still_gives_letters(void **state)
{
	(void)state;
	meet_and_write();
	w.relay->now += 8 * DAY;
	w.relay->disk_full = true;
	assert_int_equal(fetch(&w.bob), MAIL_DISK_FULL);
	assert_int_equal(w.bob.texts, 1);
	const size_t size = w.bob.stored_size;
	fetch(&w.bob);
	assert_int_equal(w.bob.stored_size, size);
}

static void test_callers_id_arrives_once(void **state)
{
	(void)state;
	meet();
	for (unsigned i = 0; i < 2; i++) {
		w.alice.stored_size = 0;
		post_text(w.alice.mail, text);
		mail_post_id(w.alice.mail, namespace_id);
		dialog(&w.alice, MAIL_CONTACT, &w.bob, 0);
	}
	assert_int_equal(w.relay->letter_count, 2);
	fetch(&w.alice);
	assert_delivered_once();
}

static void test_refused_sender_gets_no_receipt(void **state)
{
	(void)state;
	meet_and_write();
	w.bob.trust = MAIL_TRUST_UNDECIDED;
	assert_false(exchange(&w.bob));
	assert_int_equal(w.relay->letter_count, 1);
	w.bob.trust = MAIL_TRUST_REFUSED;
	assert_false(exchange(&w.bob));
	assert_int_equal(w.relay->letter_count, 0);
	assert_int_equal(w.bob.texts, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_recipient_asks_after_reinstallation, begin, end),
		cmocka_unit_test_setup_teardown(
			test_only_a_contacts_mac_causes_a_request, begin, end),
		cmocka_unit_test_setup_teardown(
			test_unreadable_receipt_causes_no_request, begin, end),
		cmocka_unit_test_setup_teardown(
			test_replay_with_altered_mac_causes_no_receipt, begin, end),
		cmocka_unit_test_setup_teardown(
			test_text_for_revocation_keys_is_asked_for_again, begin, end),
		cmocka_unit_test_setup_teardown(test_sender_is_told_of_lost_chunks, begin, end),
		cmocka_unit_test_setup_teardown(test_relay_loses_its_store, begin, end),
		cmocka_unit_test_setup_teardown(test_receipt_is_lost, begin, end),
		cmocka_unit_test_setup_teardown(
			test_repeated_file_is_confirmed_only_when_kept, begin, end),
		cmocka_unit_test_setup_teardown(
			test_absence_causes_no_copy_and_expiry_is_told_once, begin, end),
		cmocka_unit_test_setup_teardown(
			test_outdated_recipient_is_reported_and_gets_format_2, begin, end),
		cmocka_unit_test_setup_teardown(test_refused_message_never_arrives, begin, end),
		cmocka_unit_test_setup_teardown(
			test_refusal_after_lost_answer_is_unsure, begin, end),
		cmocka_unit_test_setup_teardown(test_full_relay_still_gives_letters, begin, end),
		cmocka_unit_test_setup_teardown(test_callers_id_arrives_once, begin, end),
		cmocka_unit_test_setup_teardown(test_refused_sender_gets_no_receipt, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
