// SPDX-License-Identifier: BSD-3-Clause
// PQXDH key agreement, with X25519, ML-KEM-1024 and SHA-512. A sender derives a secret from the
// prekey bundle that the recipient has left at a relay. No third party can compute the secret, even
// with a future quantum computer.
//
//     I  the recipient's identity    P  its prekey    O  its one-time key, if one was left
//     A  the sender's identity       E  a fresh key   S  the secret of the ML-KEM ciphertext
//
//     D1 = DH(A, P)   D2 = DH(E, I)   D3 = DH(E, P)   D4 = DH(E, O)
//     ids      HKDF(F, D2)                     opens which keys the sender has used
//     sender   HKDF(F, D2, D3, D4, S)          opens A, so that the relay does not learn it
//     thread   HKDF(F, D1, D2, D3, D4, S)      for the text, and the letters after it
//
// In format 2, the keys of ids and sender both come from HKDF(F, D2), with names of their own. The
// one-time secret of a reply key (reply_key.h) follows S.
//
// F is 32 bytes 0xFF, the salt is zeros, and info names the key and the primitives. Identity keys
// are those of contact cards, converted from Ed25519.
//
// Any thread; constant time in secrets. The caller supplies all randomness, and calls sodium_init
// first.
#pragma once

#include "endpoint/mail/memo.h"
#include "lib/crypto/mlkem1024.h"

#include <stdint.h>

enum { PQXDH_KEY_SIZE = 32 };

// The opaque state of one key agreement. Use each derived key once, then call pqxdh_wipe.
struct pqxdh {
	uint8_t agreed[4][PQXDH_KEY_SIZE]; // D1 to D4
	uint8_t kem[MLKEM1024_SHARED_SIZE];
	uint8_t reply_secret[PQXDH_KEY_SIZE];
	bool item, has_reply_secret;
};

enum pqxdh_key { PQXDH_IDS, PQXDH_SENDER, PQXDH_THREAD, PQXDH_IDS_2, PQXDH_SENDER_2 };

// The recipient's published keys. If no one-time key is left, one_time is NULL and kem is the
// last-resort key.
struct pqxdh_bundle {
	const uint8_t *identity;          // Ed25519
	const uint8_t *prekey, *one_time; // X25519
	const uint8_t *kem;               // MLKEM1024_PUBLIC_SIZE
	const uint8_t *reply_secret;      // may be NULL
	struct memo *memo;                // may be NULL
};

// Random bytes for one letter, used once.
struct pqxdh_fresh {
	uint8_t ephemeral[PQXDH_KEY_SIZE]; // the secret of E
	uint8_t kem[MLKEM1024_MESSAGE_SIZE];
};

// Runs the sender's side, after which pqxdh_key can derive all keys. Writes E to `ephemeral` and
// the ML-KEM ciphertext to `kem`, both for the letter. identity_seed: A's seed (RFC 8032). Returns
// -EBADMSG if the bundle has an invalid key.
int pqxdh_send(struct pqxdh *agreement, const struct pqxdh_bundle *bundle,
	const uint8_t identity_seed[static PQXDH_KEY_SIZE], const struct pqxdh_fresh *fresh,
	uint8_t ephemeral[static PQXDH_KEY_SIZE], uint8_t kem[static MLKEM1024_CIPHERTEXT_SIZE]);

// Starts the recipient's side. The three receive functions yield the keys in the order of enum
// pqxdh_key, because each key decrypts the next step's input. They return -EBADMSG for an invalid
// public key.
int pqxdh_receive(struct pqxdh *agreement, const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t ephemeral[static PQXDH_KEY_SIZE]);

// The secrets of the keys that the sender has used. one_time, reply_secret: NULL: none.
struct pqxdh_secrets {
	const uint8_t *prekey, *one_time;
	const struct mlkem1024_secret *kem;
	const uint8_t *reply_secret;
	struct memo *memo; // may be NULL
};
int pqxdh_receive_keys(struct pqxdh *agreement, const struct pqxdh_secrets *secrets,
	const uint8_t ephemeral[static PQXDH_KEY_SIZE],
	const uint8_t kem[static MLKEM1024_CIPHERTEXT_SIZE]);
int pqxdh_receive_sender(struct pqxdh *agreement, const struct pqxdh_secrets *secrets,
	const uint8_t sender[static PQXDH_KEY_SIZE]);

void pqxdh_key(
	const struct pqxdh *agreement, enum pqxdh_key which, uint8_t out[static PQXDH_KEY_SIZE]);
void pqxdh_wipe(struct pqxdh *agreement);

// Derives the key that two identities share: HKDF(F, DH(A, I)). It is not post-quantum.
// Returns -EBADMSG if `other` is no Ed25519 key.
int pqxdh_pair_key(const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t other[static PQXDH_KEY_SIZE], uint8_t out[static PQXDH_KEY_SIZE],
	struct memo *memo);
