// SPDX-License-Identifier: BSD-3-Clause
// Checks that no key and nonce seal twice. Without --real-crypto, it also replaces the public-key
// primitives by fast, insecure ones with the same algebra: a wrong key still gives a wrong result.
//
// wrap: crypto_aead_xchacha20poly1305_ietf_encrypt
// wrap: crypto_scalarmult
// wrap: crypto_scalarmult_base
// wrap: crypto_sign_seed_keypair
// wrap: crypto_sign_ed25519_sk_to_curve25519
// wrap: crypto_sign_ed25519_pk_to_curve25519
// wrap: crypto_sign_detached
// wrap: crypto_sign_verify_detached
// wrap: crypto_core_ed25519_is_valid_point
// wrap: record_signer_make
// wrap: blinding_secret_expand
// wrap: blinding_secret_public
// wrap: blinding_public_key
// wrap: blinding_secret_key
// wrap: blinding_sign
// wrap: blinding_verify
// wrap: blake3_hash
// wrap: sodium_memzero
// wrap: epoch_address
// wrap: epoch_address_owned_by
// wrap: epoch_public_key
// wrap: epoch_secret_key
// wrap: mlkem1024_derive
// wrap: mlkem1024_encapsulate_with
// wrap: mlkem1024_decapsulate
#include "tests/sim/messages_sim.h"

#include "lib/wire/record.h"
#include "tests/sim/map.h"

#include <sodium.h>

#include <string.h>

enum { KEY = 32, NONCE = 24, WORDS = 8 };

__typeof__(crypto_aead_xchacha20poly1305_ietf_encrypt)
	__real_crypto_aead_xchacha20poly1305_ietf_encrypt;
int __wrap_crypto_aead_xchacha20poly1305_ietf_encrypt(uint8_t *out, unsigned long long *length,
	const uint8_t *plain, unsigned long long size, const uint8_t *data,
	unsigned long long data_size, const uint8_t *unused, const uint8_t *nonce,
	const uint8_t *key)
{
	static struct map used;
	uint8_t both[KEY + NONCE];

	memcpy(both, key, KEY);
	memcpy(both + KEY, nonce, NONCE);
	const uint64_t hash = map_hash(both, sizeof(both));
	require(map_get(&used, hash) == NULL, "secrecy: a key and a nonce are used twice");
	map_put(&used, hash, &used);
	return __real_crypto_aead_xchacha20poly1305_ietf_encrypt(
		out, length, plain, size, data, data_size, unused, nonce, key);
}

// ---- the fast primitives ----

static const uint8_t generator[KEY] = {[0] = 3, [8] = 5, [16] = 7, [24] = 9};

// Multiplies four odd numbers modulo 2^64, which commutes as X25519 does.
static void multiply(uint8_t *out, const uint8_t *secret, const uint8_t *point)
{
	uint64_t a[4], b[4];

	memcpy(a, secret, KEY);
	memcpy(b, point, KEY);
	for (unsigned i = 0; i < 4; i++)
		b[i] = (b[i] | 1) * (a[i] | 1);
	memcpy(out, b, KEY);
}

static void sign(uint8_t *out, const uint8_t *data, size_t size, const uint8_t *key)
{
	memset(out, 0, crypto_sign_BYTES);
	crypto_shorthash(out, data, size, key);
}

static bool verifies(const uint8_t *signature, const uint8_t *data, size_t size, const uint8_t *key)
{
	uint8_t expected[crypto_sign_BYTES];

	sign(expected, data, size, key);
	return memcmp(expected, signature, sizeof(expected)) == 0;
}

static void blind(uint8_t *out, const uint8_t *key, uint32_t epoch)
{
	memcpy(out, key, KEY);
	memcpy(out, &epoch, sizeof(epoch));
}

__typeof__(crypto_scalarmult) __real_crypto_scalarmult;
int __wrap_crypto_scalarmult(uint8_t *out, const uint8_t *secret, const uint8_t *point)
{
	if (sim.real_crypto)
		return __real_crypto_scalarmult(out, secret, point);
	multiply(out, secret, point);
	return 0;
}

__typeof__(crypto_scalarmult_base) __real_crypto_scalarmult_base;
int __wrap_crypto_scalarmult_base(uint8_t *out, const uint8_t *secret)
{
	if (sim.real_crypto)
		return __real_crypto_scalarmult_base(out, secret);
	multiply(out, secret, generator);
	return 0;
}

