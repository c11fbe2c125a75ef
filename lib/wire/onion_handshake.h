// SPDX-License-Identifier: BSD-3-Clause
// Both sides of the handshake between a client and one relay of its circuit (an onion path through
// several relays). It yields the keys for cells, the circuit's datagrams. The protocol is
// Noise_NKhfs_25519+MLKEM1024_AESGCM_SHA512 with the prologue `Blindrelay circuit 1`.
//
//     <- s                     the client knows the relay's key, and has no static key
//     -> e, es, e1             terms      (CREATE)
//     <- e, ee, ekem1          grant      (CREATED)
//
// The client uses only ephemeral keys. The keys for cells stay secret even if the relay's key is
// stolen later. They also stay secret if only one of X25519 and ML-KEM-1024 is broken. Only the
// owner of the relay's key can make an answer that decrypts.
//
// No I/O, no randomness of its own. Call sodium_init first; one thread at a time for one struct.
// The structs hold secrets. Both wipe functions accept a zeroed struct.
#pragma once

#include "lib/crypto/noise.h"
#include "lib/wire/onion.h"

struct onion_keys {
	// AES-256 keys: `away` for cells from the client, `back` for cells to the client.
	uint8_t away[32], back[32];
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
// onion_ask. -EBADMSG means that it is not this relay's answer to this handshake. After a failure,
// `question` stays valid, so a forged answer cannot abort the handshake.
int onion_read_answer(const struct onion_question *question,
	const uint8_t in[static ONION_ANSWER_SIZE], struct onion_grant *grant,
	struct onion_keys *keys);
void onion_question_wipe(struct onion_question *question);

// ---- the relay ----

// The relay's handshake state between onion_answer_begin and onion_answer_end. In between, the
// dataplane installs the keys and assigns the circuit's id (its handle), which the answer may
// carry.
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
// Writes the relay's handshake message, and wipes `answer`. Returns false if memory runs out.
bool onion_answer_end(struct onion_answer *answer, const struct onion_grant *grant,
	uint8_t out[static ONION_ANSWER_SIZE]);
void onion_answer_wipe(struct onion_answer *answer);
