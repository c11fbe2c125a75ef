// SPDX-License-Identifier: BSD-3-Clause
// AES-256-GCM by Nettle, which uses the AES and PMULL instructions of arm64. Unlike those of
// OpenSSL and GnuTLS, its expanded key is plain memory that no call writes. So all workers share
// it.
#pragma once

#include "lib/crypto/aes256gcm.h"

#include <nettle/aes.h>
#include <nettle/gcm.h>

struct gcm_nettle {
	struct aes256_ctx rounds;
	struct gcm_key hash;
};

static inline void gcm_nettle_blocks(
	const void *rounds, size_t size, uint8_t *out, const uint8_t *in)
{
	aes256_encrypt(rounds, size, out, in);
}

static inline void gcm_nettle_expand(
	const uint8_t key[static AES256GCM_KEY_SIZE], struct gcm_nettle *out)
{
	aes256_set_encrypt_key(&out->rounds, key);
	gcm_set_key(&out->hash, &out->rounds, gcm_nettle_blocks);
}

// Encrypts or decrypts `text` in place, and writes the tag of the ciphertext.
static inline void gcm_nettle_run(const struct gcm_nettle *key, bool encrypts, const uint8_t *nonce,
	const uint8_t *aad, size_t aad_size, uint8_t *text, size_t size,
	uint8_t tag[static AES256GCM_TAG_SIZE])
{
	struct gcm_ctx context;
	gcm_set_iv(&context, &key->hash, AES256GCM_NONCE_SIZE, nonce);
	gcm_update(&context, &key->hash, aad_size, aad);
	(encrypts ? gcm_encrypt : gcm_decrypt)(
		&context, &key->hash, &key->rounds, gcm_nettle_blocks, size, text, text);
	gcm_digest(&context, &key->hash, &key->rounds, gcm_nettle_blocks, AES256GCM_TAG_SIZE, tag);
}
