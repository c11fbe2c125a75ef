// SPDX-License-Identifier: BSD-3-Clause
// AES-256-GCM for workers, with nonces of 12 bytes and tags of 16, always in place. On x86-64, the
// cipher and the CRC-32 come from IPsec-MB. On arm64, they come from Nettle and the processor's CRC
// instructions.
//
// Up to version 1.3 of IPsec-MB, each call clears the library's global variable imb_errno. Workers
// that encrypt at the same time would contend for that variable's cache line at each packet. So
// each worker calls its own copy of the library (lib/host/library_copy.h).
#pragma once

#include "dataplane/table/limits.h"
#include "lib/crypto/aes256gcm.h"

#include <string.h>
#include <zlib.h>

#ifdef __x86_64__
#include <intel-ipsec-mb.h>

struct cipher {
	aes_gcm_enc_dec_t encrypt, decrypt;
	// Computes a CRC-32. It is NULL until ciphers_open has prepared this cipher.
	crc32_fn_t crc;
};
#else
#include "dataplane/table/gcm_nettle.h"

struct gcm_key_data {
	struct gcm_nettle nettle;
};

struct cipher {
	// Computes a CRC-32. It is NULL until ciphers_open has prepared this cipher.
	uint32_t (*crc)(const void *data, uint64_t size);
};
#endif

// One cipher for each worker. The main lcore writes an element before its worker needs it, and the
// worker only reads it.
extern struct cipher ciphers[WORKERS_MAX];

static inline const struct cipher *cipher_of(unsigned worker)
{
	return &ciphers[worker];
}

// Encrypts `size` bytes of `text` and writes their tag.
static inline void cipher_seal(const struct cipher *cipher, const struct gcm_key_data *key,
	const uint8_t *nonce, const uint8_t *aad, size_t aad_size, uint8_t *text, size_t size,
	uint8_t tag[static AES256GCM_TAG_SIZE])
{
#ifdef __x86_64__
	struct gcm_context_data context;
	cipher->encrypt(
		key, &context, text, text, size, nonce, aad, aad_size, tag, AES256GCM_TAG_SIZE);
#else
	(void)cipher;
	gcm_nettle_run(&key->nettle, true, nonce, aad, aad_size, text, size, tag);
#endif
}

// Decrypts `size` bytes of `text`. Returns false if the tag is wrong; the text is then not to be
// used. The comparison takes the same time for all tags.
[[nodiscard]] static inline bool cipher_open(const struct cipher *cipher,
	const struct gcm_key_data *key, const uint8_t *nonce, const uint8_t *aad, size_t aad_size,
	uint8_t *text, size_t size, const uint8_t tag[static AES256GCM_TAG_SIZE])
{
	uint64_t right[2], given[2];
#ifdef __x86_64__
	struct gcm_context_data context;
	cipher->decrypt(key, &context, text, text, size, nonce, aad, aad_size, (uint8_t *)right,
		sizeof(right));
#else
	(void)cipher;
	gcm_nettle_run(&key->nettle, false, nonce, aad, aad_size, text, size, (uint8_t *)right);
#endif
	memcpy(given, tag, sizeof(given));
	return ((right[0] ^ given[0]) | (right[1] ^ given[1])) == 0;
}

// Returns the CRC-32 of STUN's FINGERPRINT. Works without ciphers_open, too, but more slowly.
static inline uint32_t cipher_crc(const struct cipher *cipher, const uint8_t *data, unsigned size)
{
	return cipher->crc ? cipher->crc(data, size) : (uint32_t)crc32(0, data, size);
}

// ---- for main ----

// Prepares one cipher for each of `workers` workers. Ciphers that are already prepared stay as they
// are. Returns false if out of memory, or if the processor lacks AES or carry-less multiplication.
[[nodiscard]] bool ciphers_open(unsigned workers);
// Computes the AES-GCM key schedule, which any worker may then use. Call ciphers_open first.
// `out` must be aligned to 16 bytes, which its type does not ensure.
void ciphers_expand(const uint8_t key[static AES256GCM_KEY_SIZE], struct gcm_key_data *out);
// Returns true if the cipher library uses VAES instructions. It then reads different cache lines of
// an expanded key, which matters for prefetching. Call ciphers_open first.
bool ciphers_use_vaes(void);
