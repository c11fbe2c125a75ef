// SPDX-License-Identifier: BSD-3-Clause
// A further letter to one contact repeats no curve arithmetic, and the cache hides no forgery.
//
// wrap: crypto_scalarmult, wrap: crypto_scalarmult_ed25519_noclamp
// wrap: crypto_sign_ed25519_pk_to_curve25519, wrap: crypto_sign_verify_detached
#include "tests/unit/fixtures/mail_world.h"

static struct memo memo;
static struct counts {
	unsigned agreements, blindings, conversions, signatures;
} counts;

__typeof__(crypto_scalarmult) __real_crypto_scalarmult;
int __wrap_crypto_scalarmult(uint8_t *out, const uint8_t *secret, const uint8_t *point)
{
	counts.agreements++;
	return __real_crypto_scalarmult(out, secret, point);
}

__typeof__(crypto_scalarmult_ed25519_noclamp) __real_crypto_scalarmult_ed25519_noclamp;
int __wrap_crypto_scalarmult_ed25519_noclamp(
	uint8_t *out, const uint8_t *secret, const uint8_t *point)
{
	counts.blindings++;
	return __real_crypto_scalarmult_ed25519_noclamp(out, secret, point);
}

__typeof__(crypto_sign_ed25519_pk_to_curve25519) __real_crypto_sign_ed25519_pk_to_curve25519;
int __wrap_crypto_sign_ed25519_pk_to_curve25519(uint8_t *out, const uint8_t *key)
{
	counts.conversions++;
	return __real_crypto_sign_ed25519_pk_to_curve25519(out, key);
}

__typeof__(crypto_sign_verify_detached) __real_crypto_sign_verify_detached;
int __wrap_crypto_sign_verify_detached(
	const uint8_t *signature, const uint8_t *data, unsigned long long size, const uint8_t *key)
{
	counts.signatures++;
	return __real_crypto_sign_verify_detached(signature, data, size, key);
}

// Sends a first letter, and waits until the relay gives another item.
static int set_up(void **state)
{
	begin(state);
	memo = (struct memo){0};
	mail_use_memo(w.alice.mail, &memo);
	w.relay->now -= w.relay->now % 3600;
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "first"), MAIL_NO_TROUBLE);
	w.relay->now += 60;
	counts = (struct counts){0};
	return 0;
}

static void test_only_new_keys_cost(void **unused)
{
	(void)unused;
	assert_int_equal(say(&w.alice, &w.bob, "second"), MAIL_NO_TROUBLE);
	assert_int_equal(counts.agreements, 3); // of the ephemeral key
	assert_int_equal(counts.signatures, 1); // of the new item
	assert_int_equal(counts.blindings + counts.conversions, 0);
	fetch(&w.bob);
	assert_string_equal(w.bob.text, "second");
}

static void test_new_addresses_and_prekeys_are_used(void **unused)
{
	(void)unused;
	for (unsigned days = 8; days <= 40; days += 8) {
		w.relay->now += 8 * 86400;
		fetch(&w.bob);
		assert_int_equal(say(&w.alice, &w.bob, "later"), MAIL_NO_TROUBLE);
		fetch(&w.bob);
		assert_int_equal(w.bob.texts, 1 + days / 8);
	}
}

// Each holder of the card can open a bundle, alter it and seal it again.
static void test_known_signature_covers_no_other_bundle(void **unused)
{
	enum { AT_PREKEY = 44, SEALED = SERVICES_BUNDLE_SIZE - BUNDLE_NONCE_SIZE };
	uint8_t plain[SEALED - LETTER_TAG_SIZE];
	struct bundle_month month;

	(void)unused;
	bundle_month_make(
		&month, namespace_id, w.bob.keys.delivery, services_month(w.relay->now / 3600));
	uint8_t *nonce = relay_find_bundle(w.relay, month.address)->bundle;
	assert_int_equal(crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL,
				 nonce + BUNDLE_NONCE_SIZE, SEALED, NULL, 0, nonce, month.key),
		0);
	plain[AT_PREKEY] ^= 1;
	crypto_aead_xchacha20poly1305_ietf_encrypt(nonce + BUNDLE_NONCE_SIZE, NULL, plain,
		sizeof(plain), NULL, 0, NULL, nonce, month.key);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(say(&w.alice, &w.bob, "no"), MAIL_BAD_KEYS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_only_new_keys_cost),
		TEST(test_new_addresses_and_prekeys_are_used),
		TEST(test_known_signature_covers_no_other_bundle),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
