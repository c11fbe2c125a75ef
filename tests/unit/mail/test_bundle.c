// SPDX-License-Identifier: BSD-3-Clause
// Prekeys from their owner to a stranger with the contact card: what was sealed opens, and only as
// what it is, for whom and for the month it was made. And a letter that is written with it.
#include "endpoint/mail/bundle.h"
#include "tests/unit/fixtures/mlkem_random.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

enum { MONTH = 632 };

static const uint8_t namespace_id[32] = {5}, nonce[BUNDLE_NONCE_SIZE] = {6};

static struct owner {
	uint8_t seed[32], identity[32], delivery[32];
	struct bundle_month month;
} alice, bob;

static void make_owner(struct owner *owner, uint8_t which)
{
	uint8_t secret[crypto_sign_SECRETKEYBYTES], other[32];
	memset(owner->seed, which, sizeof(owner->seed));
	memset(other, which + 1, sizeof(other));
	crypto_sign_seed_keypair(owner->identity, secret, owner->seed);
	crypto_sign_seed_keypair(owner->delivery, secret, other);
	assert_int_equal(bundle_month_make(&owner->month, namespace_id, owner->delivery, MONTH), 0);
}

static int begin(void **state)
{
	(void)state;
	make_owner(&alice, 10);
	make_owner(&bob, 20);
	return 0;
}

static struct bundle bundle_of(const struct owner *owner)
{
	struct bundle bundle = {.flags = BUNDLE_WANTS_WAKING,
		.time = 1797800000,
		.prekey_id = 7,
		.last_resort_id = 8,
		.device_count = 2,
		.devices = {{1}, {2}}};
	memcpy(bundle.identity, owner->identity, sizeof(bundle.identity));
	memset(bundle.prekey, 3, sizeof(bundle.prekey));
	memset(bundle.last_resort, 4, sizeof(bundle.last_resort));
	return bundle;
}

static void test_bundle(void **state)
{
	uint8_t sealed[SERVICES_BUNDLE_SIZE];
	struct bundle bundle = bundle_of(&alice), read;
	struct bundle_month next;
	(void)state;

	assert_int_equal(bundle_seal(sealed, &bundle, &alice.month, alice.seed, nonce), 0);
	assert_int_equal(bundle_open(&read, sealed, &alice.month, alice.identity, NULL), 0);
	assert_memory_equal(&read, &bundle, sizeof(read));
	assert_int_equal(bundle_open(&read, sealed, &alice.month, bob.identity, NULL), -EBADMSG);
	assert_int_equal(bundle_open(&read, sealed, &bob.month, alice.identity, NULL), -EBADMSG);
	assert_int_equal(bundle_month_make(&next, namespace_id, alice.delivery, MONTH + 1), 0);
	assert_int_equal(bundle_open(&read, sealed, &next, alice.identity, NULL), -EBADMSG);
	for (size_t i = 0; i < sizeof(sealed); i += 100) {
		sealed[i] ^= 1;
		assert_int_equal(
			bundle_open(&read, sealed, &alice.month, alice.identity, NULL), -EBADMSG);
		sealed[i] ^= 1;
	}
}

// A holder of the card has the key, too, and can seal; only the owner can sign.
static void test_forgery(void **state)
{
	uint8_t sealed[SERVICES_BUNDLE_SIZE];
	struct bundle bundle = bundle_of(&alice), read;
	struct bundle_month next;
	(void)state;

	assert_int_equal(bundle_seal(sealed, &bundle, &alice.month, bob.seed, nonce), -EINVAL);
	bundle = bundle_of(&bob);
	assert_int_equal(bundle_seal(sealed, &bundle, &alice.month, bob.seed, nonce), 0);
	assert_int_equal(bundle_open(&read, sealed, &alice.month, alice.identity, NULL), -EBADMSG);
	// what was signed for one month, sealed for the next one
	bundle = bundle_of(&alice);
	assert_int_equal(bundle_month_make(&next, namespace_id, alice.delivery, MONTH + 1), 0);
	memcpy(next.key, alice.month.key, sizeof(next.key));
	assert_int_equal(bundle_seal(sealed, &bundle, &alice.month, alice.seed, nonce), 0);
	assert_int_equal(bundle_open(&read, sealed, &next, alice.identity, NULL), -EBADMSG);
}

static void test_wrong_fields(void **state)
{
	uint8_t sealed[SERVICES_BUNDLE_SIZE];
	struct bundle bundle = bundle_of(&alice);
	const struct bundle_item item = {.id = 0};
	(void)state;

	bundle.prekey_id = 0;
	assert_int_equal(bundle_seal(sealed, &bundle, &alice.month, alice.seed, nonce), -EINVAL);
	bundle = bundle_of(&alice);
	bundle.device_count = BUNDLE_DEVICES_MAX + 1;
	assert_int_equal(bundle_seal(sealed, &bundle, &alice.month, alice.seed, nonce), -EINVAL);
	assert_int_equal(bundle_item_seal(sealed, &item, &alice.month, alice.seed, nonce), -EINVAL);
}

