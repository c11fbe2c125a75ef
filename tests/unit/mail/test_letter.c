// SPDX-License-Identifier: BSD-3-Clause
// Letters from end to end: only the recipient opens them, each once, in any order, and what was
// stolen from either side opens none of before. And that all parts count: no flipped bit passes.
#include "endpoint/mail/letter.h"
#include "tests/unit/fixtures/mlkem_random.h"
#include "tests/unit/fixtures/later_letter.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

enum { SMALL = 960, FIRST = 4032 };

static const struct letter_ids with_item = {.prekey = 7, .item = 1234567};
static const struct letter_ids without = {.prekey = 7, .last_resort = 9};

struct person {
	uint8_t seed[32];
	struct letter_sender keys;
	uint8_t prekey[32], prekey_public[32], item[32], item_public[32];
	struct mlkem1024_secret kem;
	uint8_t kem_public[MLKEM1024_PUBLIC_SIZE];
};

static void make_person(struct person *p)
{
	uint8_t secret[crypto_sign_SECRETKEYBYTES];

	randombytes_buf(p->seed, sizeof(p->seed));
	crypto_sign_seed_keypair(p->keys.identity, secret, p->seed);
	randombytes_buf(p->keys.delivery, sizeof(p->keys.delivery));
	crypto_box_keypair(p->prekey_public, p->prekey);
	crypto_box_keypair(p->item_public, p->item);
	assert_int_equal(mlkem1024_generate(p->kem_public, &p->kem), 0);
}

static struct letter_content text(const char *words)
{
	return (struct letter_content){
		.kind = 't',
		.time = 1797800000,
		.expiry = 1797900000,
		.data = (const uint8_t *)words,
		.size = strlen(words),
	};
}

static void assert_text(const struct letter_content *content, const char *words)
{
	const struct letter_content expected = text(words);

	assert_int_equal(content->kind, expected.kind);
	assert_int_equal(content->time, expected.time);
	assert_int_equal(content->expiry, expected.expiry);
	assert_int_equal(content->size, expected.size);
	assert_memory_equal(content->data, words, expected.size);
}

static void write_first(uint8_t letter[static FIRST], const struct person *from,
	const struct person *to, const struct letter_ids *ids, const char *words,
	struct thread_writer *thread)
{
	const struct letter_content content = text(words);
	const struct pqxdh_bundle bundle = {
		.identity = to->keys.identity,
		.prekey = to->prekey_public,
		.one_time = ids->item != 0 ? to->item_public : NULL,
		.kem = to->kem_public,
	};
	struct pqxdh_fresh fresh;

	randombytes_buf(&fresh, sizeof(fresh));
	assert_int_equal(letter_write_first(letter, FIRST, &content, &bundle, ids, &from->keys,
				 from->seed, &fresh, thread),
		0);
}

static int read_first(const uint8_t letter[static FIRST], const struct person *to,
	uint8_t plain[static FIRST], struct letter_sender *sender, struct letter_content *content,
	struct thread_reader *thread)
{
	const struct letter_owner owner = {.seed = to->seed, .identity = to->keys.identity};
	struct pqxdh agreement;
	struct letter_ids ids;

	int result = letter_read_ids(letter, FIRST, &owner, &agreement, &ids);
	if (result != 0)
		return result;
	assert_int_equal(ids.prekey, 7);
	const struct pqxdh_secrets secrets = {
		.prekey = to->prekey,
		.one_time = ids.item != 0 ? to->item : NULL,
		.kem = &to->kem,
	};
	result = letter_read_first(
		letter, FIRST, &owner, &agreement, &secrets, plain, sender, content, thread);
	pqxdh_wipe(&agreement);
	return result;
}

static void test_a_thread(void **state)
{
	static struct person alice, bob;
	static struct thread_reader reader;
	uint8_t letter[FIRST], plain[FIRST];
	struct thread_writer writer;
	struct letter_sender sender;
	struct letter_content content;
	(void)state;

	make_person(&alice);
	make_person(&bob);
	for (unsigned i = 0; i < 2; i++) {
		write_first(letter, &alice, &bob, i == 0 ? &with_item : &without, "first", &writer);
		assert_int_equal(read_first(letter, &bob, plain, &sender, &content, &reader), 0);
		assert_text(&content, "first");
		assert_memory_equal(&sender, &alice.keys, sizeof(sender));
		assert_int_equal(
			read_first(letter, &alice, plain, &sender, &content, &reader), -EBADMSG);
	}
}

static void test_next_letters_in_any_order(void **state)
{
	enum { LETTERS = 200, MISSING = THREAD_AHEAD - 1 };
	static uint8_t letters[LETTERS][SMALL];
	static struct thread_reader reader;
	uint8_t secret[THREAD_KEY_SIZE], plain[SMALL];
	struct thread_writer writer;
	struct letter_content content;
	char words[16];
	(void)state;

	randombytes_buf(secret, sizeof(secret));
	thread_writer_begin(&writer, secret);
	thread_reader_begin(&reader, secret);
	for (unsigned i = 0; i < LETTERS; i++) {
		snprintf(words, sizeof(words), "letter %u", i);
		content = text(words);
		assert_int_equal(letter_write_next(letters[i], SMALL, &content, &writer), 0);
	}
	for (unsigned i = 0; i < LETTERS; i += MISSING) // the last of each group comes first
		for (unsigned j = MISSING; j-- > 0;) {
			if (i + j >= LETTERS)
				continue;
			snprintf(words, sizeof(words), "letter %u", i + j);
			assert_int_equal(
				letter_read_next(letters[i + j], SMALL, &reader, plain, &content),
				0);
			assert_text(&content, words);
			assert_int_equal(
				letter_read_next(letters[i + j], SMALL, &reader, plain, &content),
				-ENOENT);
		}
}

