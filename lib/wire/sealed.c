// SPDX-License-Identifier: BSD-3-Clause
// See sealed.h.
#include "lib/wire/sealed.h"

#include "lib/wire/record.h"

#include <sodium.h>

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

static_assert(sizeof(struct sealed_certificate) == 132, "wire");

static const char request_context[] = "Blindrelay sealed request 1";
static const struct hpke_text info = {request_context, sizeof(request_context) - 1};
static const char key_context[] = "Blindrelay sealing key 1"; // signed with its zero byte

enum { SIGNED_SIZE = sizeof(key_context) + HPKE_KEY_SIZE + 4 };

static void write_signed(
	uint8_t out[static SIGNED_SIZE], const struct sealed_certificate *certificate)
{
	memcpy(out, key_context, sizeof(key_context));
	memcpy(out + sizeof(key_context), certificate->key, HPKE_KEY_SIZE);
	memcpy(out + SIGNED_SIZE - 4, certificate->valid_until, 4);
}

void sealed_key_make(
	struct sealed_key *out, const struct record_signer *signer, uint32_t valid_until)
{
	struct sealed_certificate *certificate = &out->certificate;
	const uint32_t until = htobe32(valid_until);
	uint8_t message[SIGNED_SIZE];
	randombytes_buf(out->secret, sizeof(out->secret));
	crypto_scalarmult_base(certificate->key, out->secret);
	memcpy(certificate->signer, signer->key, sizeof(certificate->signer));
	memcpy(certificate->valid_until, &until, sizeof(until));
	write_signed(message, certificate);
	blinding_sign(
		certificate->signature, message, sizeof(message), &signer->secret, signer->key);
}

int sealed_certificate_check(const struct sealed_certificate *certificate,
	const uint8_t relay_key[static 32], uint32_t now)
{
	uint8_t message[SIGNED_SIZE], converted[32];
	uint32_t until;
	write_signed(message, certificate);
	if (crypto_sign_ed25519_pk_to_curve25519(converted, certificate->signer) != 0 ||
		memcmp(converted, relay_key, sizeof(converted)) != 0 ||
		!blinding_verify(
			certificate->signature, message, sizeof(message), certificate->signer))
		return -EBADMSG;
	memcpy(&until, certificate->valid_until, sizeof(until));
	return now < be32toh(until) ? 0 : -ETIME;
}

static int seal(
	const uint8_t *key, const uint8_t *nonce, const uint8_t *in, size_t size, uint8_t *out)
{
	struct aes256gcm cipher;
	const int result = aes256gcm_begin_bulk(&cipher, key);
	if (result == 0)
		aes256gcm_seal(&cipher, nonce, NULL, 0, in, size, out);
	aes256gcm_end(&cipher);
	return result;
}

static int unseal(
	const uint8_t *key, const uint8_t *nonce, const uint8_t *in, size_t size, uint8_t *out)
{
	struct aes256gcm cipher;
	int result = aes256gcm_begin_bulk(&cipher, key);
	if (result == 0)
		result = aes256gcm_open(&cipher, nonce, NULL, 0, in, size, out);
	aes256gcm_end(&cipher);
	return result;
}

int sealed_context_make(struct hpke_context *out, const uint8_t ephemeral[static HPKE_KEY_SIZE],
	const uint8_t key[static HPKE_KEY_SIZE])
{
	return hpke_context_make(out, ephemeral, key, true, info);
}

int sealed_request_seal(struct hpke_context *context, const uint8_t key[static HPKE_KEY_SIZE],
	const uint8_t *plain, size_t size, uint8_t *out)
{
	uint8_t ephemeral[HPKE_KEY_SIZE];
	randombytes_buf(ephemeral, sizeof(ephemeral));
	crypto_scalarmult_base(out, ephemeral);
	const int result = sealed_context_make(context, ephemeral, key);
	sodium_memzero(ephemeral, sizeof(ephemeral));
	return result != 0 ? result
			   : seal(context->key, context->nonce, plain, size, out + HPKE_KEY_SIZE);
}

int sealed_request_open(struct hpke_context *context, const struct sealed_key *key,
	const uint8_t *sealed, size_t size, uint8_t *out)
{
	if (size < SEALED_GREETING_SIZE)
		return -EBADMSG;
	const int result = hpke_context_make(context, key->secret, sealed, false, info);
	if (result != 0 || size == SEALED_GREETING_SIZE)
		return result;
	return unseal(
		context->key, context->nonce, sealed + HPKE_KEY_SIZE, size - HPKE_KEY_SIZE, out);
}

int sealed_answer_seal(const struct hpke_context *context, unsigned status, const uint8_t *body,
	size_t size, uint8_t *out)
{
	uint8_t plain[SEALED_BODY_MAX + 2];
	if (size > SEALED_BODY_MAX)
		return -EMSGSIZE;
	if (size > 0)
		memcpy(plain, body, size);
	plain[size] = (uint8_t)(status >> 8);
	plain[size + 1] = (uint8_t)status;
	randombytes_buf(out, AES256GCM_NONCE_SIZE);
	const int result =
		seal(context->exported, out, plain, size + 2, out + AES256GCM_NONCE_SIZE);
	sodium_memzero(plain, size);
	return result;
}

int sealed_answer_open(const struct hpke_context *context, const uint8_t *sealed, size_t size,
	struct sealed_answer *out)
{
	if (size < SEALED_ANSWER_OVERHEAD || size > SEALED_ANSWER_OVERHEAD + SEALED_BODY_MAX)
		return -EBADMSG;
	const int result = unseal(context->exported, sealed, sealed + AES256GCM_NONCE_SIZE,
		size - AES256GCM_NONCE_SIZE, out->body);
	if (result != 0)
		return result;
	out->size = size - SEALED_ANSWER_OVERHEAD;
	out->status = (unsigned)out->body[out->size] << 8 | out->body[out->size + 1];
	return 0;
}
