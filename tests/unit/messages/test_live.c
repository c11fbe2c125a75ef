// SPDX-License-Identifier: BSD-3-Clause
// A message in the hybrid session, seen by an observer who has broken the call's own encryption.
#include "tests/unit/fixtures/live_pair.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static struct {
	unsigned seed, loss; // percent
	size_t longest;      // longer frames vanish
	bool saw_content, saw_name;
} wire;

static unsigned copies(struct pair_frame *frame)
{
	const unsigned draw = (unsigned)rand_r(&wire.seed) % 100;

	if (pair.offer.size >= 16 && memmem(frame->data, frame->size, pair.content, 16) != NULL)
		wire.saw_content = true;
	if (memmem(frame->data, frame->size, "diagnosis", 9) != NULL)
		wire.saw_name = true;
	return draw < wire.loss || frame->size > wire.longest ? 0 : draw < 2 * wire.loss ? 2 : 1;
}

static void begin(size_t size)
{
	pair_begin(size);
	memset(&wire, 0, sizeof(wire));
	wire.longest = ENDPOINT_DATA_MAX;
}

// Returns the round trips until the sender is done, 3,000 at most.
static unsigned run(void)
{
	unsigned count = 0;

	for (; count < 3000 && live_tick(pair.sender.live, pair.now) != ENDPOINT_NEVER; count++)
		pair_round_trip(copies);
	return count;
}

static void assert_arrived(void)
{
	assert_int_equal(live_status(pair.sender.live).transfer.state, ENDPOINT_TRANSFER_DONE);
	assert_int_equal(pair.written, pair.offer.size);
	assert_int_equal(pair.offers, 1);
	assert_int_equal(pair.kept, 1);
	assert_string_equal(live_status(pair.receiver.live).offer->name, pair.offer.name);
}

static void arrives_sealed_over_any_path(void **state)
{
	static const size_t sizes[] = {0, 16, 974, 975, 1000, 1164, 1165, 1190, PAIR_CONTENT};
	static const size_t paths[] = {ENDPOINT_DATA_MAX, 1005, 576 - 48 - 32};

	(void)state;
	for (unsigned seed = 0; seed < 9 * 3 * 4; seed++) {
		begin(sizes[seed % 9]);
		wire.seed = seed;
		wire.longest = paths[seed / 9 % 3];
		wire.loss = seed < 9 * 3 * 2 ? 0 : 15;
		pair.sender.config.narrow = wire.longest == 1005;
		pair.sender.config.hybrid_only = seed % 2 == 1;
		pair_open(true);
		run();
		assert_arrived();
		assert_false(wire.saw_content || wire.saw_name);
		assert_int_equal(
			memmem(pair.invitation, pair.invitation_size, "diagnosis", 9) == NULL,
			pair.sender.config.hybrid_only);
		assert_memory_equal(live_status(pair.receiver.live).identity_key,
			pair.sender.identity.public_key, ENDPOINT_KEY_SIZE);
	}
}

static void costs_a_text_one_round_trip(void **state)
{
	unsigned trips[2];

	(void)state;
	for (unsigned hybrid = 0; hybrid < 2; hybrid++) {
		begin(100);
		pair.offer.kind = ENDPOINT_OFFER_TEXT;
		pair.sender.config.hybrid_only = hybrid;
		pair_open(hybrid);
		trips[hybrid] = run();
		assert_int_equal(pair.kept, 1);
		assert_int_equal(wire.saw_content, !hybrid);
		assert_int_equal(live_status(pair.sender.live).identity_key != NULL, hybrid);
		assert_int_equal(live_status(pair.receiver.live).identity_key != NULL, hybrid);
	}
	assert_int_equal(trips[1], trips[0] + 1);
}

