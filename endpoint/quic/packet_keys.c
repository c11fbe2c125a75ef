// SPDX-License-Identifier: BSD-3-Clause
// See packet_keys.h. ngtcp2 keeps a pointer for each key and tells nothing else with it. Ours are
// odd, and those of GnuTLS are not, because they come from malloc.
#include "endpoint/quic/packet_keys.h"

#include "lib/crypto/packet_cipher.h"

#include <gnutls/crypto.h>
#include <sodium.h>

#include <stdio.h>
#include <string.h>

enum { KEY = 32, IV = 12, LABEL_MAX = 14, SAMPLE = 16, MASK = 5, TAG = 16 };

static bool is_ours(const void *handle)
{
	return ((uintptr_t)handle & 1) != 0;
}

static struct packet_cipher *cipher_of(void *handle)
{
	return (struct packet_cipher *)(void *)((uint8_t *)handle - 1);
}

// NULL: there is no memory.
static void *make(const uint8_t key[static KEY])
{
	struct packet_cipher *cipher = packet_cipher_new(key);
	return cipher != NULL ? (uint8_t *)cipher + 1 : NULL;
}

static void forget(void *handle)
{
	if (handle != NULL)
		packet_cipher_free(cipher_of(handle));
}

// ---- making ----

// HKDF-Expand-Label of TLS 1.3 without a context (RFC 8446 section 7.1).
static int derive(uint8_t *out, size_t size, const gnutls_datum_t *secret, const char *label)
{
	char words[3 + LABEL_MAX + 2] = {0, (char)size};
	const int length = snprintf(words + 3, LABEL_MAX + 1, "tls13 %s", label);
	const gnutls_datum_t info = {(uint8_t *)words, (unsigned)length + 4};
	words[2] = (char)length;
	return gnutls_hkdf_expand(GNUTLS_MAC_SHA384, secret, &info, out, size);
}

// RFC 9001 section 5.1.
static int install(ngtcp2_conn *conn, const uint8_t *secret, size_t size,
	int (*take)(ngtcp2_conn *conn, const uint8_t *secret, size_t size,
		const ngtcp2_crypto_aead_ctx *packet, const uint8_t *iv, size_t iv_size,
		const ngtcp2_crypto_cipher_ctx *header))
{
	const gnutls_datum_t datum = {(uint8_t *)(uintptr_t)secret, (unsigned)size};
	uint8_t key[KEY], iv[IV], header_key[KEY];
	ngtcp2_crypto_aead_ctx packet = {0};
	ngtcp2_crypto_cipher_ctx header = {0};
	int result = -1;
	if (derive(key, sizeof(key), &datum, "quic key") == 0 &&
		derive(iv, sizeof(iv), &datum, "quic iv") == 0 &&
		derive(header_key, sizeof(header_key), &datum, "quic hp") == 0) {
		packet.native_handle = make(key);
		header.native_handle = make(header_key);
	}
	if (packet.native_handle != NULL && header.native_handle != NULL)
		result = take(conn, secret, size, &packet, iv, sizeof(iv), &header);
	if (result != 0) {
		forget(packet.native_handle);
		forget(header.native_handle);
	}
	sodium_memzero(key, sizeof(key));
	sodium_memzero(header_key, sizeof(header_key));
	return result == 0 ? 0 : -1;
}

int packet_keys_install(ngtcp2_conn *conn, const uint8_t *receive, const uint8_t *send, size_t size)
{
	const ngtcp2_encryption_level level = NGTCP2_ENCRYPTION_LEVEL_1RTT;
	const bool ours = packet_cipher_is_available();
	int result = 0;
	if (receive != NULL)
		result = ours ? install(conn, receive, size, ngtcp2_conn_install_rx_key)
			      : ngtcp2_crypto_derive_and_install_rx_key(
					conn, NULL, NULL, NULL, level, receive, size);
	if (result == 0 && send != NULL)
		result = ours ? install(conn, send, size, ngtcp2_conn_install_tx_key)
			      : ngtcp2_crypto_derive_and_install_tx_key(
					conn, NULL, NULL, NULL, level, send, size);
	return result;
}

