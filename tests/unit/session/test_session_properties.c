// SPDX-License-Identifier: BSD-3-Clause
// What the cryptography of a session refuses, for keys, sizes and changes drawn from a seed:
// altered or cut AES-GCM, X25519 keys of small order, handshake messages of another length. HKDF is
// compared with RFC 5869 written out over libsodium's HMAC.
// wrap: crypto_aead_aes256gcm_is_available
#include "lib/crypto/aes256gcm.h"
#include "lib/crypto/hkdf.h"
#include "lib/crypto/noise.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <errno.h>
#include <string.h>

enum { LIBRARIES = 2, SIZE_MAX_TESTED = 600, TAG = AES256GCM_TAG_SIZE };

// 0: libsodium's AES-GCM, where there is one; 1: GnuTLS's.
static unsigned library;

int __real_crypto_aead_aes256gcm_is_available(void);
int __wrap_crypto_aead_aes256gcm_is_available(void);

int __wrap_crypto_aead_aes256gcm_is_available(void)
{
	return library == 0 && __real_crypto_aead_aes256gcm_is_available();
}

// ---- AES-256-GCM ----

struct sealed {
	uint8_t key[32], nonce[12], aad[80], message[SIZE_MAX_TESTED], text[SIZE_MAX_TESTED + TAG];
	size_t aad_size, size; // size: of the text, with its tag
};

static void seal(struct sealed *s)
{
	struct aes256gcm cipher;
	randombytes_buf(s, sizeof(*s));
	s->aad_size = randombytes_uniform(sizeof(s->aad) + 1);
	s->size = randombytes_uniform(sizeof(s->message) + 1) + TAG;
	assert_int_equal(aes256gcm_begin(&cipher, s->key), 0);
	aes256gcm_seal(&cipher, s->nonce, s->aad, s->aad_size, s->message, s->size - TAG, s->text);
	aes256gcm_end(&cipher);
}

static int open_sealed(const struct sealed *s, uint8_t out[static SIZE_MAX_TESTED + 1])
{
	struct aes256gcm cipher;
	memset(out, 0xAA, SIZE_MAX_TESTED + 1);
	assert_int_equal(aes256gcm_begin(&cipher, s->key), 0);
	int result = aes256gcm_open(&cipher, s->nonce, s->aad, s->aad_size, s->text, s->size, out);
	aes256gcm_end(&cipher);
	return result;
}

// Nothing of the message may be seen, and nothing behind its place be written.
static void assert_refused(const struct sealed *s)
{
	uint8_t out[SIZE_MAX_TESTED + 1];
	size_t size = s->size < TAG ? 0 : s->size - TAG;
	assert_int_equal(open_sealed(s, out), -EBADMSG);
	assert_true(sodium_is_zero(out, size));
	assert_int_equal(out[size], 0xAA);
}

static void assert_bit_counts(const struct sealed *s, const void *part, size_t size)
{
	struct sealed bent = *s;
	if (size == 0)
		return;
	uint8_t *at = (uint8_t *)&bent + ((uintptr_t)part - (uintptr_t)s);
	at[randombytes_uniform((unsigned)size)] ^= (uint8_t)(1 << randombytes_uniform(8));
	assert_refused(&bent);
}

static void gcm_opens_what_was_sealed(void **unused)
{
	(void)unused;
	struct sealed s, other;
	uint8_t out[SIZE_MAX_TESTED + 1];
	for (unsigned i = 0; i < 200; i++) {
		library = i % LIBRARIES;
		seal(&s);
		for (library = 0; library < LIBRARIES; library++) {
			assert_int_equal(open_sealed(&s, out), 0);
			assert_memory_equal(out, s.message, s.size - TAG);
			assert_int_equal(out[s.size - TAG], 0xAA);
			assert_bit_counts(&s, s.key, sizeof(s.key));
			assert_bit_counts(&s, s.nonce, sizeof(s.nonce));
			assert_bit_counts(&s, s.aad, s.aad_size);
			assert_bit_counts(&s, s.text, s.size - TAG);
			assert_bit_counts(&s, s.text + s.size - TAG, TAG);
		}
		other = s;
		library = i % LIBRARIES;
		memset(other.text + s.size - TAG, i % 3 == 0 ? 0 : 0xff, TAG);
		assert_refused(&other);
	}
}

static void gcm_refuses_every_other_length(void **unused)
{
	(void)unused;
	struct sealed s;
	for (library = 0; library < LIBRARIES; library++) {
		do
			seal(&s);
		while (s.size < TAG + 1 || s.size == sizeof(s.text));
		size_t size = s.size, aad_size = s.aad_size;
		for (s.size = 0; s.size <= size + 1; s.size++)
			if (s.size != size)
				assert_refused(&s);
		s.size = size;
		for (s.aad_size = 0; s.aad_size < sizeof(s.aad); s.aad_size++)
			if (s.aad_size != aad_size)
				assert_refused(&s);
	}
}

// ---- HKDF ----

static void hmac_sha256(uint8_t out[static 32], const void *key, size_t key_size, const void *a,
	size_t a_size, const void *b, size_t b_size, const void *c, size_t c_size)
{
	crypto_auth_hmacsha256_state state;
	crypto_auth_hmacsha256_init(&state, key, key_size);
	crypto_auth_hmacsha256_update(&state, a, a_size);
	crypto_auth_hmacsha256_update(&state, b, b_size);
	crypto_auth_hmacsha256_update(&state, c, c_size);
	crypto_auth_hmacsha256_final(&state, out);
}

