// SPDX-License-Identifier: BSD-3-Clause
// See sender_keys.h.
#include "endpoint/group/sender_keys.h"

#include "endpoint/group/private.h"
#include "lib/net/cursor.h"

void sender_key_renew(struct sender_key *key)
{
	key->valid = true;
	key->generation = (uint16_t)((key->generation | SENDER_STEPS) + 1);
	randombytes_buf(key->secret, sizeof(key->secret));
}

void sender_key_step(struct sender_key *key)
{
	group_derive("Blindrelay 2026-12 room step", key->secret, GROUP_KEY_SIZE, key->secret);
	key->generation++;
}

// The header is the nonce, so the tag covers it.
static bool begin(struct aes256gcm *cipher, uint8_t nonce[static AES256GCM_NONCE_SIZE],
	const struct sender_key *key, const uint8_t *frame)
{
	uint8_t derived[AES256GCM_KEY_SIZE];

	memset(nonce, 0, AES256GCM_NONCE_SIZE);
	memcpy(nonce, frame, SENDER_HEADER);
	group_derive("Blindrelay 2026-12 room frame", key->secret, GROUP_KEY_SIZE, derived);
	const int result = aes256gcm_begin(cipher, derived);
	sodium_memzero(derived, sizeof(derived));
	return result == 0;
}

size_t sender_key_seal(const struct sender_key *key, uint32_t number, const uint8_t *plain,
	size_t size, uint8_t *frame)
{
	const uint64_t header =
		(uint64_t)GROUP_FRAME << 48 | (uint64_t)key->generation << 32 | number;
	uint8_t nonce[AES256GCM_NONCE_SIZE];
	struct aes256gcm cipher;

	for (unsigned i = ROOM_HEADER; i < SENDER_HEADER; i++)
		frame[i] = (uint8_t)(header >> 8 * (SENDER_HEADER - 1 - i));
	if (!begin(&cipher, nonce, key, frame))
		return 0;
	aes256gcm_seal(&cipher, nonce, NULL, 0, plain, size, frame + SENDER_HEADER);
	aes256gcm_end(&cipher);
	return SENDER_OVERHEAD + size;
}

void sender_keys_learn(struct sender_keys *keys, const struct group_word *state)
{
	if (keys->told[0].generation != state->generation[0])
		keys->told[2] = keys->told[0];
	for (unsigned i = 0; i < 2; i++) {
		keys->told[i].valid = true;
		keys->told[i].generation = state->generation[i];
		memcpy(keys->told[i].secret, state->key[i], GROUP_KEY_SIZE);
	}
	keys->last = keys->told[0];
}

static const struct sender_key *ancestor(const struct sender_keys *keys, uint16_t generation)
{
	const struct sender_key *all[] = {&keys->last, keys->told, keys->told + 1, keys->told + 2};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		if (all[i]->valid && all[i]->generation >> 8 == generation >> 8 &&
			all[i]->generation <= generation)
			return all[i];
	return NULL;
}

bool sender_keys_open(struct sender_keys *keys, const uint8_t *frame, size_t size, uint8_t *plain)
{
	struct cursor in = cursor_make(frame, size);
	uint8_t nonce[AES256GCM_NONCE_SIZE];
	struct aes256gcm cipher = {0};
	uint16_t generation;
	uint32_t number;

	if (size < SENDER_OVERHEAD || cursor_take(&in, ROOM_HEADER + 1) == NULL ||
		!cursor_u16(&in, &generation) || !cursor_u32(&in, &number))
		return false;
	const struct sender_key *known = ancestor(keys, generation);
	if (known == NULL || replay_window_seen(&keys->window, number))
		return false;
	struct sender_key key = *known;
	while (key.generation != generation)
		sender_key_step(&key);
	const bool opened = begin(&cipher, nonce, &key, frame) &&
			    aes256gcm_open(&cipher, nonce, NULL, 0, frame + SENDER_HEADER,
				    size - SENDER_HEADER, plain) == 0;
	if (opened) {
		keys->last = key;
		replay_window_mark(&keys->window, number);
	}
	aes256gcm_end(&cipher);
	sodium_memzero(&key, sizeof(key));
	return opened;
}