// ---- what ngtcp2 asks for ----

static int encrypt(uint8_t *out, const ngtcp2_crypto_aead *aead,
	const ngtcp2_crypto_aead_ctx *context, const uint8_t *text, size_t size,
	const uint8_t *nonce, size_t nonce_size, const uint8_t *aad, size_t aad_size)
{
	if (!is_ours(context->native_handle))
		return ngtcp2_crypto_encrypt_cb(
			out, aead, context, text, size, nonce, nonce_size, aad, aad_size);
	packet_cipher_seal(
		cipher_of(context->native_handle), nonce, aad, aad_size, text, size, out);
	return 0;
}

static int decrypt(uint8_t *out, const ngtcp2_crypto_aead *aead,
	const ngtcp2_crypto_aead_ctx *context, const uint8_t *text, size_t size,
	const uint8_t *nonce, size_t nonce_size, const uint8_t *aad, size_t aad_size)
{
	if (!is_ours(context->native_handle))
		return ngtcp2_crypto_decrypt_cb(
			out, aead, context, text, size, nonce, nonce_size, aad, aad_size);
	return packet_cipher_open(cipher_of(context->native_handle), nonce, aad, aad_size, text,
		       size, out) == 0
		       ? 0
		       : NGTCP2_ERR_DECRYPT;
}

static int mask_header(uint8_t *out, const ngtcp2_crypto_cipher *cipher,
	const ngtcp2_crypto_cipher_ctx *context, const uint8_t *sample)
{
	uint8_t block[SAMPLE];
	if (!is_ours(context->native_handle))
		return ngtcp2_crypto_hp_mask_cb(out, cipher, context, sample);
	packet_cipher_block(cipher_of(context->native_handle), sample, block);
	memcpy(out, block, MASK);
	return 0;
}

// Without memory, GnuTLS's goes on.
static void replace(ngtcp2_crypto_aead_ctx *context, const uint8_t key[static KEY])
{
	void *ours = make(key);
	if (ours == NULL)
		return;
	ngtcp2_crypto_aead_ctx_free(context);
	context->native_handle = ours;
}

// After each 2^23 packets.
static int update(ngtcp2_conn *conn, uint8_t *receive, uint8_t *send, ngtcp2_crypto_aead_ctx *opens,
	uint8_t *receive_iv, ngtcp2_crypto_aead_ctx *seals, uint8_t *send_iv,
	const uint8_t *receive_before, const uint8_t *send_before, size_t size, void *user)
{
	uint8_t receive_key[KEY], send_key[KEY];
	(void)user;
	if (ngtcp2_crypto_update_key(conn, receive, send, opens, receive_key, receive_iv, seals,
		    send_key, send_iv, receive_before, send_before, size) != 0)
		return NGTCP2_ERR_CALLBACK_FAILURE;
	if (packet_cipher_is_available()) {
		replace(opens, receive_key);
		replace(seals, send_key);
	}
	sodium_memzero(receive_key, sizeof(receive_key));
	sodium_memzero(send_key, sizeof(send_key));
	return 0;
}

static void end_packet_key(ngtcp2_conn *conn, ngtcp2_crypto_aead_ctx *context, void *user)
{
	if (is_ours(context->native_handle))
		forget(context->native_handle);
	else
		ngtcp2_crypto_delete_crypto_aead_ctx_cb(conn, context, user);
}

static void end_header_key(ngtcp2_conn *conn, ngtcp2_crypto_cipher_ctx *context, void *user)
{
	if (is_ours(context->native_handle))
		forget(context->native_handle);
	else
		ngtcp2_crypto_delete_crypto_cipher_ctx_cb(conn, context, user);
}

void packet_keys_hear(ngtcp2_callbacks *callbacks)
{
	callbacks->encrypt = encrypt;
	callbacks->decrypt = decrypt;
	callbacks->hp_mask = mask_header;
	callbacks->update_key = update;
	callbacks->delete_crypto_aead_ctx = end_packet_key;
	callbacks->delete_crypto_cipher_ctx = end_header_key;
}
