// SPDX-License-Identifier: BSD-3-Clause
// lib/crypto/hpke against RFC 9180: the first message of its suite with X25519, HKDF-SHA256 and
// AES-256-GCM in base mode. And what does not open.
#include "lib/crypto/hpke.h"
#include "tests/unit/fixtures/hpke_seal.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

enum { TEXT = 29 };

static const struct {
	const char *info, *aad, *receiver, *receiver_public, *ephemeral, *encapsulated, *plain,
		*sealed;
} published = {
	.info = "4f6465206f6e2061204772656369616e2055726e",
	.aad = "436f756e742d30",
	.receiver = "497b4502664cfea5d5af0b39934dac72242a74f8480451e1aee7d6a53320333d",
	.receiver_public = "430f4b9859665145a6b1ba274024487bd66f03a2dd577d7753c68d7d7d00c00c",
	.ephemeral = "179d4b53b6365c45b600c4163b61d95cbc2f4d9e36f1695558dce265ab8bab11",
	.encapsulated = "6c93e09869df3402d7bf231bf540fadd35cd56be14f97178f0954db94b7fc256",
	.plain = "4265617574792069732074727574682c20747275746820626561757479",
	.sealed = "e5d84cd531cfb583096e7cfa9641bd3079cf3a91cda813c52deb5f512be99319"
		  "80a41de125a925cdad859d5b7a",
};

static struct hpke_text from_hex(const char *hex, uint8_t *out, size_t room)
{
	size_t size;
	assert_int_equal(sodium_hex2bin(out, room, hex, strlen(hex), NULL, &size, NULL), 0);
	return (struct hpke_text){out, size};
}

static void test_published(void **state)
{
	uint8_t bytes[8][64], encapsulated[HPKE_KEY_SIZE], out[64];
	(void)state;
	const struct hpke_text info = from_hex(published.info, bytes[0], 64);
	const struct hpke_text aad = from_hex(published.aad, bytes[1], 64);
	const struct hpke_text plain = from_hex(published.plain, bytes[6], 64);
	const struct hpke_text sealed = from_hex(published.sealed, bytes[7], 64);
	from_hex(published.receiver, bytes[2], 64);
	from_hex(published.receiver_public, bytes[3], 64);
	from_hex(published.ephemeral, bytes[4], 64);
	from_hex(published.encapsulated, bytes[5], 64);
	assert_int_equal(hpke_seal_by(bytes[4], bytes[3], info, aad, plain, encapsulated, out), 0);
	assert_memory_equal(encapsulated, bytes[5], HPKE_KEY_SIZE);
	assert_int_equal(sealed.size, plain.size + HPKE_OVERHEAD);
	assert_memory_equal(out, sealed.bytes, sealed.size);
	assert_int_equal(hpke_open(bytes[2], bytes[3], bytes[5], info, aad, sealed, out), 0);
	assert_memory_equal(out, plain.bytes, plain.size);
}

static void test_only_for_its_receiver(void **state)
{
	uint8_t secret[HPKE_KEY_SIZE], public_key[HPKE_KEY_SIZE], encapsulated[HPKE_KEY_SIZE];
	uint8_t sealed[TEXT + HPKE_OVERHEAD], out[TEXT];
	static const uint8_t text[TEXT] = "a message", nothing[HPKE_KEY_SIZE], long_info[300];
	const struct hpke_text plain = {text, TEXT}, info = {"info", 4}, aad = {"aad", 3};
	const struct hpke_text all = {sealed, sizeof(sealed)}, other = {"else", 4};
	(void)state;
	randombytes_buf(secret, sizeof(secret));
	crypto_scalarmult_base(public_key, secret);
	assert_int_equal(hpke_seal(public_key, info, aad, plain, encapsulated, sealed), 0);
	assert_int_equal(hpke_open(secret, public_key, encapsulated, info, aad, all, out), 0);
	assert_memory_equal(out, text, TEXT);
	assert_int_equal(
		hpke_open(secret, public_key, encapsulated, other, aad, all, out), -EBADMSG);
	assert_int_equal(
		hpke_open(secret, public_key, encapsulated, info, other, all, out), -EBADMSG);
	for (unsigned bit = 0; bit < 8 * sizeof(sealed); bit++) {
		sealed[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_int_equal(
			hpke_open(secret, public_key, encapsulated, info, aad, all, out), -EBADMSG);
		sealed[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	secret[5] ^= 1;
	assert_int_equal(
		hpke_open(secret, public_key, encapsulated, info, aad, all, out), -EBADMSG);
	// A point of small order gives no secret.
	assert_int_equal(hpke_seal(nothing, info, aad, plain, encapsulated, sealed), -EINVAL);
	assert_int_equal(hpke_open(secret, public_key, nothing, info, aad, all, out), -EINVAL);
	assert_int_equal(hpke_seal(public_key, (struct hpke_text){long_info, sizeof(long_info)},
				 aad, plain, encapsulated, sealed),
		-EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_published),
		cmocka_unit_test(test_only_for_its_receiver),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
