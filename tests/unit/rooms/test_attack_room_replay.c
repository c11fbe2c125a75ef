// SPDX-License-Identifier: BSD-3-Clause
// A relay or a member repeats, alters and misattributes sealed frames. Only the original opens.
#include "endpoint/group/sender_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sodium.h>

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

static void tell(struct sender_keys *keys, const struct sender_key *key)
{
	sender_keys_learn(
		keys, &(struct group_word){.generation = {key->generation, key->generation},
			      .key = {key->secret, key->secret}});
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_frame_opens_once_also_after_new_keys),
		cmocka_unit_test(an_altered_frame_neither_opens_nor_blocks_the_original),
		cmocka_unit_test(a_frame_does_not_open_under_another_seat),
		cmocka_unit_test(a_stepped_key_opens_no_earlier_frame),
	};

	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
