// SPDX-License-Identifier: BSD-3-Clause
// See pqxdh.h.
#include "endpoint/mail/pqxdh.h"

#include "lib/crypto/hkdf.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { SALT = 64, PARTS_MAX = 7 }; // F, D1 to D4, S, a reply key's secret

static const char *const infos[] = {
	[PQXDH_IDS] = "Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 ids",
	[PQXDH_SENDER] = "Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 sender",
	[PQXDH_THREAD] = "Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 thread",
	[PQXDH_IDS_2] = "Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 ids 2",
	[PQXDH_SENDER_2] = "Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 sender 2",
};

// X25519 refuses the few keys that would give everybody the same secret.
static int agree(
	uint8_t out[static PQXDH_KEY_SIZE], const uint8_t *secret, const uint8_t *public_key)
{
	return crypto_scalarmult(out, secret, public_key) == 0 ? 0 : -EBADMSG;
}

// The conversion reads only the seed, which is the first half of an Ed25519 secret key.
static void exchange_secret(uint8_t out[static PQXDH_KEY_SIZE], const uint8_t *seed)
{
	uint8_t expanded[crypto_sign_SECRETKEYBYTES] = {0};

	memcpy(expanded, seed, PQXDH_KEY_SIZE);
	crypto_sign_ed25519_sk_to_curve25519(out, expanded);
	sodium_memzero(expanded, sizeof(expanded));
}

static int exchange_key(
	uint8_t out[static PQXDH_KEY_SIZE], const uint8_t *identity, struct memo *memo)
{
	struct memo_name name;

	MEMO_NAME(&name, "X25519 key", {identity, PQXDH_KEY_SIZE});
	if (memo_get(memo, &name, out, PQXDH_KEY_SIZE))
		return 0;
	if (crypto_sign_ed25519_pk_to_curve25519(out, identity) != 0)
		return -EBADMSG;
	memo_put(memo, &name, out, PQXDH_KEY_SIZE);
	return 0;
}

// Agrees between our identity key and a lasting X25519 key.
static int agree_lasting(uint8_t out[static PQXDH_KEY_SIZE], const uint8_t *identity_seed,
	const uint8_t *public_key, struct memo *memo)
{
	uint8_t own[PQXDH_KEY_SIZE];
	struct memo_name name;

	MEMO_NAME(
		&name, "agreement", {identity_seed, PQXDH_KEY_SIZE}, {public_key, PQXDH_KEY_SIZE});
	if (memo_get(memo, &name, out, PQXDH_KEY_SIZE))
		return 0;
	exchange_secret(own, identity_seed);
	const int result = agree(out, own, public_key);
	sodium_memzero(own, sizeof(own));
	if (result == 0)
		memo_put(memo, &name, out, PQXDH_KEY_SIZE);
	return result;
}

static void set_reply_secret(struct pqxdh *agreement, const uint8_t *secret)
{
	agreement->has_reply_secret = secret != NULL;
	if (secret != NULL)
		memcpy(agreement->reply_secret, secret, PQXDH_KEY_SIZE);
}

int pqxdh_send(struct pqxdh *agreement, const struct pqxdh_bundle *bundle,
	const uint8_t identity_seed[static PQXDH_KEY_SIZE], const struct pqxdh_fresh *fresh,
	uint8_t ephemeral[static PQXDH_KEY_SIZE], uint8_t kem[static MLKEM1024_CIPHERTEXT_SIZE])
{
	uint8_t identity[PQXDH_KEY_SIZE];
	uint8_t(*const agreed)[PQXDH_KEY_SIZE] = agreement->agreed;

	*agreement = (struct pqxdh){.item = bundle->one_time != NULL};
	set_reply_secret(agreement, bundle->reply_secret);
	crypto_scalarmult_base(ephemeral, fresh->ephemeral);
	int result = exchange_key(identity, bundle->identity, bundle->memo);
	if (result == 0)
		result = agree_lasting(agreed[0], identity_seed, bundle->prekey, bundle->memo);
	if (result == 0)
		result = agree(agreed[1], fresh->ephemeral, identity);
	if (result == 0)
		result = agree(agreed[2], fresh->ephemeral, bundle->prekey);
	if (result == 0 && bundle->one_time != NULL)
		result = agree(agreed[3], fresh->ephemeral, bundle->one_time);
	if (result == 0)
		result = mlkem1024_encapsulate_with(kem, agreement->kem, bundle->kem, fresh->kem);
	if (result != 0)
		pqxdh_wipe(agreement);
	return result == -EINVAL ? -EBADMSG : result;
}

