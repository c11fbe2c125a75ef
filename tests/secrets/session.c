// SPDX-License-Identifier: BSD-3-Clause
// Shows that the key agreements take no branch and compute no address from a secret: a call's
// handshake and envelope, HPKE, PQXDH, and the native handshake. crypto.c tells how. What is
// decrypted counts as secret here, and what both sides may know of it is declassified where it is
// used: whether a tag or a key was right, public keys.
// wrap: crypto_scalarmult
// wrap: crypto_aead_aes256gcm_decrypt_afternm
// wrap: crypto_sign_ed25519_pk_to_curve25519
// wrap: crypto_aead_xchacha20poly1305_ietf_decrypt
// wrap: crypto_scalarmult_ed25519_base_noclamp
// wrap: sodium_memcmp
// wrap: cpu_has_avx2
// wrap: mlkem_sample_row
// wrap: mlkem1024_derive
// wrap: mlkem1024_encapsulate_with
#include "endpoint/core/seal.h"
#include "endpoint/mail/pqxdh.h"
#include "endpoint/session/handshake.h"
#include "lib/crypto/hpke.h"
#include "lib/crypto/mlkem_poly.h"
#include "tests/secrets/marks.h"

#include <string.h>

// ---- neighbours ----

static unsigned outcomes; // of what depends on a secret, and is told

static int outcome(int result)
{
	uint8_t bits[sizeof(result)];
	if (VALGRIND_GET_VBITS(&result, bits, sizeof(bits)) == 1)
		outcomes += !sodium_is_zero(bits, sizeof(bits));
	defined(&result, sizeof(result));
	return result;
}

int __real_crypto_scalarmult(unsigned char *, const unsigned char *, const unsigned char *);
int __wrap_crypto_scalarmult(unsigned char *, const unsigned char *, const unsigned char *);
int __real_crypto_aead_aes256gcm_decrypt_afternm(unsigned char *, unsigned long long *,
	unsigned char *, const unsigned char *, unsigned long long, const unsigned char *,
	unsigned long long, const unsigned char *, const crypto_aead_aes256gcm_state *);
int __wrap_crypto_aead_aes256gcm_decrypt_afternm(unsigned char *, unsigned long long *,
	unsigned char *, const unsigned char *, unsigned long long, const unsigned char *,
	unsigned long long, const unsigned char *, const crypto_aead_aes256gcm_state *);
int __real_crypto_sign_ed25519_pk_to_curve25519(unsigned char *, const unsigned char *);
int __wrap_crypto_sign_ed25519_pk_to_curve25519(unsigned char *, const unsigned char *);
__typeof__(crypto_aead_xchacha20poly1305_ietf_decrypt)
	__real_crypto_aead_xchacha20poly1305_ietf_decrypt,
	__wrap_crypto_aead_xchacha20poly1305_ietf_decrypt;
int __real_crypto_scalarmult_ed25519_base_noclamp(unsigned char *, const unsigned char *);
int __wrap_crypto_scalarmult_ed25519_base_noclamp(unsigned char *, const unsigned char *);
int __real_sodium_memcmp(const void *, const void *, size_t);
int __wrap_sodium_memcmp(const void *, const void *, size_t);
bool __wrap_cpu_has_avx2(void);
void __real_mlkem_sample_row(
	struct mlkem_transformed *row, const uint8_t *rho, unsigned i, enum mlkem_matrix matrix);
void __wrap_mlkem_sample_row(
	struct mlkem_transformed *row, const uint8_t *rho, unsigned i, enum mlkem_matrix matrix);
int __real_mlkem1024_derive(
	uint8_t *public_key, struct mlkem1024_secret *secret_key, const uint8_t *seed);
int __wrap_mlkem1024_derive(
	uint8_t *public_key, struct mlkem1024_secret *secret_key, const uint8_t *seed);
int __real_mlkem1024_encapsulate_with(
	uint8_t *ciphertext, uint8_t *shared, const uint8_t *public_key, const uint8_t *message);
int __wrap_mlkem1024_encapsulate_with(
	uint8_t *ciphertext, uint8_t *shared, const uint8_t *public_key, const uint8_t *message);