// Plays another receiver, and a third party that passes the handshake on from its own delivery key.
static void binds_identities_to_delivery_keys(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		begin(100);
		if (i == 0)
			handshake_identity_make(
				&pair.receiver.identity, (uint8_t[HANDSHAKE_SEED_SIZE]){7});
		pair.sender.config.receiver.delivery_key[1] = i == 1;
		pair.receiver.config.sender.delivery_key[1] = i == 2;
		pair_open(true);
		run();
		assert_int_equal(live_status(pair.sender.live).state, LIVE_WRONG_IDENTITY);
		assert_int_equal(pair.offers, 0);
		assert_false(wire.saw_content);
	}
}

static void refuses_a_downgrade(void **state)
{
	(void)state;
	begin(100);
	pair.sender.config.hybrid_only = true;
	pair_open(false);
	assert_int_equal(run(), 0);
	assert_int_equal(live_status(pair.sender.live).state, LIVE_NOT_HYBRID);
	assert_int_equal(pair.sender.count, 0);
}

static void takes_no_plain_frame_after_a_replayed_handshake(void **state)
{
	static const uint8_t plain[] = {1, 0, 0, 0, 0, 'x'};

	(void)state;
	begin(1);
	pair_open(true);
	pair_round_trip(copies);
	live_data(pair.receiver.live, plain, sizeof(plain), pair.now);
	assert_null(live_status(pair.receiver.live).identity_key);
	assert_int_equal(pair.offers, 0);
}

static void waits_for_a_person_and_repeats_the_answer(void **state)
{
	(void)state;
	for (unsigned yes = 0; yes < 2; yes++) {
		begin(100);
		pair.sender.config.hybrid_only = pair.hesitates = true;
		pair_open(true);
		assert_int_equal(run(), 3000);
		if (yes)
			live_take(pair.receiver.live, ENDPOINT_TRANSFER_RUNNING);
		else
			live_decline(pair.receiver.live);
		pair.receiver.count = 0; // the answer is lost
		run();
		assert_int_equal(
			live_status(pair.sender.live).state, yes ? LIVE_TRANSFER : LIVE_DECLINED);
		assert_int_equal(pair.kept, yes);
	}
}

static void gives_up_a_silent_handshake(void **state)
{
	(void)state;
	begin(100);
	wire.loss = 100;
	pair_open(true);
	assert_int_equal(run(), 600);
	assert_int_equal(live_status(pair.sender.live).state, LIVE_SILENT);
}

static void carries_the_id_and_agrees_on_a_thread(void **state)
{
	uint8_t keys[2][2][THREADS_KEY_SIZE];

	(void)state;
	for (unsigned kept = 0; kept < 2; kept++) {
		begin(100);
		memset(pair.sender.config.id, 'i', MESSAGE_ID_SIZE);
		pair_open(true);
		run();
		if (kept)
			live_confirm_thread(pair.receiver.live);
		pair_round_trip(copies);
		assert_memory_equal(
			live_status(pair.receiver.live).id, pair.sender.config.id, MESSAGE_ID_SIZE);
		assert_int_equal(live_status(pair.sender.live).thread_kept, kept);
		live_thread_key(pair.sender.live, keys[kept][0]);
		live_thread_key(pair.receiver.live, keys[kept][1]);
		assert_memory_equal(keys[kept][0], keys[kept][1], THREADS_KEY_SIZE);
	}
	assert_memory_not_equal(keys[0][0], keys[1][0], THREADS_KEY_SIZE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(arrives_sealed_over_any_path),
		cmocka_unit_test(costs_a_text_one_round_trip),
		cmocka_unit_test(binds_identities_to_delivery_keys),
		cmocka_unit_test(refuses_a_downgrade),
		cmocka_unit_test(takes_no_plain_frame_after_a_replayed_handshake),
		cmocka_unit_test(waits_for_a_person_and_repeats_the_answer),
		cmocka_unit_test(gives_up_a_silent_handshake),
		cmocka_unit_test(carries_the_id_and_agrees_on_a_thread),
	};
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	pair_free();
	return failed;
}
