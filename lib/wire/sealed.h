// SPDX-License-Identifier: BSD-3-Clause
// Encrypts requests and answers between a client and a distant relay, so that the relays that
// forward them cannot read them (docs/protocol/services.md).
//
// - sealing key: the distant relay's HPKE public key. Each request is one HPKE message to this key.
// - greeting: the client's first message, which asks for the sealing key. It contains only an
//   ephemeral public key of the client.
//
// The relay encrypts each answer with a key exported from the request's HPKE context. The nonce is
// random, because a replayed request gets a second answer under the same key.
//
// Input and output must not overlap. No state, any thread; call sodium_init first.
#pragma once

#include "lib/crypto/hpke.h"

struct record_signer;

enum {
	SEALED_GREETING_SIZE = HPKE_KEY_SIZE,
	SEALED_REQUEST_OVERHEAD = HPKE_KEY_SIZE + HPKE_OVERHEAD,
	SEALED_ANSWER_OVERHEAD = AES256GCM_NONCE_SIZE + 2 + AES256GCM_TAG_SIZE,
	SEALED_BODY_MAX = 4096, // the most bytes in an answer's body
};

// A relay's signed statement of the public key to which clients encrypt forwarded requests. The
// struct has the byte layout of the wire format.
struct sealed_certificate {
	uint8_t signer[32]; // the relay's Ed25519 public key
	uint8_t key[HPKE_KEY_SIZE];
	uint8_t valid_until[4]; // seconds since 1970
	uint8_t signature[64];
};

// The secret half of a relay's sealing key, and a signed certificate of the public half. The caller
// must wipe the struct after use.
struct sealed_key {
	uint8_t secret[HPKE_KEY_SIZE];
	struct sealed_certificate certificate;
};

struct sealed_answer {
	unsigned status;
	size_t size;
	uint8_t body[SEALED_BODY_MAX + 2];
};

// Generates a random key for forwarded requests, and signs its certificate with `signer`.
void sealed_key_make(
	struct sealed_key *out, const struct record_signer *signer, uint32_t valid_until);
// Checks that the expected relay has signed the certificate. `relay_key` is that relay's public
// key, converted from Ed25519 to X25519. Returns 0, -ETIME if the certificate has expired, or
// -EBADMSG if the signer or signature is wrong.
int sealed_certificate_check(const struct sealed_certificate *certificate,
	const uint8_t relay_key[static 32], uint32_t now);

// Derives the client's keys for one request and its answer. `ephemeral` is the client's random
// secret key, and `key` is the relay's sealing key. Returns 0 or -EINVAL.
int sealed_context_make(struct hpke_context *out, const uint8_t ephemeral[static HPKE_KEY_SIZE],
	const uint8_t key[static HPKE_KEY_SIZE]);
// Encrypts a request to the relay's sealing key `key`, and writes size + SEALED_REQUEST_OVERHEAD
// bytes. Sets *context to the keys that decrypt the answer. Returns 0 or a negative errno.
[[nodiscard]] int sealed_request_seal(struct hpke_context *context,
	const uint8_t key[static HPKE_KEY_SIZE], const uint8_t *plain, size_t size, uint8_t *out);
// Decrypts a request into `out`, and sets *context to the keys that encrypt the answer. The
// plaintext is SEALED_REQUEST_OVERHEAD bytes shorter than `size`. For a greeting, which has no
// ciphertext, only *context is set. Returns 0 or a negative errno.
[[nodiscard]] int sealed_request_open(struct hpke_context *context, const struct sealed_key *key,
	const uint8_t *sealed, size_t size, uint8_t *out);

// Encrypts an answer. Writes size + SEALED_ANSWER_OVERHEAD bytes. Returns 0 or a negative errno.
[[nodiscard]] int sealed_answer_seal(const struct hpke_context *context, unsigned status,
	const uint8_t *body, size_t size, uint8_t *out);
// Decrypts an answer. Returns 0 or a negative errno.
[[nodiscard]] int sealed_answer_open(const struct hpke_context *context, const uint8_t *sealed,
	size_t size, struct sealed_answer *out);