// Whether the other's key is of small order: the handshake then ends.
int __wrap_crypto_scalarmult(unsigned char *q, const unsigned char *n, const unsigned char *p)
{
	// The other's static key: it has been decrypted, but is a public key.
	defined((void *)(uintptr_t)p, 32);
	return outcome(__real_crypto_scalarmult(q, n, p));
}

// Whether a message is authentic.
int __wrap_crypto_aead_aes256gcm_decrypt_afternm(unsigned char *m, unsigned long long *mlen,
	unsigned char *nsec, const unsigned char *c, unsigned long long clen,
	const unsigned char *ad, unsigned long long adlen, const unsigned char *npub,
	const crypto_aead_aes256gcm_state *ctx)
{
	return outcome(__real_crypto_aead_aes256gcm_decrypt_afternm(
		m, mlen, nsec, c, clen, ad, adlen, npub, ctx));
}

// The same.
int __wrap_crypto_aead_xchacha20poly1305_ietf_decrypt(unsigned char *m, unsigned long long *mlen,
	unsigned char *nsec, const unsigned char *c, unsigned long long clen,
	const unsigned char *ad, unsigned long long adlen, const unsigned char *npub,
	const unsigned char *k)
{
	return outcome(__real_crypto_aead_xchacha20poly1305_ietf_decrypt(
		m, mlen, nsec, c, clen, ad, adlen, npub, k));
}

// Whether a public key is the identity element: never.
int __wrap_crypto_scalarmult_ed25519_base_noclamp(unsigned char *q, const unsigned char *n)
{
	return outcome(__real_crypto_scalarmult_ed25519_base_noclamp(q, n));
}

// The caller's identity key, which the callee is told.
int __wrap_crypto_sign_ed25519_pk_to_curve25519(unsigned char *x25519, const unsigned char *ed25519)
{
	defined((void *)(uintptr_t)ed25519, 32);
	return __real_crypto_sign_ed25519_pk_to_curve25519(x25519, ed25519);
}

// Whether that is the key that was proven.
int __wrap_sodium_memcmp(const void *a, const void *b, size_t size)
{
	return outcome(__real_sodium_memcmp(a, b, size));
}

// ML-KEM's vectors are watched in crypto.c.
bool __wrap_cpu_has_avx2(void)
{
	return false;
}

// Half of a public key.
void __wrap_mlkem_sample_row(
	struct mlkem_transformed *row, const uint8_t *rho, unsigned i, enum mlkem_matrix matrix)
{
	defined((void *)(uintptr_t)rho, MLKEM_SEED);
	__real_mlkem_sample_row(row, rho, i, matrix);
}

// The caller's new key: the public one, which is sent, and its copy and hash in the secret one.
int __wrap_mlkem1024_derive(
	uint8_t *public_key, struct mlkem1024_secret *secret_key, const uint8_t *seed)
{
	enum { COPY = MLKEM_K * MLKEM_POLY12 };
	int result = __real_mlkem1024_derive(public_key, secret_key, seed);
	declassify(public_key, MLKEM1024_PUBLIC_SIZE);
	declassify(secret_key->bytes + COPY, MLKEM1024_PUBLIC_SIZE + 32);
	return result;
}

// The same, which has been decrypted.
int __wrap_mlkem1024_encapsulate_with(
	uint8_t *ciphertext, uint8_t *shared, const uint8_t *public_key, const uint8_t *message)
{
	declassify((void *)(uintptr_t)public_key, MLKEM1024_PUBLIC_SIZE);
	return __real_mlkem1024_encapsulate_with(ciphertext, shared, public_key, message);
}

// ---- what leaks, on purpose ----

static volatile unsigned sink;

// A table look-up by a byte of an AEAD's key, as portable AES does it.
static void leaking_table(void)
{
	static const uint8_t box[256] = {99, 124, 119};
	struct aes256gcm cipher;
	uint8_t key[AES256GCM_KEY_SIZE];
	randombytes_buf(key, sizeof(key));
	secret(key, sizeof(key));
	require(aes256gcm_begin(&cipher, key) == 0, "a key");
	sink = box[cipher.schedule[40]];
	aes256gcm_end(&cipher);
}