__typeof__(crypto_sign_seed_keypair) __real_crypto_sign_seed_keypair;
int __wrap_crypto_sign_seed_keypair(uint8_t *key, uint8_t *secret, const uint8_t *seed)
{
	if (sim.real_crypto)
		return __real_crypto_sign_seed_keypair(key, secret, seed);
	multiply(key, seed, generator);
	memcpy(secret, seed, KEY);
	memcpy(secret + KEY, key, KEY);
	return 0;
}

__typeof__(crypto_sign_ed25519_sk_to_curve25519) __real_crypto_sign_ed25519_sk_to_curve25519;
int __wrap_crypto_sign_ed25519_sk_to_curve25519(uint8_t *out, const uint8_t *secret)
{
	if (sim.real_crypto)
		return __real_crypto_sign_ed25519_sk_to_curve25519(out, secret);
	memcpy(out, secret, KEY);
	return 0;
}

__typeof__(crypto_sign_ed25519_pk_to_curve25519) __real_crypto_sign_ed25519_pk_to_curve25519;
int __wrap_crypto_sign_ed25519_pk_to_curve25519(uint8_t *out, const uint8_t *key)
{
	if (sim.real_crypto)
		return __real_crypto_sign_ed25519_pk_to_curve25519(out, key);
	memcpy(out, key, KEY);
	return 0;
}

__typeof__(crypto_sign_detached) __real_crypto_sign_detached;
int __wrap_crypto_sign_detached(uint8_t *out, unsigned long long *length, const uint8_t *data,
	unsigned long long size, const uint8_t *secret)
{
	if (sim.real_crypto)
		return __real_crypto_sign_detached(out, length, data, size, secret);
	sign(out, data, size, secret + KEY);
	return 0;
}

__typeof__(crypto_sign_verify_detached) __real_crypto_sign_verify_detached;
int __wrap_crypto_sign_verify_detached(
	const uint8_t *signature, const uint8_t *data, unsigned long long size, const uint8_t *key)
{
	if (sim.real_crypto)
		return __real_crypto_sign_verify_detached(signature, data, size, key);
	return verifies(signature, data, size, key) ? 0 : -1;
}

__typeof__(crypto_core_ed25519_is_valid_point) __real_crypto_core_ed25519_is_valid_point;
int __wrap_crypto_core_ed25519_is_valid_point(const uint8_t *key)
{
	if (sim.real_crypto)
		return __real_crypto_core_ed25519_is_valid_point(key);
	return 1;
}

__typeof__(record_signer_make) __real_record_signer_make;
void __wrap_record_signer_make(struct record_signer *out, const uint8_t *secret)
{
	if (sim.real_crypto) {
		__real_record_signer_make(out, secret);
		return;
	}
	blinding_secret_expand(&out->secret, secret);
	multiply(out->key, secret, generator);
}

__typeof__(blinding_secret_expand) __real_blinding_secret_expand;
void __wrap_blinding_secret_expand(struct blinding_secret *out, const uint8_t *seed)
{
	if (sim.real_crypto) {
		__real_blinding_secret_expand(out, seed);
		return;
	}
	memcpy(out->scalar, seed, KEY);
	memcpy(out->prefix, seed, KEY);
}

__typeof__(blinding_secret_public) __real_blinding_secret_public;
void __wrap_blinding_secret_public(uint8_t *out, const struct blinding_secret *secret)
{
	if (sim.real_crypto) {
		__real_blinding_secret_public(out, secret);
		return;
	}
	multiply(out, secret->scalar, generator);
}

__typeof__(blinding_public_key) __real_blinding_public_key;
int __wrap_blinding_public_key(uint8_t *out, const uint8_t *key, const uint8_t *factor)
{
	if (sim.real_crypto)
		return __real_blinding_public_key(out, key, factor);
	multiply(out, factor, key);
	return 0;
}

__typeof__(blinding_secret_key) __real_blinding_secret_key;
void __wrap_blinding_secret_key(
	struct blinding_secret *out, const struct blinding_secret *secret, const uint8_t *factor)
{
	if (sim.real_crypto) {
		__real_blinding_secret_key(out, secret, factor);
		return;
	}
	multiply(out->scalar, factor, secret->scalar);
}

__typeof__(blinding_sign) __real_blinding_sign;
void __wrap_blinding_sign(uint8_t *out, const uint8_t *data, size_t size,
	const struct blinding_secret *secret, const uint8_t *key)
{
	if (sim.real_crypto)
		__real_blinding_sign(out, data, size, secret, key);
	else
		sign(out, data, size, key);
}

__typeof__(blinding_verify) __real_blinding_verify;
bool __wrap_blinding_verify(
	const uint8_t *signature, const uint8_t *data, size_t size, const uint8_t *key)
{
	if (sim.real_crypto)
		return __real_blinding_verify(signature, data, size, key);
	return verifies(signature, data, size, key);
}