// RFC 5869 section 2.3: T(n) = HMAC(PRK, T(n - 1) || info || n).
static void hkdf_is_that_of_the_rfc(void **unused)
{
	(void)unused;
	static uint8_t want[255 * 32], have[sizeof(want) + 1];
	uint8_t salt[150], input[150], info[150], key[32], want_key[32];
	for (unsigned i = 0; i < 200; i++) {
		static const size_t edges[] = {0, 1, 31, 32, 33, sizeof(want) - 1, sizeof(want)};
		size_t size = i < 7 ? edges[i] : randombytes_uniform(300), block = 0;
		size_t salt_size = randombytes_uniform(sizeof(salt) + 1);
		size_t input_size = randombytes_uniform(sizeof(input) + 1);
		size_t info_size = randombytes_uniform(sizeof(info) + 1);
		randombytes_buf(salt, sizeof(salt));
		randombytes_buf(input, sizeof(input));
		randombytes_buf(info, sizeof(info));
		hmac_sha256(want_key, salt, salt_size, input, input_size, NULL, 0, NULL, 0);
		hkdf_extract(HKDF_SHA256, salt, salt_size, input, input_size, key);
		assert_memory_equal(key, want_key, sizeof(key));
		for (uint8_t n = 1; block < size; block += 32, n++)
			hmac_sha256(want + block, key, sizeof(key), want + block - (n > 1 ? 32 : 0),
				n > 1 ? 32 : 0, info, info_size, &n, 1);
		memset(have, 0xAA, sizeof(have));
		hkdf_expand(HKDF_SHA256, key, sizeof(key), info, info_size, have, size);
		assert_memory_equal(have, want, size);
		assert_int_equal(have[size], 0xAA);
	}
}

// ---- X25519, and messages of a handshake ----

static const struct noise_protocol nn = {
	.name = "Noise_NN_25519_AESGCM_SHA256",
	.hash = HKDF_SHA256,
	.messages = {{NOISE_E}, {NOISE_E, NOISE_EE}},
};
static const struct noise_protocol n = {
	.name = "Noise_N_25519_AESGCM_SHA256",
	.hash = HKDF_SHA256,
	.responder_known = true,
	.messages = {{NOISE_E, NOISE_ES}},
};

// Each shares zeros with every key (RFC 7748 section 6.1): the points of order 1, 2, 4 and 8 of the
// curve and its twist, and 0 and 1 encoded as p and p + 1.
static const char *const small_orders[] = {
	"0000000000000000000000000000000000000000000000000000000000000000",
	"0100000000000000000000000000000000000000000000000000000000000000",
	"e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
	"5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
	"ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
	"edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
	"eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
};

static void keys_of_small_order_are_refused(void **unused)
{
	(void)unused;
	static struct noise_handshake initiator, responder;
	struct noise_fresh fresh;
	uint8_t key[NOISE_KEY_SIZE], message[200];
	library = 0;
	for (unsigned i = 0; i < 2 * sizeof(small_orders) / sizeof(small_orders[0]); i++) {
		sodium_hex2bin(key, sizeof(key), small_orders[i / 2], 64, NULL, NULL, NULL);
		key[31] |= i % 2 == 0 ? 0 : 0x80; // a bit that X25519 does not look at
		randombytes_buf(&fresh, sizeof(fresh));

		// As the ephemeral key of a caller.
		noise_begin(&responder, &nn, &(struct noise_start){.initiator = false});
		assert_int_equal(noise_read(&responder, key, sizeof(key), message), 0);
		assert_int_equal(noise_write(&responder, &fresh, NULL, 0, message), -EBADMSG);

		// As the key by which somebody is known.
		noise_begin(&initiator, &n,
			&(struct noise_start){.initiator = true, .remote_static = key});
		assert_int_equal(noise_write(&initiator, &fresh, NULL, 0, message), -EBADMSG);
	}
}

static void messages_of_another_length_are_refused(void **unused)
{
	(void)unused;
	static struct noise_handshake initiator, responder, copy;
	struct noise_fresh fresh;
	uint8_t first[NOISE_KEY_SIZE], second[200] = {0}, payload[sizeof(second)], text[20];
	library = 0;
	noise_begin(&initiator, &nn, &(struct noise_start){.initiator = true});
	noise_begin(&responder, &nn, &(struct noise_start){.initiator = false});
	randombytes_buf(&fresh, sizeof(fresh));
	assert_int_equal(noise_write(&initiator, &fresh, NULL, 0, first), 0);
	assert_int_equal(noise_read(&responder, first, sizeof(first), payload), 0);
	randombytes_buf(&fresh, sizeof(fresh));
	randombytes_buf(text, sizeof(text));
	size_t size = noise_overhead(&responder) + sizeof(text);
	assert_int_equal(noise_write(&responder, &fresh, text, sizeof(text), second), 0);
	for (size_t other = 0; other <= sizeof(second); other++) {
		copy = initiator;
		assert_int_equal(
			noise_read(&copy, second, other, payload), other == size ? 0 : -EBADMSG);
	}
	assert_int_equal(noise_read(&initiator, second, size, payload), 0);
	assert_memory_equal(payload, text, sizeof(text));
}

static int begin_group(void **unused)
{
	(void)unused;
	return sodium_init() < 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(gcm_opens_what_was_sealed),
		cmocka_unit_test(gcm_refuses_every_other_length),
		cmocka_unit_test(hkdf_is_that_of_the_rfc),
		cmocka_unit_test(keys_of_small_order_are_refused),
		cmocka_unit_test(messages_of_another_length_are_refused),
	};
	return cmocka_run_group_tests(tests, begin_group, NULL);
}