static void leaking_outcome(void)
{
	struct envelope_secrets secrets;
	struct envelope_session session;
	uint8_t frame[ENVELOPE_OVERHEAD] = {0};
	randombytes_buf(&secrets, sizeof(secrets));
	secret(&secrets, sizeof(secrets));
	require(envelope_begin(&session, &secrets) == 0, "a session");
	require(envelope_seal(&session, NULL, 0, frame) == 0, "a frame");
	sink = frame[ENVELOPE_HEADER_SIZE] == 7;
	if (sink)
		sink = 2;
	envelope_wipe(&session);
}

// ---- a call ----

static void fill_secret(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
	secret(out, size);
}

static const struct handshake_random random_secrets = {fill_secret, NULL};

static void identity(struct handshake_identity *out)
{
	uint8_t seed[HANDSHAKE_SEED_SIZE];
	fill_secret(NULL, seed, sizeof(seed));
	handshake_identity_make(out, seed);
	declassify(out->public_key, sizeof(out->public_key)); // contacts have it
}

static void speak(struct envelope_session *from, struct envelope_session *to)
{
	uint8_t text[100], opened[100], frame[ENVELOPE_OVERHEAD + sizeof(text)];
	randombytes_buf(text, sizeof(text));
	secret(text, sizeof(text));
	require(envelope_seal(from, text, sizeof(text), frame) == 0, "a frame is sealed");
	declassify(frame, sizeof(frame)); // is sent
	require(envelope_open(to, frame, sizeof(frame), opened) == 0, "a frame opens");
	declassify(opened, sizeof(opened)); // to compare them
	defined(text, sizeof(text));
	require(memcmp(text, opened, sizeof(text)) == 0, "it is what was said");
	frame[30] ^= 1;
	frame[5] ^= 1;
	require(envelope_open(to, frame, sizeof(frame), opened) < 0, "another does not open");
}

__attribute__((unused)) static void a_call(void)
{
	static const char prologue[] = "secrets";
	struct handshake_identity alice, bob;
	struct handshake caller, callee;
	struct envelope_session a, b;
	uint8_t text[50], from[HANDSHAKE_IDENTITY_SIZE], opened[sizeof(text)];
	uint8_t offer[HANDSHAKE_OFFER_OVERHEAD + sizeof(text)], exported[2][30];
	uint8_t answer[HANDSHAKE_ANSWER_OVERHEAD + sizeof(text)];

	outcomes = 0;
	identity(&alice);
	identity(&bob);
	fill_secret(NULL, text, sizeof(text));
	require(handshake_offer(&caller, &alice, bob.public_key, prologue, sizeof(prologue),
			&random_secrets, text, sizeof(text), offer) == 0,
		"an offer");
	declassify(offer, sizeof(offer)); // is sent
	require(handshake_offer_open(&callee, &bob, prologue, sizeof(prologue), offer,
			sizeof(offer), from, opened) == 0,
		"the offer opens");
	require(handshake_answer(&callee, &random_secrets, text, sizeof(text), answer, &b) == 0,
		"an answer");
	declassify(answer, sizeof(answer)); // is sent
	answer[200] ^= 1;
	require(handshake_answer_open(&caller, answer, sizeof(answer), opened, &a) < 0,
		"another answer does not open");
	answer[200] ^= 1;
	require(handshake_answer_open(&caller, answer, sizeof(answer), opened, &a) == 0,
		"the answer opens");
	// es, ss, ee, se at each side, the bad answer's ee, and the identity. Of whether something
	// is authentic libsodium's branch is all that is seen (libsodium.supp).
	require(outcomes == 10, "it was secrets that were watched");
	speak(&a, &b);
	speak(&b, &a);
	require(envelope_rekey(&a) == 0, "new keys");
	speak(&a, &b);
	speak(&b, &a);
	envelope_export(&a, "ice", exported[0], sizeof(exported[0]));
	envelope_export(&b, "ice", exported[1], sizeof(exported[1]));
	declassify(exported, sizeof(exported)); // to compare them
	require(memcmp(exported[0], exported[1], sizeof(exported[0])) == 0, "the same exported");
	envelope_wipe(&a);
	envelope_wipe(&b);
}