static void test_item(void **state)
{
	uint8_t sealed[SERVICES_ITEM_SIZE];
	struct bundle_item item = {.id = 9}, read;
	(void)state;

	memset(item.one_time, 1, sizeof(item.one_time));
	memset(item.kem, 2, sizeof(item.kem));
	assert_int_equal(bundle_item_seal(sealed, &item, &alice.month, alice.seed, nonce), 0);
	assert_int_equal(bundle_item_open(&read, sealed, &alice.month, alice.identity, NULL), 0);
	assert_memory_equal(&read, &item, sizeof(read));
	assert_int_equal(
		bundle_item_open(&read, sealed, &alice.month, bob.identity, NULL), -EBADMSG);
	assert_int_equal(
		bundle_item_open(&read, sealed, &bob.month, alice.identity, NULL), -EBADMSG);
	sealed[sizeof(sealed) - 1] ^= 1;
	assert_int_equal(
		bundle_item_open(&read, sealed, &alice.month, alice.identity, NULL), -EBADMSG);
}

// The relay finds the owner's proof right, and the address is none of an hour.
static void test_address(void **state)
{
	struct blinding_secret secret, blinded;
	uint8_t key[32], other[32];
	(void)state;

	memset(other, 11, sizeof(other));
	blinding_secret_expand(&secret, other);
	epoch_secret_key(
		&blinded, key, &secret, namespace_id, alice.delivery, services_month_epoch(MONTH));
	assert_true(epoch_address_owned_by(alice.month.address, key));
	epoch_secret_key(&blinded, key, &secret, namespace_id, alice.delivery, MONTH);
	assert_false(epoch_address_owned_by(alice.month.address, key));
	assert_int_equal(services_month(719), 0);
	assert_int_equal(services_month(720), 1);
	memset(other, 0, sizeof(other));
	assert_int_equal(
		bundle_month_make(&(struct bundle_month){0}, namespace_id, other, MONTH), -EINVAL);
}

static void test_letter(void **state)
{
	static struct thread_reader reader;
	struct mlkem1024_secret kem;
	struct bundle bundle = bundle_of(&alice);
	struct bundle_item item = {.id = 9};
	struct thread_writer writer;
	struct letter_sender from, sender;
	struct letter_content content = {.kind = 't', .data = (const uint8_t *)"hello", .size = 5};
	const struct letter_owner owner = {.seed = alice.seed, .identity = alice.identity};
	const struct pqxdh_fresh fresh = {.ephemeral = {1}, .kem = {2}};
	struct pqxdh_bundle keys;
	struct pqxdh agreement;
	struct letter_ids ids;
	uint8_t prekey[32] = {7}, one_time[32] = {8}, letter[4032], plain[4032];
	(void)state;

	memcpy(from.identity, bob.identity, sizeof(from.identity));
	memcpy(from.delivery, bob.delivery, sizeof(from.delivery));
	crypto_scalarmult_base(bundle.prekey, prekey);
	crypto_scalarmult_base(item.one_time, one_time);
	for (unsigned with_item = 0; with_item < 2; with_item++) {
		uint8_t *kem_public = with_item ? item.kem : bundle.last_resort;
		assert_int_equal(mlkem1024_generate(kem_public, &kem), 0);
		bundle_choose(&bundle, with_item ? &item : NULL, &keys, &ids);
		assert_int_equal(letter_write_first(letter, sizeof(letter), &content, &keys, &ids,
					 &from, bob.seed, &fresh, &writer),
			0);
		assert_int_equal(
			letter_read_ids(letter, sizeof(letter), &owner, &agreement, &ids), 0);
		assert_int_equal(ids.prekey, 7);
		assert_int_equal(ids.item, with_item ? 9 : 0);
		assert_int_equal(ids.last_resort, with_item ? 0 : 8);
		const struct pqxdh_secrets secrets = {
			.prekey = prekey, .one_time = with_item ? one_time : NULL, .kem = &kem};
		assert_int_equal(letter_read_first(letter, sizeof(letter), &owner, &agreement,
					 &secrets, plain, &sender, &content, &reader),
			0);
		assert_memory_equal(content.data, "hello", 5);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_bundle),
		cmocka_unit_test(test_forgery),
		cmocka_unit_test(test_wrong_fields),
		cmocka_unit_test(test_item),
		cmocka_unit_test(test_address),
		cmocka_unit_test(test_letter),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, begin, NULL);
}