static void test_what_is_lost_is_bounded(void **state)
{
	static struct thread_reader reader;
	uint8_t secret[THREAD_KEY_SIZE];
	struct thread_writer writer;
	struct thread_step steps[2 * THREAD_AHEAD + 2];
	(void)state;

	randombytes_buf(secret, sizeof(secret));
	thread_writer_begin(&writer, secret);
	thread_reader_begin(&reader, secret);
	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
		thread_writer_next(&writer, &steps[i]);
	assert_non_null(thread_reader_find(&reader, steps[THREAD_AHEAD].tag));
	assert_null(thread_reader_find(&reader, steps[THREAD_AHEAD + 1].tag));
	thread_reader_used(&reader, thread_reader_find(&reader, steps[THREAD_AHEAD].tag));
	thread_reader_used(&reader, thread_reader_find(&reader, steps[2 * THREAD_AHEAD + 1].tag));
	assert_int_equal(reader.count, THREAD_KEPT);
	assert_null(thread_reader_find(&reader, steps[0].tag));
	// Only what has not come can still be opened by a thief.
	for (size_t i = 0; i < reader.count; i++)
		for (unsigned used = THREAD_AHEAD; used < 2 * THREAD_AHEAD + 2;
			used += THREAD_AHEAD + 1)
			assert_memory_not_equal(
				reader.kept[i].step.key, steps[used].key, THREAD_KEY_SIZE);
}

static void test_each_byte_counts(void **state)
{
	static struct person alice, bob;
	static struct thread_reader reader;
	uint8_t letter[FIRST], plain[FIRST], next[SMALL];
	struct thread_writer writer;
	struct letter_sender sender;
	struct letter_content content;
	(void)state;

	make_person(&alice);
	make_person(&bob);
	write_first(letter, &alice, &bob, &with_item, "text", &writer);
	for (unsigned at = 0; at < FIRST; at += at < LETTER_FIRST_HEAD ? 41 : 149) {
		const uint8_t flipped = at == 31 ? 1 : (uint8_t)(1u << at % 8);
		letter[at] ^= flipped;
		assert_int_equal(
			read_first(letter, &bob, plain, &sender, &content, &reader), -EBADMSG);
		letter[at] ^= flipped;
	}
	assert_int_equal(read_first(letter, &bob, plain, &sender, &content, &reader), 0);
	content = text("next");
	assert_int_equal(letter_write_next(next, SMALL, &content, &writer), 0);
	for (unsigned at = 0; at < SMALL; at++) {
		next[at] ^= 128;
		assert_int_equal(letter_read_next(next, SMALL, &reader, plain, &content),
			at < THREAD_TAG_SIZE ? -ENOENT : -EBADMSG);
		next[at] ^= 128;
	}
	assert_int_equal(letter_read_next(next, SMALL, &reader, plain, &content), 0);
	assert_text(&content, "next");
}

// Everybody can name Alice as the sender, but D1 needs the secret of her identity key.
static void test_forged_sender(void **state)
{
	static struct person alice, bob, forger;
	static struct thread_reader reader;
	uint8_t letter[FIRST], plain[FIRST];
	struct thread_writer writer;
	struct letter_sender sender;
	struct letter_content content;
	(void)state;

	make_person(&alice);
	make_person(&bob);
	make_person(&forger);
	forger.keys = alice.keys;
	write_first(letter, &forger, &bob, &with_item, "send money", &writer);
	assert_int_equal(read_first(letter, &bob, plain, &sender, &content, &reader), -EBADMSG);
	memcpy(forger.seed, alice.seed, sizeof(forger.seed));
	write_first(letter, &forger, &bob, &with_item, "send money", &writer);
	assert_int_equal(read_first(letter, &bob, plain, &sender, &content, &reader), 0);
}

static void test_room(void **state)
{
	static struct person alice, bob;
	static uint8_t data[FIRST];
	uint8_t letter[FIRST];
	struct thread_writer writer = {{0}};
	struct pqxdh_fresh fresh = {{1}, {0}};
	struct letter_content content = {.kind = 'f', .data = data};
	(void)state;

	make_person(&alice);
	make_person(&bob);
	struct pqxdh_bundle bundle = {
		.identity = bob.keys.identity, .prekey = bob.prekey_public, .kem = bob.kem_public};
	content.size = FIRST - LETTER_FIRST_OVERHEAD;
	assert_int_equal(letter_write_first(letter, FIRST, &content, &bundle, &without, &alice.keys,
				 alice.seed, &fresh, &writer),
		0);
	content.size++;
	assert_int_equal(letter_write_first(letter, FIRST, &content, &bundle, &without, &alice.keys,
				 alice.seed, &fresh, &writer),
		-EMSGSIZE);
	content.size = SMALL - LETTER_NEXT_OVERHEAD + 1;
	assert_int_equal(letter_write_next(letter, SMALL, &content, &writer), -EMSGSIZE);
	content.size = 0;
	bundle.prekey = data; // zeros: everybody would share the secret
	assert_int_equal(letter_write_first(letter, FIRST, &content, &bundle, &without, &alice.keys,
				 alice.seed, &fresh, &writer),
		-EBADMSG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_thread),
		cmocka_unit_test(test_next_letters_in_any_order),
		cmocka_unit_test(test_what_is_lost_is_bounded),
		cmocka_unit_test(test_each_byte_counts),
		cmocka_unit_test(test_forged_sender),
		cmocka_unit_test(test_room),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