// ---- HPKE, PQXDH and the native handshake ----

// Requires that two secrets are equal, and gives them away for that.
static void require_same(void *one, void *other, size_t size, const char *what)
{
	declassify(one, size);
	declassify(other, size);
	require(memcmp(one, other, size) == 0, what);
}

static void exchange_keys(uint8_t secret_key[static 32], uint8_t public_key[static 32])
{
	fill_secret(NULL, secret_key, 32);
	crypto_scalarmult_base(public_key, secret_key);
	declassify(public_key, 32); // is published
}

static void hpke(void)
{
	const struct hpke_text info = {"secrets", 7}, aad = {"head", 4};
	uint8_t secret_key[32], public_key[32], ephemeral[32], encapsulated[32];
	uint8_t text[100], opened[sizeof(text)], sealed[sizeof(text) + HPKE_OVERHEAD];
	const struct hpke_text message = {sealed, sizeof(sealed)};
	struct hpke_context contexts[2];
	struct hpke_sender sender;

	exchange_keys(secret_key, public_key);
	fill_secret(NULL, ephemeral, sizeof(ephemeral));
	fill_secret(NULL, text, sizeof(text));
	require(hpke_sender_begin(&sender, ephemeral, public_key, info, encapsulated) == 0,
		"a key");
	hpke_sender_seal(&sender, aad, (struct hpke_text){text, sizeof(text)}, sealed);
	hpke_sender_end(&sender);
	declassify(encapsulated, sizeof(encapsulated)); // both are sent
	declassify(sealed, sizeof(sealed));
	require(hpke_open(secret_key, public_key, encapsulated, info, aad, message, opened) == 0,
		"the message opens");
	require_same(text, opened, sizeof(text), "it is what was sealed");
	sealed[3] ^= 1;
	require(hpke_open(secret_key, public_key, encapsulated, info, aad, message, opened) < 0,
		"another does not open");
	require(hpke_context_make(&contexts[0], ephemeral, public_key, true, info) == 0 &&
			hpke_context_make(&contexts[1], secret_key, encapsulated, false, info) == 0,
		"the keys of a request");
	require_same(&contexts[0], &contexts[1], sizeof(contexts[0]), "both sides have them");
}

static void signing_keys(uint8_t seed[static 32], uint8_t public_key[static 32])
{
	uint8_t expanded[crypto_sign_SECRETKEYBYTES];

	fill_secret(NULL, seed, 32);
	crypto_sign_seed_keypair(public_key, expanded, seed);
	declassify(public_key, 32); // contacts have it
}

__attribute__((unused)) static void pqxdh(void)
{
	uint8_t seeds[2][32], identities[2][32], prekey[2][32], one_time[2][32], keys[2][32];
	uint8_t kem_seed[MLKEM1024_SEED_SIZE], kem_public[MLKEM1024_PUBLIC_SIZE];
	uint8_t ephemeral[PQXDH_KEY_SIZE], ciphertext[MLKEM1024_CIPHERTEXT_SIZE];
	struct mlkem1024_secret kem;
	struct pqxdh sender, recipient;
	struct pqxdh_fresh fresh;
	uint8_t reply_secret[PQXDH_KEY_SIZE];

	for (unsigned i = 0; i < 2; i++)
		signing_keys(seeds[i], identities[i]);
	exchange_keys(prekey[0], prekey[1]);
	exchange_keys(one_time[0], one_time[1]);
	fill_secret(NULL, reply_secret, sizeof(reply_secret));
	for (unsigned has_item = 0; has_item < 2; has_item++) {
		const struct pqxdh_bundle bundle = {.identity = identities[1],
			.prekey = prekey[1],
			.one_time = has_item ? one_time[1] : NULL,
			.kem = kem_public,
			.reply_secret = has_item ? reply_secret : NULL};
		const struct pqxdh_secrets secrets = {.prekey = prekey[0],
			.one_time = has_item ? one_time[0] : NULL,
			.kem = &kem,
			.reply_secret = bundle.reply_secret};
		fill_secret(NULL, kem_seed, sizeof(kem_seed));
		require(mlkem1024_derive(kem_public, &kem, kem_seed) == 0, "an ML-KEM key");
		secret(kem_public,
			sizeof(kem_public)); // as the wrapper of encapsulation expects it
		fill_secret(NULL, &fresh, sizeof(fresh));
		require(pqxdh_send(&sender, &bundle, seeds[0], &fresh, ephemeral, ciphertext) == 0,
			"the sender's side");
		declassify(ephemeral, sizeof(ephemeral)); // both are sent
		declassify(ciphertext, sizeof(ciphertext));
		require(pqxdh_receive(&recipient, seeds[1], ephemeral) == 0 &&
				pqxdh_receive_keys(&recipient, &secrets, ephemeral, ciphertext) ==
					0 &&
				pqxdh_receive_sender(&recipient, &secrets, identities[0]) == 0,
			"the recipient's side");
		for (enum pqxdh_key which = PQXDH_IDS; which <= PQXDH_SENDER_2; which++) {
			pqxdh_key(&sender, which, keys[0]);
			pqxdh_key(&recipient, which, keys[1]);
			require_same(keys[0], keys[1], sizeof(keys[0]), "both have the key");
		}
	}
	for (unsigned i = 0; i < 2; i++)
		require(pqxdh_pair_key(seeds[i], identities[!i], keys[i], NULL) == 0, "a pair key");
	require_same(keys[0], keys[1], sizeof(keys[0]), "both have the pair key");
}

