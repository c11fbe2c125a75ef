// SPDX-License-Identifier: BSD-3-Clause
// The key exchange between a client and one relay of its circuit (an onion path through several
// relays). It yields the keys that encrypt the circuit's datagrams, which are called cells. This
// file has both the client's side and the relay's side.
//
// The protocol is Noise_NKhfs_25519+MLKEM1024_AESGCM_SHA512, with the prologue
// `Blindrelay circuit 1`:
//
//     <- s               the client knows the relay's static key in advance
//     -> e, es, e1       the CREATE message; its payload is struct onion_terms
//     <- e, ee, ekem1    the CREATED message; its payload is struct onion_grant
//
// The relay is authenticated. The client is anonymous, and uses only ephemeral keys. The resulting
// keys have forward secrecy. They stay secret as long as either X25519 or ML-KEM-1024 is unbroken.
//
// The functions do no I/O, and the caller supplies the random bytes. Call sodium_init first. One
// thread at a time may use a struct. The structs hold secrets, so wipe them after use. The wipe
// functions also accept a zeroed struct.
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
// relay's key is invalid, or -ENOMEM.
int onion_ask(struct onion_question *question, const uint8_t relay_key[static NOISE_KEY_SIZE],
	const struct onion_terms *terms, const struct noise_fresh *fresh,
	uint8_t out[static ONION_ASKED_SIZE]);
// Decrypts the relay's reassembled answer, and sets *grant and *keys. Returns 0, -ENOMEM, or
// -EBADMSG if `in` is not this relay's answer to this handshake. After a failure, `question` stays
// valid, so a forged answer cannot abort the handshake.
int onion_read_answer(const struct onion_question *question,
	const uint8_t in[static ONION_ANSWER_SIZE], struct onion_grant *grant,
	struct onion_keys *keys);
void onion_question_wipe(struct onion_question *question);

// ---- the relay ----

// The relay's handshake state. The relay answers in two steps:
//  1. onion_answer_begin derives the keys, which the caller needs to create the circuit.
//  2. onion_answer_end writes the answer, which may contain the new circuit's id.
struct onion_answer {
	struct noise_handshake noise;
	uint8_t begun[ONION_ANSWER_SIZE];
	uint16_t size;
};

// Decrypts the client's handshake message, and derives the keys. Returns 0, -ENOMEM, or
// -EBADMSG if the message is altered or for another relay. After a failure, `answer` needs no wipe.
int onion_answer_begin(struct onion_answer *answer, const struct noise_key_pair *relay,
	const struct noise_fresh *fresh, const uint8_t in[static ONION_ASKED_SIZE],
	struct onion_terms *terms, struct onion_keys *keys);
// Writes the relay's handshake message, and wipes `answer`. Returns false if memory runs out.
bool onion_answer_end(struct onion_answer *answer, const struct onion_grant *grant,
	uint8_t out[static ONION_ANSWER_SIZE]);
void onion_answer_wipe(struct onion_answer *answer);
