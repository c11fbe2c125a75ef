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

static bool is_same_ratchet(uint16_t generation, uint16_t other)
{
	return generation >> 8 == other >> 8;
}

// Takes a key of a STATE. A key that was told before keeps its window and its expiry.
static void take(struct told_key *out, const struct sender_keys *before, uint16_t generation,
	const uint8_t secret[static GROUP_KEY_SIZE])
{
	if (is_same_ratchet(before->told[TOLD_CURRENT].key.generation, generation))
		*out = before->told[TOLD_CURRENT];
	else if (is_same_ratchet(before->told[TOLD_NEXT].key.generation, generation))
		*out = before->told[TOLD_NEXT];
	out->key.valid = true;
	out->key.generation = generation;
	memcpy(out->key.secret, secret, GROUP_KEY_SIZE);
}

void sender_keys_learn(struct sender_keys *keys, const struct group_word *state, uint64_t now)
{
	const bool has_next = !is_same_ratchet(state->generation[0], state->generation[1]);
	const bool has_switched =
		!is_same_ratchet(keys->told[TOLD_CURRENT].key.generation, state->generation[0]);
	struct sender_keys after = {0};

	take(&after.told[TOLD_CURRENT], keys, state->generation[0], state->key[0]);
	if (has_next)
		take(&after.told[TOLD_NEXT], keys, state->generation[1], state->key[1]);
	after.told[TOLD_PREVIOUS] = keys->told[has_switched ? TOLD_CURRENT : TOLD_PREVIOUS];
	after.last = after.told[TOLD_CURRENT].key;
	for (unsigned i = 0; i < TOLD_KEYS; i++) {
		if (i == (has_next ? TOLD_NEXT : TOLD_CURRENT))
			after.told[i].expires_at = 0;
		else if (after.told[i].key.valid && after.told[i].expires_at == 0)
			after.told[i].expires_at = now + SENDER_GRACE_MS;
	}
	*keys = after;
	sodium_memzero(&after, sizeof(after));
	sender_keys_expire(keys, now);
}

void sender_keys_expire(struct sender_keys *keys, uint64_t now)
{
	for (struct told_key *told = keys->told; told < keys->told + TOLD_KEYS; told++) {
		if (!told->key.valid || told->expires_at == 0 || now < told->expires_at)
			continue;
		if (is_same_ratchet(keys->last.generation, told->key.generation))
			sodium_memzero(&keys->last, sizeof(keys->last));
		// The generation stays, so that a delayed STATE cannot bring the key back.
		told->key.valid = false;
		sodium_memzero(told->key.secret, GROUP_KEY_SIZE);
	}
}

static bool leads_to(const struct sender_key *key, uint16_t generation)
{
	return key->valid && is_same_ratchet(key->generation, generation) &&
	       key->generation <= generation;
}

static struct told_key *ancestor(struct sender_keys *keys, uint16_t generation)
{
	for (unsigned i = 0; i < TOLD_KEYS; i++)
		if (leads_to(&keys->told[i].key, generation))
			return &keys->told[i];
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
	struct told_key *told = ancestor(keys, generation);
	if (told == NULL || replay_window_seen(&told->window, number))
		return false;
	struct sender_key key = leads_to(&keys->last, generation) ? keys->last : told->key;
	while (key.generation != generation)
		sender_key_step(&key);
	const bool opened = begin(&cipher, nonce, &key, frame) &&
			    aes256gcm_open(&cipher, nonce, NULL, 0, frame + SENDER_HEADER,
				    size - SENDER_HEADER, plain) == 0;
	if (opened) {
		keys->last = key;
		replay_window_mark(&told->window, number);
	}
	aes256gcm_end(&cipher);
	sodium_memzero(&key, sizeof(key));
	return opened;
}

uint32_t sender_frame_number(const uint8_t frame[static SENDER_HEADER])
{
	uint32_t number = 0;
	struct cursor in = cursor_make(frame + SENDER_HEADER - sizeof(number), sizeof(number));

	(void)cursor_u32(&in, &number);
	return number;
}