static void native_handshake(void)
{
	static const uint8_t namespace_id[ENDPOINT_KEY_SIZE] = {1};
	uint8_t seed[32], ephemeral[SEAL_EPHEMERAL_SIZE], text[50], opened[sizeof(text)];
	uint8_t offer[SEAL_OFFER_OVERHEAD + sizeof(text)],
		answer[SEAL_ANSWER_OVERHEAD + sizeof(text)];
	uint8_t frame[SEAL_FRAME_OVERHEAD + sizeof(text)];
	struct seal_identity ends[2];
	struct seal_handshake caller, callee;
	struct seal_session a, b;
	struct endpoint_peer from;

	for (unsigned i = 0; i < 2; i++) {
		fill_secret(NULL, seed, sizeof(seed));
		seal_identity_make(&ends[i], namespace_id, seed);
		declassify(ends[i].public.delivery_key, ENDPOINT_KEY_SIZE); // contacts have it
	}
	fill_secret(NULL, text, sizeof(text));
	fill_secret(NULL, ephemeral, sizeof(ephemeral));
	require(seal_offer(&caller, &ends[0], &ends[1].public, "id", 2, ephemeral, text,
			sizeof(text), offer) == 0,
		"an offer");
	declassify(offer, sizeof(offer)); // is sent
	require(seal_offer_open(&callee, &ends[1], "id", 2, offer, sizeof(offer), &from, opened) ==
			0,
		"the offer opens");
	fill_secret(NULL, ephemeral, sizeof(ephemeral));
	require(seal_answer(&callee, ephemeral, text, sizeof(text), answer, &b) == 0, "an answer");
	declassify(answer, sizeof(answer)); // is sent
	answer[40] ^= 1;
	require(seal_answer_open(&caller, &ends[0], answer, sizeof(answer), opened, &a) < 0,
		"another answer does not open");
	answer[40] ^= 1;
	require(seal_answer_open(&caller, &ends[0], answer, sizeof(answer), opened, &a) == 0,
		"the answer opens");
	require(seal_frame(&a, text, sizeof(text), frame) == 0, "a frame");
	declassify(frame, sizeof(frame)); // is sent
	require(seal_frame_open(&b, frame, sizeof(frame), opened) == 0, "the frame opens");
	require_same(text, opened, sizeof(text), "it is what was sent");
}

static const struct secrets_case cases[] = {
	{"a look-up by a key's byte", leaking_table, true},
	{"a branch on what was sealed", leaking_outcome, true},
	{"HPKE", hpke, false},
	{"the native handshake", native_handshake, false},
	{"a call", a_call, false},
	{"PQXDH", pqxdh, false},
};

int main(void)
{
	return run_cases(cases, sizeof(cases) / sizeof(cases[0]));
}
