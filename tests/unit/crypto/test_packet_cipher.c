// SPDX-License-Identifier: BSD-3-Clause
// AES-256-GCM for packets: a published case, and all sizes against GnuTLS's.
#include "lib/crypto/packet_cipher.h"

#include <gnutls/crypto.h>
#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <errno.h>
#include <string.h>

enum { TEXT = 4200, TAG = 16 };

static uint8_t text[TEXT], key[32], nonce[12];

static void need_library(void)
{
	if (packet_cipher_is_available())
		return;
	print_message("there is no libipsec-mb, or this processor has no AES instructions\n");
	skip();
}

// Case 16 of the specification by McGrew and Viega, with which SP 800-38D was proposed.
static void published(void **unused)
{
	static const char *const hex[] = {
		"feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308",
		"cafebabefacedbaddecaf888", "feedfacedeadbeeffeedfacedeadbeefabaddad2",
		"d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a72"
		"1c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39",
		"522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa"
		"8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662"
		"76fc6ece0f4e1768cddf8853bb2d551b"};
	uint8_t part[5][128], out[128];
	size_t size[5];
	struct packet_cipher *cipher;
	(void)unused;
	need_library();
	for (unsigned i = 0; i < 5; i++)
		assert_int_equal(sodium_hex2bin(part[i], sizeof(part[i]), hex[i], strlen(hex[i]),
					 NULL, &size[i], NULL),
			0);
	cipher = packet_cipher_new(part[0]);
	packet_cipher_seal(cipher, part[1], part[2], size[2], part[3], size[3], out);
	assert_int_equal(size[4], size[3] + TAG);
	assert_memory_equal(out, part[4], size[4]);
	packet_cipher_free(cipher);
}

static void all_sizes(void **unused)
{
	const gnutls_datum_t datum = {key, sizeof(key)};
	static uint8_t want[TEXT + TAG], have[TEXT + TAG + 1];
	gnutls_aead_cipher_hd_t theirs;
	struct packet_cipher *ours;
	(void)unused;
	need_library();
	assert_int_equal(gnutls_aead_cipher_init(&theirs, GNUTLS_CIPHER_AES_256_GCM, &datum), 0);
	ours = packet_cipher_new(key);
	for (size_t size = 0; size <= TEXT; size++) {
		const size_t aad = size * 7 % 600;
		size_t written = sizeof(want);
		nonce[size % sizeof(nonce)]++;
		assert_int_equal(gnutls_aead_cipher_encrypt(theirs, nonce, sizeof(nonce), text, aad,
					 TAG, text, size, want, &written),
			0);
		// In its own place, and not a byte further.
		memcpy(have, text, size);
		have[size + TAG] = 0x5A;
		packet_cipher_seal(ours, nonce, text, aad, have, size, have);
		assert_memory_equal(have, want, size + TAG);
		assert_int_equal(have[size + TAG], 0x5A);
		assert_int_equal(
			packet_cipher_open(ours, nonce, text, aad, have, size + TAG, have), 0);
		assert_memory_equal(have, text, size);
		assert_memory_equal(have + size, want + size, TAG);
	}
	gnutls_aead_cipher_deinit(theirs);
	packet_cipher_free(ours);
}

static void what_was_changed_is_refused(void **unused)
{
	static uint8_t sealed[TEXT + TAG], opened[TEXT];
	static const uint8_t zeros[TEXT];
	struct packet_cipher *cipher;
	(void)unused;
	need_library();
	cipher = packet_cipher_new(key);
	packet_cipher_seal(cipher, nonce, text, 20, text, TEXT, sealed);
	for (size_t at = 0; at < sizeof(sealed); at += 5) {
		sealed[at] ^= 0x10;
		memset(opened, 1, sizeof(opened));
		assert_int_equal(
			packet_cipher_open(cipher, nonce, text, 20, sealed, sizeof(sealed), opened),
			-EBADMSG);
		assert_memory_equal(opened, zeros, sizeof(opened));
		sealed[at] ^= 0x10;
	}
	assert_int_equal(
		packet_cipher_open(cipher, nonce, text, 19, sealed, sizeof(sealed), opened),
		-EBADMSG);
	assert_int_equal(
		packet_cipher_open(cipher, nonce, text, 20, sealed, TAG - 1, opened), -EBADMSG);
	assert_int_equal(
		packet_cipher_open(cipher, nonce, text, 20, sealed, sizeof(sealed), opened), 0);
	packet_cipher_free(cipher);
}

// FIPS 197 appendix C.3.
static void one_block(void **unused)
{
	static const uint8_t want[16] = {0x8E, 0xA2, 0xB7, 0xCA, 0x51, 0x67, 0x45, 0xBF, 0xEA, 0xFC,
		0x49, 0x90, 0x4B, 0x49, 0x60, 0x89};
	uint8_t counted[32], in[16], out[16];
	struct packet_cipher *cipher;
	(void)unused;
	need_library();
	for (unsigned i = 0; i < 32; i++)
		counted[i] = (uint8_t)i;
	for (unsigned i = 0; i < 16; i++)
		in[i] = (uint8_t)(i * 0x11);
	cipher = packet_cipher_new(counted);
	packet_cipher_block(cipher, in, out);
	assert_memory_equal(out, want, sizeof(out));
	packet_cipher_free(cipher);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(published),
		cmocka_unit_test(all_sizes),
		cmocka_unit_test(what_was_changed_is_refused),
		cmocka_unit_test(one_block),
	};
	if (sodium_init() < 0)
		return 1;
	for (unsigned i = 0; i < TEXT; i++)
		text[i] = (uint8_t)(i * 31 + (i >> 8));
	for (unsigned i = 0; i < sizeof(key); i++)
		key[i] = (uint8_t)(i * 5 + 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