// Hashes requests and states by multiplying and Poly1305, because BLAKE3 would take most of a run.
__typeof__(blake3_hash) __real_blake3_hash;
void __wrap_blake3_hash(const void *data, size_t size, uint8_t *out)
{
	static const uint8_t key[KEY] = "any fixed key serves as a hash";

	if (sim.real_crypto) {
		__real_blake3_hash(data, size, out);
		return;
	}
	uint64_t words[2 * WORDS] = {size}; // the second half takes the rest
	const uint8_t *at = data;
	for (; size >= sizeof(words) / 2; size -= sizeof(words) / 2) {
#pragma GCC unroll 8
		for (unsigned i = 0; i < WORDS; i++, at += sizeof(words[0])) {
			uint64_t word;
			memcpy(&word, at, sizeof(word));
			words[i] = ((words[i] << 29 | words[i] >> 35) ^ word) * 0x9E3779B97F4A7C15u;
		}
	}
	if (size > 0)
		memcpy(words + WORDS, at, size);
	crypto_onetimeauth(out, (const uint8_t *)words, sizeof(words), key);
	memcpy(out + crypto_onetimeauth_BYTES, out, crypto_onetimeauth_BYTES);
}

// Skips the scratch buffer that each dialog wipes before it frees it.
void __wrap_sodium_memzero(void *data, size_t size)
{
	if (size > 0 && size != MAIL_HASHED)
		memset(data, 0, size);
}

__typeof__(epoch_address) __real_epoch_address;
void __wrap_epoch_address(uint8_t *out, const uint8_t *space, const uint8_t *key, uint32_t epoch)
{
	if (sim.real_crypto)
		__real_epoch_address(out, space, key, epoch);
	else
		memcpy(out, key, KEY);
}

__typeof__(epoch_address_owned_by) __real_epoch_address_owned_by;
bool __wrap_epoch_address_owned_by(const uint8_t *address, const uint8_t *key)
{
	if (sim.real_crypto)
		return __real_epoch_address_owned_by(address, key);
	return memcmp(address, key, KEY) == 0;
}

__typeof__(epoch_public_key) __real_epoch_public_key;
int __wrap_epoch_public_key(uint8_t *out, const uint8_t *space, const uint8_t *key, uint32_t epoch)
{
	if (sim.real_crypto)
		return __real_epoch_public_key(out, space, key, epoch);
	blind(out, key, epoch);
	return 0;
}

__typeof__(epoch_secret_key) __real_epoch_secret_key;
void __wrap_epoch_secret_key(struct blinding_secret *blinded, uint8_t *out,
	const struct blinding_secret *secret, const uint8_t *space, const uint8_t *key,
	uint32_t epoch)
{
	if (sim.real_crypto)
		__real_epoch_secret_key(blinded, out, secret, space, key, epoch);
	else
		blind(out, key, epoch);
}

__typeof__(mlkem1024_derive) __real_mlkem1024_derive;
int __wrap_mlkem1024_derive(uint8_t *key, struct mlkem1024_secret *secret, const uint8_t *seed)
{
	static const uint8_t guess[MLKEM1024_SEED_SIZE];

	if (sim.lacks_kem)
		seed = guess;
	if (sim.real_crypto)
		return __real_mlkem1024_derive(key, secret, seed);
	memset(key, 0, MLKEM1024_PUBLIC_SIZE);
	blake3_hash(seed, MLKEM1024_SEED_SIZE, secret->bytes);
	multiply(key, secret->bytes, generator);
	return 0;
}

__typeof__(mlkem1024_encapsulate_with) __real_mlkem1024_encapsulate_with;
int __wrap_mlkem1024_encapsulate_with(
	uint8_t *ciphertext, uint8_t *shared, const uint8_t *key, const uint8_t *fresh)
{
	if (sim.real_crypto)
		return __real_mlkem1024_encapsulate_with(ciphertext, shared, key, fresh);
	memset(ciphertext, 0, MLKEM1024_CIPHERTEXT_SIZE);
	multiply(ciphertext, fresh, generator);
	multiply(shared, fresh, key);
	return 0;
}

__typeof__(mlkem1024_decapsulate) __real_mlkem1024_decapsulate;
int __wrap_mlkem1024_decapsulate(
	uint8_t *shared, const struct mlkem1024_secret *secret, const uint8_t *ciphertext)
{
	if (sim.real_crypto)
		return __real_mlkem1024_decapsulate(shared, secret, ciphertext);
	multiply(shared, secret->bytes, ciphertext);
	return 0;
}
