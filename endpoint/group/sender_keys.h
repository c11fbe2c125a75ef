// SPDX-License-Identifier: BSD-3-Clause
// Sender keys, and the frames that they seal. A generation's high byte counts random keys. Its low
// byte counts the steps of a one-way ratchet since then.
#pragma once

#include "endpoint/group/group_wire.h"
#include "lib/crypto/aes256gcm.h"
#include "lib/crypto/replay_window.h"

enum {
	SENDER_HEADER = ROOM_HEADER + 1 + 2 + 4, // GROUP_FRAME, generation, number
	SENDER_OVERHEAD = SENDER_HEADER + AES256GCM_TAG_SIZE,
	SENDER_STEPS = 0xFF,
};

struct sender_key {
	bool valid;
	uint16_t generation;
	uint8_t secret[GROUP_KEY_SIZE];
};

// The keys of another member. Zeros are none.
struct sender_keys {
	struct sender_key told[3]; // current, next, and the one before for late frames
	struct sender_key last;    // that has opened a frame; saves the steps
	struct replay_window window;
};

// Replaces a key by a random one.
void sender_key_renew(struct sender_key *key);
// Takes a step. The key has taken fewer than SENDER_STEPS.
void sender_key_step(struct sender_key *key);
// Seals behind the relay's header, which frame has already. Returns the whole size, or 0.
size_t sender_key_seal(const struct sender_key *key, uint32_t number, const uint8_t *plain,
	size_t size, uint8_t *frame);

void sender_keys_learn(struct sender_keys *keys, const struct group_word *state);
// Opens a frame into size - SENDER_OVERHEAD bytes. Returns false for a forgery, a replay, or a key
// that is not known.
bool sender_keys_open(struct sender_keys *keys, const uint8_t *frame, size_t size, uint8_t *plain);
