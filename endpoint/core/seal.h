// SPDX-License-Identifier: BSD-3-Clause
// End-to-end encryption between two endpoints, for a call's offer, its answer, its frames, and
// single messages. Offer and answer follow the Noise pattern IK over X25519 (the delivery keys,
// converted from Ed25519), with BLAKE3 and XChaCha20-Poly1305:
//
//     offer    e[32], es, s: namespace[32] + delivery key[32], tag 16, ss, payload, tag 16
//     answer   e[32], ee, se, payload, tag 16
//     frame    sequence[8], payload, tag 16
//
// A message by address is an offer without an answer. Each key except the frame keys encrypts only
// once, so its nonce is zero. Each part authenticates the transcript so far. Frames have forward
// secrecy. An offer's payload has none against a theft of the callee's delivery key.
//
// No state beyond the structs, no randomness of its own, any thread. Secrets lie in the structs and
// are wiped by seal_*_wipe.
#pragma once

#include "endpoint/endpoint.h"
#include "lib/crypto/replay_window.h"

#include <assert.h>

enum {
	SEAL_EPHEMERAL_SIZE = 32,
	SEAL_TAG_SIZE = 16,
	SEAL_OFFER_OVERHEAD = SEAL_EPHEMERAL_SIZE + 64 + SEAL_TAG_SIZE + SEAL_TAG_SIZE,
	SEAL_ANSWER_OVERHEAD = SEAL_EPHEMERAL_SIZE + SEAL_TAG_SIZE,
	SEAL_FRAME_OVERHEAD = 8 + SEAL_TAG_SIZE,
	SEAL_WINDOW = REPLAY_WINDOW_SIZE, // sequences that may arrive late
};

// The keys of the local endpoint.
struct seal_identity {
	struct endpoint_peer public;
	uint8_t exchange[32]; // X25519 secret
};

// The handshake state between offer and answer. Opaque.
struct seal_handshake {
	uint8_t chain[32], transcript[32];
	uint8_t ephemeral[32];        // the caller's secret; on the callee's side unused
	uint8_t remote_ephemeral[32]; // the callee's side
	uint8_t remote_static[32];    // the callee's side, X25519
};

// The keys and the replay window of an open call.
struct seal_session {
	uint8_t send_key[32], receive_key[32];
	uint64_t next; // the next sequence number to send
	struct replay_window window;
};

// Expands the delivery key's seed (RFC 8032).
void seal_identity_make(struct seal_identity *identity,
	const uint8_t namespace_id[static ENDPOINT_KEY_SIZE],
	const uint8_t seed[static ENDPOINT_KEY_SIZE]);

// Encrypts an offer for `peer` into out (SEAL_OFFER_OVERHEAD + size bytes). binding: context that
// both ends know, outside of which the offer is invalid. ephemeral: 32 random bytes, used once.
// handshake: NULL if no answer is wanted. -EINVAL: the peer's key is invalid.
[[nodiscard]] int seal_offer(struct seal_handshake *handshake, const struct seal_identity *self,
	const struct endpoint_peer *peer, const void *binding, size_t binding_size,
	const uint8_t ephemeral[static 32], const void *payload, size_t size, uint8_t *out);
// Decrypts an offer into payload (size - SEAL_OFFER_OVERHEAD bytes), and sets *caller to its
// sender. -EBADMSG: the offer is altered, too short, or for another recipient or binding.
[[nodiscard]] int seal_offer_open(struct seal_handshake *handshake,
	const struct seal_identity *self, const void *binding, size_t binding_size,
	const uint8_t *in, size_t size, struct endpoint_peer *caller, uint8_t *payload);

// Encrypts the callee's answer into out (SEAL_ANSWER_OVERHEAD + size bytes), and sets up the
// session. `handshake` comes from seal_offer_open, and is not changed.
[[nodiscard]] int seal_answer(const struct seal_handshake *handshake,
	const uint8_t ephemeral[static 32], const void *payload, size_t size, uint8_t *out,
	struct seal_session *session);
// Decrypts the callee's answer into payload, and sets up the session. -EBADMSG: the data is not the
// called peer's answer to this offer.
[[nodiscard]] int seal_answer_open(const struct seal_handshake *handshake,
	const struct seal_identity *self, const uint8_t *in, size_t size, uint8_t *payload,
	struct seal_session *session);

// Encrypts a frame into out (SEAL_FRAME_OVERHEAD + size bytes). -EOVERFLOW: the sequence numbers
// are used up.
[[nodiscard]] int seal_frame(
	struct seal_session *session, const void *payload, size_t size, uint8_t *out);
// Decrypts a frame into payload (size - SEAL_FRAME_OVERHEAD bytes). -EBADMSG: the frame is altered
// or too short; -EALREADY: it is a replay, or older than the replay window.
[[nodiscard]] int seal_frame_open(
	struct seal_session *session, const uint8_t *in, size_t size, uint8_t *payload);

void seal_handshake_wipe(struct seal_handshake *handshake);
void seal_session_wipe(struct seal_session *session);
