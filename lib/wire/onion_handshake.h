// SPDX-License-Identifier: BSD-3-Clause
// The handshake of a client with one relay of its circuit, on either side:
// Noise_NKhfs_25519+MLKEM1024_AESGCM_SHA512 with the prologue `Blindrelay circuit 1`.
//
//     <- s                     the client knows the relay's key, and has no static key
//     -> e, es, e1             terms      (CREATE)
//     <- e, ee, ekem1          grant      (CREATED)
//
// Every key of the client is made for this one handshake. The cells' keys stay secret if the
// relay's key is stolen later, and as long as either X25519 or ML-KEM-1024 holds. Only the owner of
// the relay's key can make an answer that decrypts.
//
// No I/O, no randomness of its own. Call sodium_init first; one thread at a time for one struct.
// The structs hold secrets. Both wipe functions accept a zeroed struct.
#pragma once

#include "lib/crypto/noise.h"
#include "lib/wire/onion.h"

struct onion_keys {
	uint8_t away[32], back[32]; // AES-256 keys for cells from the client, and to the client
	uint8_t path[NATIVE_PATH_KEY_SIZE];
};

// ---- the client ----

struct onion_question {
	struct noise_handshake noise;
};

// Starts the handshake, and writes the client's message to `out`. Returns 0, -EBADMSG if the
// relay's key is invalid, or -ENOMEM or -EIO from mlkem1024.h.
int onion_ask(struct onion_question *question, const uint8_t relay_key[static NOISE_KEY_SIZE],
	const struct onion_terms *terms, const struct noise_fresh *fresh,
	uint8_t out[static ONION_ASKED_SIZE]);
// Decrypts the relay's reassembled answer, and sets *grant and *keys. Returns 0 or an error of
// onion_ask. -EBADMSG means that it is not this relay's answer to this handshake. `question` stays
// valid, so a forged answer cannot abort the handshake.
int onion_read_answer(const struct onion_question *question,
	const uint8_t in[static ONION_ANSWER_SIZE], struct onion_grant *grant,
	struct onion_keys *keys);
void onion_question_wipe(struct onion_question *question);

// ---- the relay ----

// The relay's handshake state while the dataplane assigns a handle to the keys.
struct onion_answer {
	struct noise_handshake noise;
	uint8_t begun[ONION_ANSWER_SIZE];
	uint16_t size;
};

// Decrypts the client's handshake message, and derives the keys. Returns 0, -ENOMEM, -EIO, or
// -EBADMSG if the message is altered or for another relay. After a failure, `answer` needs no wipe.
int onion_answer_begin(struct onion_answer *answer, const struct noise_key_pair *relay,
	const struct noise_fresh *fresh, const uint8_t in[static ONION_ASKED_SIZE],
	struct onion_terms *terms, struct onion_keys *keys);
// Writes the relay's handshake message, and wipes `answer`. Returns false without memory.
bool onion_answer_end(struct onion_answer *answer, const struct onion_grant *grant,
	uint8_t out[static ONION_ANSWER_SIZE]);
void onion_answer_wipe(struct onion_answer *answer);
