// SPDX-License-Identifier: BSD-3-Clause
// See ece.h. A body is: salt 16, record size 4, key length 1, sender's key 65, ciphertext, tag 16.
#include "services/push/ece.h"

#include "lib/crypto/hkdf.h"

#include <gnutls/crypto.h>
#include <sodium.h>

#include <string.h>

enum { SENDER_AT = 21, HEADER = 86, NONCE = 12, TAG = 16, LAST_RECORD = 2 };

// Derives cipher and nonce (RFC 8291 3.4), and wipes `shared`. Each label includes its zero byte.
static bool derive(gnutls_aead_cipher_hd_t *cipher, uint8_t nonce[static NONCE],
	uint8_t shared[static P256_POINT_SIZE], const uint8_t *header, const uint8_t *p256dh,
	const uint8_t *auth)
{
	static const char label[] = "WebPush: info", key_label[] = "Content-Encoding: aes128gcm",
			  nonce_label[] = "Content-Encoding: nonce";
	uint8_t info[sizeof(label) + 2 * P256_POINT_SIZE];
	struct {
		uint8_t prk[32], ikm[32], key[16];
	} s;
	memcpy(info, label, sizeof(label));
	memcpy(info + sizeof(label), p256dh, P256_POINT_SIZE);
	memcpy(info + sizeof(label) + P256_POINT_SIZE, header + SENDER_AT, P256_POINT_SIZE);
	hkdf_extract(HKDF_SHA256, auth, ECE_AUTH_SIZE, shared + 1, 32, s.prk);
	hkdf_expand(HKDF_SHA256, s.prk, 32, info, sizeof(info), s.ikm, 32);
	hkdf_extract(HKDF_SHA256, header, ECE_SALT_SIZE, s.ikm, 32, s.prk);
	hkdf_expand(HKDF_SHA256, s.prk, 32, key_label, sizeof(key_label), s.key, sizeof(s.key));
	hkdf_expand(HKDF_SHA256, s.prk, 32, nonce_label, sizeof(nonce_label), nonce, NONCE);
	const gnutls_datum_t key = {s.key, sizeof(s.key)};
	const int result = gnutls_aead_cipher_init(cipher, GNUTLS_CIPHER_AES_128_GCM, &key);
	sodium_memzero(&s, sizeof(s));
	sodium_memzero(shared, P256_POINT_SIZE);
	return result == 0;
}

bool ece_seal(uint8_t *out, const void *plain, size_t size, const struct ece_sender *sender,
	const uint8_t p256dh[static P256_POINT_SIZE], const uint8_t auth[static ECE_AUTH_SIZE])
{
	static const uint8_t sizes[] = {0, 0, 4096 >> 8, 0, P256_POINT_SIZE};
	uint8_t shared[P256_POINT_SIZE], nonce[NONCE], record[ECE_PLAIN_MAX];
	gnutls_aead_cipher_hd_t cipher;
	size_t room = size + 1 + TAG;
	memcpy(out, sender->salt, ECE_SALT_SIZE);
	memcpy(out + ECE_SALT_SIZE, sizes, sizeof(sizes));
	if (size >= sizeof(record) || !p256_multiply(out + SENDER_AT, sender->secret, NULL) ||
		!p256_multiply(shared, sender->secret, p256dh) ||
		!derive(&cipher, nonce, shared, out, p256dh, auth))
		return false;
	memcpy(record, plain, size);
	record[size] = LAST_RECORD;
	const int result = gnutls_aead_cipher_encrypt(
		cipher, nonce, NONCE, NULL, 0, TAG, record, size + 1, out + HEADER, &room);
	gnutls_aead_cipher_deinit(cipher);
	return result == 0;
}

bool ece_open(uint8_t out[static ECE_PLAIN_MAX], const uint8_t *body, size_t size,
	const struct ece_receiver *receiver)
{
	uint8_t shared[P256_POINT_SIZE], own[P256_POINT_SIZE], nonce[NONCE];
	gnutls_aead_cipher_hd_t cipher;
	size_t room = ECE_PLAIN_MAX;
	if (size < ECE_OVERHEAD || size >= ECE_OVERHEAD + ECE_PLAIN_MAX ||
		body[SENDER_AT - 1] != P256_POINT_SIZE ||
		!p256_multiply(own, receiver->secret, NULL) ||
		!p256_multiply(shared, receiver->secret, body + SENDER_AT) ||
		!derive(&cipher, nonce, shared, body, own, receiver->auth))
		return false;
	const int result = gnutls_aead_cipher_decrypt(
		cipher, nonce, NONCE, NULL, 0, TAG, body + HEADER, size - HEADER, out, &room);
	gnutls_aead_cipher_deinit(cipher);
	return result == 0 && out[size - ECE_OVERHEAD] == LAST_RECORD;
}