int pqxdh_receive(struct pqxdh *agreement, const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t ephemeral[static PQXDH_KEY_SIZE])
{
	uint8_t own[PQXDH_KEY_SIZE];

	*agreement = (struct pqxdh){0};
	exchange_secret(own, identity_seed);
	int result = agree(agreement->agreed[1], own, ephemeral);
	sodium_memzero(own, sizeof(own));
	return result;
}

int pqxdh_receive_keys(struct pqxdh *agreement, const struct pqxdh_secrets *secrets,
	const uint8_t ephemeral[static PQXDH_KEY_SIZE],
	const uint8_t kem[static MLKEM1024_CIPHERTEXT_SIZE])
{
	agreement->item = secrets->one_time != NULL;
	set_reply_secret(agreement, secrets->reply_secret);
	int result = agree(agreement->agreed[2], secrets->prekey, ephemeral);
	if (result == 0 && secrets->one_time != NULL)
		result = agree(agreement->agreed[3], secrets->one_time, ephemeral);
	return result == 0 ? mlkem1024_decapsulate(agreement->kem, secrets->kem, kem) : result;
}

int pqxdh_receive_sender(struct pqxdh *agreement, const struct pqxdh_secrets *secrets,
	const uint8_t sender[static PQXDH_KEY_SIZE])
{
	uint8_t converted[PQXDH_KEY_SIZE];

	if (exchange_key(converted, sender, secrets->memo) != 0)
		return -EBADMSG;
	return agree(agreement->agreed[0], secrets->prekey, converted);
}

// Puts F into the first part, derives a key from all parts, and wipes them.
static void derive(uint8_t (*input)[PQXDH_KEY_SIZE], size_t parts, const char *info, uint8_t *out)
{
	static const uint8_t salt[SALT];
	uint8_t extracted[HKDF_HASH_MAX];

	memset(input[0], 0xFF, PQXDH_KEY_SIZE);
	hkdf_extract(HKDF_SHA512, salt, sizeof(salt), input, parts * PQXDH_KEY_SIZE, extracted);
	hkdf_expand(HKDF_SHA512, extracted, hkdf_hash_size(HKDF_SHA512), info, strlen(info), out,
		PQXDH_KEY_SIZE);
	sodium_memzero(input, parts * PQXDH_KEY_SIZE);
	sodium_memzero(extracted, sizeof(extracted));
}

void pqxdh_key(
	const struct pqxdh *agreement, enum pqxdh_key which, uint8_t out[static PQXDH_KEY_SIZE])
{
	const bool hybrid = which == PQXDH_SENDER || which == PQXDH_THREAD;
	uint8_t input[PARTS_MAX][PQXDH_KEY_SIZE];
	size_t parts = 1;

	for (unsigned i = which == PQXDH_THREAD ? 0 : 1; i < 4; i++)
		if (i == 1 || (hybrid && (i != 3 || agreement->item)))
			memcpy(input[parts++], agreement->agreed[i], PQXDH_KEY_SIZE);
	if (hybrid)
		memcpy(input[parts++], agreement->kem, PQXDH_KEY_SIZE);
	if (hybrid && agreement->has_reply_secret)
		memcpy(input[parts++], agreement->reply_secret, PQXDH_KEY_SIZE);
	derive(input, parts, infos[which], out);
}

int pqxdh_pair_key(const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t other[static PQXDH_KEY_SIZE], uint8_t out[static PQXDH_KEY_SIZE],
	struct memo *memo)
{
	uint8_t converted[PQXDH_KEY_SIZE], input[2][PQXDH_KEY_SIZE];

	int result = exchange_key(converted, other, memo);
	if (result == 0)
		result = agree_lasting(input[1], identity_seed, converted, memo);
	if (result == 0)
		derive(input, 2, "Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 pair", out);
	return result;
}

void pqxdh_wipe(struct pqxdh *agreement)
{
	sodium_memzero(agreement, sizeof(*agreement));
}
