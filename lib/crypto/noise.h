// SPDX-License-Identifier: BSD-3-Clause
// Noise (revision 34) for any of its patterns over X25519 and
// AES-256-GCM, with pre-shared keys and the extension for hybrid forward secrecy (tokens e1, ekem1)
// over ML-KEM-1024. A pattern is a table of tokens and one interpreter runs it. So the published
// test vectors of other patterns also test the code that runs ours (endpoint/session/handshake.h).
//
// No I/O, no randomness of its own. Call sodium_init first; one thread at a time for one struct.
// Secrets lie in the structs and are wiped by noise_wipe.
#pragma once

#include "lib/crypto/hkdf.h"
#include "lib/crypto/mlkem1024.h"

#include <stddef.h>
#include <stdint.h>

enum {
	NOISE_KEY_SIZE = 32, // of a cipher, of X25519, of a pre-shared key
	NOISE_TAG_SIZE = 16,
	NOISE_MESSAGE_MAX = 65535,
	NOISE_MESSAGES_MAX = 4,
	NOISE_TOKENS_MAX = 7, // in a message
};

enum noise_token {
	NOISE_END,
	NOISE_E,
	NOISE_S,
	NOISE_EE,
	NOISE_ES,
	NOISE_SE,
	NOISE_SS,
	NOISE_PSK,
	NOISE_E1,
	NOISE_EKEM1,
};

struct noise_protocol {
	const char *name; // whole, such as Noise_IK_25519_AESGCM_SHA256
	enum hkdf_hash hash;
	// The sides whose static key is known before (pre-messages).
	bool initiator_known, responder_known;
	// The initiator begins. A message without tokens ends the pattern.
	uint8_t messages[NOISE_MESSAGES_MAX][NOISE_TOKENS_MAX + 1];
};

struct noise_key_pair {
	uint8_t secret[NOISE_KEY_SIZE], public_key[NOISE_KEY_SIZE];
};

// CipherState.
struct noise_cipher {
	bool keyed; // false: data passes unencrypted
	uint8_t key[NOISE_KEY_SIZE];
	uint64_t nonce;
};

// The inputs of a handshake. A member that the pattern does not need may be NULL.
struct noise_start {
	bool initiator;
	const void *prologue;
	size_t prologue_size;
	const struct noise_key_pair *own_static;
	const uint8_t *remote_static; // NOISE_KEY_SIZE
	const uint8_t *pre_shared;    // NOISE_KEY_SIZE
};

// Random bytes for one message, used once. `kem` holds FIPS 203's d and z for e1, m for ekem1.
struct noise_fresh {
	uint8_t ephemeral[NOISE_KEY_SIZE];
	uint8_t kem[MLKEM1024_SEED_SIZE];
};

// HandshakeState with its SymmetricState. Callers may read two members. remote_static is the peer's
// key, once a message has carried it. transcript is the handshake hash after the last message.
struct noise_handshake {
	const struct noise_protocol *protocol;
	bool initiator, mixes_ephemerals;
	uint8_t next; // message
	uint8_t chain[HKDF_HASH_MAX], transcript[HKDF_HASH_MAX];
	struct noise_cipher cipher;
	struct noise_key_pair own_static, own_ephemeral;
	uint8_t remote_static[NOISE_KEY_SIZE], remote_ephemeral[NOISE_KEY_SIZE];
	uint8_t pre_shared[NOISE_KEY_SIZE];
	union {
		struct mlkem1024_secret own;           // on the side that sends e1
		uint8_t remote[MLKEM1024_PUBLIC_SIZE]; // on the side that receives e1
	} kem;
};

// Starts a handshake, and copies the inputs. `protocol` must outlive the handshake.
void noise_begin(struct noise_handshake *handshake, const struct noise_protocol *protocol,
	const struct noise_start *start);

bool noise_done(const struct noise_handshake *handshake); // no message is left

// Returns the bytes that the next message adds to its payload.
size_t noise_overhead(const struct noise_handshake *handshake);

// Writes the next message, noise_overhead + size bytes. Returns -EMSGSIZE if it is too long, and
// leaves the handshake unchanged. Other errors make the handshake unusable: -EBADMSG if a key of
// the peer has small order or is no valid ML-KEM key; -ENOMEM.
[[nodiscard]] int noise_write(struct noise_handshake *handshake, const struct noise_fresh *fresh,
	const void *payload, size_t size, uint8_t *out);
// Write the next message in two steps, for a payload that depends on the keys. noise_write_keys
// returns the bytes written, and the payload follows them. In the last message, noise_split may be
// called between the steps.
[[nodiscard]] int noise_write_keys(
	struct noise_handshake *handshake, const struct noise_fresh *fresh, uint8_t *out);
[[nodiscard]] int noise_write_payload(
	struct noise_handshake *handshake, const void *payload, size_t size, uint8_t *out);

// Reads the next message of size bytes into payload (size - noise_overhead bytes, which is written
// only on success). The failures leave the handshake unusable: to survive a forged message, read
// with a copy. -EBADMSG: not authentic, too short or too long, or an invalid key; -ENOMEM.
[[nodiscard]] int noise_read(
	struct noise_handshake *handshake, const uint8_t *in, size_t size, uint8_t *payload);

// Derives the sending keys of the initiator and the responder, after the last message. exporter,
// unless NULL, gets a third, independent output of the same HKDF, one digest long.
void noise_split(const struct noise_handshake *handshake, uint8_t initiator_key[static 32],
	uint8_t responder_key[static 32], uint8_t *exporter);

// Implement EncryptWithAd and DecryptWithAd. If the cipher has a key, the ciphertext is
// NOISE_TAG_SIZE longer than the plaintext; otherwise both have the same size. -EOVERFLOW: no nonce
// is left; -EBADMSG: not authentic, the nonce is not used up; -ENOMEM.
[[nodiscard]] int noise_encrypt(struct noise_cipher *cipher, const void *aad, size_t aad_size,
	const void *in, size_t size, uint8_t *out);
[[nodiscard]] int noise_decrypt(struct noise_cipher *cipher, const void *aad, size_t aad_size,
	const uint8_t *in, size_t size, uint8_t *out);

void noise_wipe(struct noise_handshake *handshake);
