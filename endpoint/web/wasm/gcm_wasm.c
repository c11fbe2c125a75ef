// SPDX-License-Identifier: BSD-3-Clause
// Implements aes256gcm.h. Node has a fast AES-GCM. That of browsers is asynchronous, so they get
// BearSSL's bitsliced code, in which no branch and no address depends on a secret.
#include "endpoint/web/wasm/imports.h"
#include "lib/crypto/aes256gcm.h"

#include <bearssl.h>
#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// Does what host_gcm does.
static bool bitsliced_gcm(bool seals, const uint8_t *key, const uint8_t *nonce, const void *aad,
	size_t aad_size, const void *in, size_t size, void *out)
{
	const size_t plain_size = seals ? size : size - AES256GCM_TAG_SIZE;
	br_aes_ct64_ctr_keys keys;
	br_gcm_context gcm;

	br_aes_ct64_ctr_init(&keys, key, AES256GCM_KEY_SIZE);
	br_gcm_init(&gcm, &keys.vtable, br_ghash_ctmul64);
	br_gcm_reset(&gcm, nonce, AES256GCM_NONCE_SIZE);
	br_gcm_aad_inject(&gcm, aad, aad_size);
	br_gcm_flip(&gcm);
	if (plain_size > 0)
		memmove(out, in, plain_size);
	br_gcm_run(&gcm, seals, out, plain_size);
	if (seals)
		br_gcm_get_tag(&gcm, (uint8_t *)out + plain_size);
	const bool is_good = seals || br_gcm_check_tag(&gcm, (const uint8_t *)in + plain_size) == 1;
	sodium_memzero(&keys, sizeof(keys));
	sodium_memzero(&gcm, sizeof(gcm));
	return is_good;
}

int aes256gcm_begin(struct aes256gcm *cipher, const uint8_t key[static AES256GCM_KEY_SIZE])
{
	memcpy(cipher->schedule, key, AES256GCM_KEY_SIZE);
	return 0;
}

int aes256gcm_begin_bulk(struct aes256gcm *cipher, const uint8_t key[static AES256GCM_KEY_SIZE])
{
	return aes256gcm_begin(cipher, key);
}

void aes256gcm_seal(const struct aes256gcm *cipher,
	const uint8_t nonce[static AES256GCM_NONCE_SIZE], const void *aad, size_t aad_size,
	const void *in, size_t size, uint8_t *out)
{
	if (!(host_has_gcm() ? host_gcm : bitsliced_gcm)(
		    true, cipher->schedule, nonce, aad, aad_size, in, size, out))
		abort();
}

int aes256gcm_open(const struct aes256gcm *cipher, const uint8_t nonce[static AES256GCM_NONCE_SIZE],
	const void *aad, size_t aad_size, const uint8_t *in, size_t size, uint8_t *out)
{
	if (size < AES256GCM_TAG_SIZE)
		return -EBADMSG;
	if ((host_has_gcm() ? host_gcm : bitsliced_gcm)(
		    false, cipher->schedule, nonce, aad, aad_size, in, size, out))
		return 0;
	memset(out, 0, size - AES256GCM_TAG_SIZE);
	return -EBADMSG;
}

void aes256gcm_end(struct aes256gcm *cipher)
{
	sodium_memzero(cipher, sizeof(*cipher));
}
