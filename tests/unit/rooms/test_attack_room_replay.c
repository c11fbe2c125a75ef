// SPDX-License-Identifier: BSD-3-Clause
// A relay or a member repeats, alters and misattributes sealed frames. Only the original opens.
#include "endpoint/group/sender_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>
#include <string.h>

enum { SEAT = 3, VOICE = 40, SIZE = SENDER_OVERHEAD + VOICE, FRAMES = 3000 };

struct frame {
	uint8_t bytes[SIZE];
};

static struct frame sealed(const struct sender_key *key, uint32_t number)
{
	static const uint8_t voice[VOICE] = {1};
	struct frame frame = {{ROOM_FIRST, 1, SEAT}};

	assert_int_equal(sender_key_seal(key, number, voice, VOICE, frame.bytes), SIZE);
	return frame;
}

static void announce(struct sender_keys *keys, const struct sender_key *key,
	const struct sender_key *next, uint64_t now)
{
	sender_keys_learn(keys,
		&(struct group_word){.generation = {key->generation, next->generation},
			.key = {key->secret, next->secret}},
		now);
}

static void tell(struct sender_keys *keys, const struct sender_key *key)
{
	announce(keys, key, key, 0);
}

static struct sender_key renewed(struct sender_key key)
{
	sender_key_renew(&key);
	return key;
}

static bool opens(struct sender_keys *keys, struct frame frame)
{
	uint8_t voice[VOICE];
	return sender_keys_open(keys, frame.bytes, SIZE, voice);
}

static void a_frame_opens_once_also_after_new_keys(void **state)
{
	static struct frame frames[FRAMES];
	struct sender_keys keys = {0};
	struct sender_key key = {0};

	(void)state;
	for (unsigned i = 0; i < FRAMES; i++) {
		if (i % 1300 == 0) {
			sender_key_renew(&key);
			tell(&keys, &key);
		} else if (i % 100 == 0) {
			sender_key_step(&key);
		}
		frames[i] = sealed(&key, i);
		assert_true(opens(&keys, frames[i]));
		assert_false(opens(&keys, frames[i]));
	}
	tell(&keys, &key); // a repeated STATE does not empty the window
	for (unsigned i = 0; i < FRAMES; i++)
		assert_false(opens(&keys, frames[i]));
}

// The first bytes hold the layers and the seat that the relay writes.
static void an_altered_frame_neither_opens_nor_blocks_the_original(void **state)
{
	struct sender_keys keys = {0};
	struct sender_key key = {0};

	(void)state;
	sender_key_renew(&key);
	tell(&keys, &key);
	const struct frame frame = sealed(&key, 7);
	for (unsigned bit = 0; bit < 8 * SIZE; bit++) {
		struct frame altered = frame;
		altered.bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
		assert_false(opens(&keys, altered));
	}
	assert_true(opens(&keys, frame));
}

// Each member knows the sender's key, but the relay writes the forger's own seat.
static void a_frame_does_not_open_under_another_seat(void **state)
{
	struct sender_keys of_forger = {0};
	struct sender_key key = {0};

	(void)state;
	sender_key_renew(&key);
	tell(&of_forger, &key); // the forger has told the victim's key as its own
	struct frame copied = sealed(&key, 1);
	copied.bytes[ROOM_AT_FROM] = SEAT + 1;
	assert_false(opens(&of_forger, copied));
}

static void a_stepped_key_opens_no_earlier_frame(void **state)
{
	struct sender_keys newcomer = {0};
	struct sender_key key = {0};

	(void)state;
	sender_key_renew(&key);
	const struct sender_key before = key;
	sender_key_step(&key);
	key.generation = before.generation; // the newcomer tries its key for the old generation
	tell(&newcomer, &key);
	assert_false(opens(&newcomer, sealed(&before, 1)));
	assert_true(opens(&newcomer, sealed(&key, 2)));
}

// The listener gets the announcement of the new key, or has lost it and gets a later STATE.
static void a_replaced_key_expires_and_blocks_no_other(void **state)
{
	const struct sender_key old = renewed((struct sender_key){0}), new = renewed(old);

	(void)state;
	for (unsigned lost = 0; lost < 2; lost++) {
		struct sender_keys keys = {0};
		tell(&keys, &old);
		announce(&keys, lost ? &new : &old, &new, 0);
		sender_keys_expire(&keys, SENDER_GRACE_MS - 1);
		assert_true(opens(&keys, sealed(&old, UINT32_MAX - 1)));
		assert_true(opens(&keys, sealed(&new, 1)));
		assert_true(opens(&keys, sealed(&old, UINT32_MAX - 2)));
		sender_keys_expire(&keys, SENDER_GRACE_MS);
		assert_false(opens(&keys, sealed(&old, UINT32_MAX)));
		assert_null(memmem(&keys, sizeof(keys), old.secret, GROUP_KEY_SIZE));
		sender_keys_expire(&keys, UINT64_MAX);
		assert_true(opens(&keys, sealed(&new, 2)));
		tell(&keys, &new);
		assert_false(opens(&keys, sealed(&new, 2)));
	}
}

// Two members leave at once, and the relay holds the second STATE back.
static void a_delayed_state_revives_no_key(void **state)
{
	const struct sender_key old = renewed((struct sender_key){0}), unused = renewed(old),
				new = renewed(unused);
	struct sender_keys keys = {0};

	(void)state;
	announce(&keys, &old, &unused, 0);
	sender_keys_expire(&keys, SENDER_GRACE_MS);
	announce(&keys, &old, &new, 600000);
	assert_false(opens(&keys, sealed(&old, 1)));
	assert_false(opens(&keys, sealed(&unused, 2)));
	assert_true(opens(&keys, sealed(&new, 3)));
}

static void generations_wrap_around(void **state)
{
	struct sender_keys keys = {0};
	struct sender_key key = {0};

	(void)state;
	sender_key_renew(&key);
	for (uint32_t i = 0; i < 600; i++) {
		const struct sender_key next = renewed(key);
		const uint64_t now = (uint64_t)i * SENDER_GRACE_MS;
		announce(&keys, &key, &next, now);
		assert_true(opens(&keys, sealed(&key, 2 * i + 1)));
		assert_false(i > 0 && opens(&keys, sealed(&key, 2 * i)));
		sender_keys_expire(&keys, now + SENDER_GRACE_MS);
		assert_true(opens(&keys, sealed(&next, 2 * i + 2)));
		key = next;
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_frame_opens_once_also_after_new_keys),
		cmocka_unit_test(an_altered_frame_neither_opens_nor_blocks_the_original),
		cmocka_unit_test(a_frame_does_not_open_under_another_seat),
		cmocka_unit_test(a_stepped_key_opens_no_earlier_frame),
		cmocka_unit_test(a_replaced_key_expires_and_blocks_no_other),
		cmocka_unit_test(a_delayed_state_revives_no_key),
		cmocka_unit_test(generations_wrap_around),
	};

	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
