// SPDX-License-Identifier: BSD-3-Clause
// Sender keys, and the frames that they seal. A generation's high byte counts random keys. Its low
// byte counts the steps of a one-way ratchet since then.
//
// A removed member still knows the keys that were replaced. So a receiver wipes them soon (RFC
// 9605, 5.1). Each random key has its own replay window, because a frame with a high number under a
// replaced key would otherwise block all frames under the new key.
#pragma once

#include "endpoint/group/group_wire.h"
#include "lib/crypto/aes256gcm.h"
#include "lib/crypto/replay_window.h"

enum {
	SENDER_HEADER = ROOM_HEADER + 1 + 2 + 4, // GROUP_FRAME, generation, number
	SENDER_OVERHEAD = SENDER_HEADER + AES256GCM_TAG_SIZE,
	SENDER_STEPS = 0xFF,
	// How long a replaced key still opens frames. Its sender stops using it within 300 ms.
	SENDER_GRACE_MS = 2000,
};

struct sender_key {
	bool valid;
	uint16_t generation;
	uint8_t secret[GROUP_KEY_SIZE];
};

// One random key of another member, with all its later steps.
struct told_key {
	struct sender_key key;
	uint64_t expires_at; // 0: the key is not replaced
	struct replay_window window;
};

enum { TOLD_CURRENT, TOLD_NEXT, TOLD_PREVIOUS, TOLD_KEYS };

// The keys of another member. Zeros are none.
struct sender_keys {
	struct told_key told[TOLD_KEYS];
	struct sender_key last; // that has opened a frame; saves the steps
};

// Replaces a key by a random one.
void sender_key_renew(struct sender_key *key);
// Takes a step. The key has taken fewer than SENDER_STEPS.
void sender_key_step(struct sender_key *key);
// Seals behind the relay's header, which frame has already. Returns the whole size, or 0.
size_t sender_key_seal(const struct sender_key *key, uint32_t number, const uint8_t *plain,
	size_t size, uint8_t *frame);

// Takes the keys of a STATE. All keys but the newest expire after SENDER_GRACE_MS.
void sender_keys_learn(struct sender_keys *keys, const struct group_word *state, uint64_t now);
// Wipes the keys that have expired.
void sender_keys_expire(struct sender_keys *keys, uint64_t now);
// Opens a frame into size - SENDER_OVERHEAD bytes. Returns false for a forgery, a replay, or a key
// that is not known.
[[nodiscard]] bool sender_keys_open(
	struct sender_keys *keys, const uint8_t *frame, size_t size, uint8_t *plain);
// Returns the number in a frame's header.
uint32_t sender_frame_number(const uint8_t frame[static SENDER_HEADER]);
