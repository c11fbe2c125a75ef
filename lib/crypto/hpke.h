// SPDX-License-Identifier: BSD-3-Clause
// HPKE (RFC 9180) for one message: base mode, DHKEM(X25519, HKDF-SHA256), HKDF-SHA256, AES-256-GCM.
// The sender needs only the receiver's public key, and stays anonymous. Each message has a key of
// its own.
//
// Any thread may call these functions, after sodium_init. aes256gcm.h says when they run in
// constant time.
#pragma once

#include "lib/crypto/aes256gcm.h"

#include <stddef.h>
#include <stdint.h>

enum {
	HPKE_KEY_SIZE = 32, // bytes of a public or secret X25519 key
	HPKE_OVERHEAD = AES256GCM_TAG_SIZE,
};

struct hpke_text {
	const void *bytes; // may be NULL if size is 0
	size_t size;
};

// Decrypts `sealed` with the receiver's key pair, and writes sealed.size - HPKE_OVERHEAD bytes to
// `out`. `encapsulated` is the sender's ephemeral public key. Returns 0, -ENOMEM, or:
//
//     -EBADMSG   the message was altered, or made for another key, `info` or `aad`
//     -EINVAL    `encapsulated` is an invalid key, or `info` has more than 256 bytes
[[nodiscard]] int hpke_open(const uint8_t secret_key[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE],
	const uint8_t encapsulated[static HPKE_KEY_SIZE], struct hpke_text info,
	struct hpke_text aad, struct hpke_text sealed, uint8_t *out);

// The sender's cipher and nonce for one message. Every call of hpke_sender_seal uses this same
// nonce. So if you encrypt more than once, never send more than one of the ciphertexts.
//
// Key setup and encryption are separate steps for box_seal (lib/wire/box.h). That function first
// encrypts zeros to learn the keystream, and builds its plaintext from the result.
struct hpke_sender {
	struct aes256gcm cipher;
	uint8_t nonce[AES256GCM_NONCE_SIZE];
};
// Prepares to encrypt one message to `public_key`. After success, call hpke_sender_end when done.
//
// - ephemeral: a fresh random secret key.
// - info: up to 256 bytes that name the message's purpose. The receiver must use the same bytes.
// - encapsulated: gets the ephemeral public key. Send it with the message.
//
// Returns 0, -ENOMEM, or -EINVAL if `public_key` is invalid or `info` is too long.
[[nodiscard]] int hpke_sender_begin(struct hpke_sender *sender,
	const uint8_t ephemeral[static HPKE_KEY_SIZE],
	const uint8_t public_key[static HPKE_KEY_SIZE], struct hpke_text info,
	uint8_t encapsulated[static HPKE_KEY_SIZE]);
// Encrypts `plain`, and writes plain.size + HPKE_OVERHEAD bytes to `out`. The buffers must not
// overlap.
void hpke_sender_seal(const struct hpke_sender *sender, struct hpke_text aad,
	struct hpke_text plain, uint8_t *out);
void hpke_sender_end(struct hpke_sender *sender);

// The keys for a request and its response. `key` and `nonce` encrypt the request, and `exported` is
// the key for the response. The caller must wipe the struct after use.
struct hpke_context {
	uint8_t key[AES256GCM_KEY_SIZE], nonce[AES256GCM_NONCE_SIZE];
	// The exported secret: Export("", 32) of RFC 9180 section 5.3.
	uint8_t exported[HPKE_KEY_SIZE];
};

// Derives the keys for a request and its response, and writes them to *out. Returns 0, or -EINVAL
// if `theirs` is an invalid public key or `info` is too long.
//
// - The sender sets `sends`. It passes its ephemeral secret key as `secret`, and the receiver's
//   public key as `theirs`.
// - The receiver passes its own secret key as `secret`, and the sender's encapsulated key as
//   `theirs`.
[[nodiscard]] int hpke_context_make(struct hpke_context *out,
	const uint8_t secret[static HPKE_KEY_SIZE], const uint8_t theirs[static HPKE_KEY_SIZE],
	bool sends, struct hpke_text info);
