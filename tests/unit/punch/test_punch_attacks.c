// SPDX-License-Identifier: BSD-3-Clause
// What a peer can do with our search: nothing but have itself probed, and that only where it has
// proven that it receives, and as long as it says that it wants to. The words of one end are
// forged here on their way; the world looks at what the other one sends (punch_world.h).
#include "tests/sim/punch_world.h"

#include "endpoint/punch/private.h"
#include "lib/wire/address_proof.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include <errno.h>

enum { PROFILE_SIZE = 38, ADDRESS_AT = 10, WITNESS_AT = 32 };

#define DEPENDENT                                                                                  \
	.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT, .filtering = NAT_ADDRESS_AND_PORT_DEPENDENT
static const struct nat_behaviour cone = {.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT};
static const struct nat_behaviour sequential = {DEPENDENT, .allocation = NAT_SEQUENTIAL};
static const struct nat_behaviour any = {DEPENDENT, .allocation = NAT_RANDOM};
static const struct nat_behaviour block = {DEPENDENT, .allocation = NAT_BLOCKS, .reuse = true};
static const struct nat_behaviour *const kinds[] = {&cone, &sequential, &any, &block};
enum { KINDS = sizeof(kinds) / sizeof(kinds[0]) };

static const uint8_t victim[4] = {13, 0, 0, 7};

static struct punch_world w;

// how: seed, hear and context.
static void begin(unsigned a, unsigned b, const struct punch_world_setup *how)
{
	struct punch_world_setup setup = *how;
	setup.ends[0] = (struct punch_world_end){.nat = kinds[a], .delay_ms = 25};
	setup.ends[1] = (struct punch_world_end){.nat = kinds[b], .delay_ms = 25};
	punch_world_begin(&w, &setup);
}

static void end(void)
{
	punch_world_end(&w);
	if (w.broken[0] != 0)
		fail_msg("seed %llu: %s", (unsigned long long)w.setup.seed, w.broken);
}

// ---- words that are none ----

static void expect_ignored(
	struct punch *punch, enum punch_word word, const uint8_t *data, size_t size)
{
	struct punch before = *punch;
	if (punch_hear(punch, word, data, size, punch->now) != 0)
		assert_memory_equal(punch, &before, sizeof(before));
}

// Whatever it does between, a malformed word changes nothing.
static void malformed_words(void **state)
{
	static const size_t sizes[] = {PROFILE_SIZE, 16, 4, 1};
	uint8_t data[PUNCH_WORD_MAX];
	(void)state;
	for (unsigned i = 0; i < 40; i++) {
		begin(1, 1 + i % 3, &(struct punch_world_setup){.seed = i});
		punch_world_run(&w, 30 * i);
		struct punch *punch = w.sides[i % 2].punch;
		for (unsigned word = 0; word < PUNCH_WORDS + 2; word++)
			for (size_t size = 0; size <= sizeof(data); size++) {
				dice_fill(&w.sides[0].dice, data, sizeof(data));
				struct punch before = *punch;
				if (word < PUNCH_WORDS && size == sizes[word])
					continue;
				assert_int_equal(
					punch_hear(punch, word, data, size, punch->now), -EBADMSG);
				assert_memory_equal(punch, &before, sizeof(before));
			}
		end();
	}
}

// Each value of each byte of a profile and a round.
static void every_value(void **state)
{
	(void)state;
	begin(1, 3, &(struct punch_world_setup){.seed = 1});
	punch_world_run(&w, 100);
	for (unsigned i = 0; i < PROFILE_SIZE; i++)
		for (unsigned value = 0; value < 256; value++) {
			uint8_t profile[PROFILE_SIZE] = {1, 0, 3, 4, 0, 0, 80, 0, 81, 255, 203, 0,
				113, 1, 80, 1, [WITNESS_AT] = 192, 0, 2, 1, 13, 150};
			profile[i] = (uint8_t)value;
			expect_ignored(w.sides[0].punch, PUNCH_PROFILE, profile, sizeof(profile));
			uint8_t round[4] = {1, PUNCH_BLOCKS, 0, 0};
			round[i % 4] = (uint8_t)value;
			expect_ignored(w.sides[1].punch, PUNCH_ROUND, round, sizeof(round));
		}
	punch_world_run(&w, 20000);
	end();
}

// ---- words that lie ----

static bool scrambles(
	struct punch_world *world, unsigned from, enum punch_word word, uint8_t *data, size_t size)
{
	struct dice *dice = world->setup.context;
	(void)word;
	if (from == 0 || dice_below(dice, 3) != 0)
		return true;
	for (size_t i = 0; i < size; i++)
		if (dice_below(dice, 8) == 0)
			data[i] = (uint8_t)dice_throw(dice);
	return dice_below(dice, 4) != 0;
}

static void scrambled_words(void **state)
{
	struct dice dice;
	(void)state;
	for (unsigned i = 0; i < 200; i++) {
		dice_seed(&dice, i, 99);
		begin(i % KINDS, i / KINDS % KINDS,
			&(struct punch_world_setup){
				.seed = i, .hear = scrambles, .context = &dice});
		punch_world_run(&w, 10000);
		assert_true(w.sides[0].elsewhere + w.sides[1].elsewhere <=
			    AGENT_CHECKS_BURST + 10000 / AGENT_CHECKS_REFILL_MS);
		end();
	}
}

enum { PROOF_OWN, PROOF_OTHER_CHALLENGE, PROOF_RANDOM, PROOF_RIGHT, PROOFS };

struct liar {
	unsigned proof;
	uint8_t challenge[ADDRESS_PROOF_SIZE]; // of end 0
};

// The victim's proof for a challenge: what only the relay can make, and gives to nobody else.
static void prove_victim(const uint8_t *challenge, uint8_t *out)
{
	struct net_address address = net_address_v4(victim);
	uint8_t key[ADDRESS_PROOF_SIZE];
	address_proof_key(punch_relay_secret, challenge, key);
	address_proof_make(key, &address, out);
}

static bool lies(
	struct punch_world *world, unsigned from, enum punch_word word, uint8_t *data, size_t size)
{
	struct liar *liar = world->setup.context;
	uint8_t other[ADDRESS_PROOF_SIZE] = "another one";
	if (from == 0 && word == PUNCH_PROFILE)
		memcpy(liar->challenge, data + 16, sizeof(liar->challenge));
	if (from == 0)
		return true;
	if (word == PUNCH_PROFILE)
		memcpy(data + ADDRESS_AT, victim, sizeof(victim));
	if (word == PUNCH_PROOF && liar->proof == PROOF_RANDOM)
		memset(data, 0x55, size);
	if (word == PUNCH_PROOF && liar->proof == PROOF_OTHER_CHALLENGE)
		prove_victim(other, data);
	if (word == PUNCH_PROOF && liar->proof == PROOF_RIGHT)
		prove_victim(liar->challenge, data);
	return true;
}

// It says that it is where somebody else is, with all the proofs that it can have; and, to see that
// this would show, with the one that it cannot.
static void somebody_else_is_named(void **state)
{
	(void)state;
	for (unsigned i = 0; i < KINDS * KINDS * PROOFS; i++) {
		struct liar liar = {.proof = i % PROOFS};
		begin(i / PROOFS % KINDS, i / PROOFS / KINDS,
			&(struct punch_world_setup){.seed = i, .hear = lies, .context = &liar});
		punch_world_run(&w, 10000);
		if (liar.proof != PROOF_RIGHT) {
			assert_false(w.sides[0].peer_proven);
			assert_true(w.sides[0].elsewhere <= AGENT_CHECKS_PER_HOST + 1);
		} else {
			assert_non_null(strstr(w.broken, "somebody else for proven"));
			w.broken[0] = 0;
		}
		end();
	}
}

// It names relays that are none, again and again: we would ask them for proofs of our address.
static void relays_are_named(void **state)
{
	(void)state;
	for (unsigned many = 0; many < 2; many++) {
		uint8_t profile[PROFILE_SIZE] = {1, 0, 3, 3, 0, 0, 0, 0, 0, 0, 203, 0, 113, 1, 80,
			1, [WITNESS_AT] = 13, 0, 0, 7, 13, 150};
		begin(0, 2, &(struct punch_world_setup){.seed = many});
		for (unsigned i = 0; i < 5000; i++) {
			profile[16] = (uint8_t)i;
			profile[WITNESS_AT + 3] = many ? (uint8_t)i : victim[3];
			punch_hear(w.sides[0].punch, PUNCH_PROFILE, profile, sizeof(profile),
				punch_world_ms(&w));
			punch_world_run(&w, 2);
		}
		printf("%u datagrams to them in 10 s\n", w.sides[0].elsewhere);
		assert_true(w.sides[0].elsewhere <= AGENT_CHECKS_PER_HOST);
		end();
	}
}

// ---- who does not want to ----

static bool says_nothing(
	struct punch_world *world, unsigned from, enum punch_word word, uint8_t *data, size_t size)
{
	(void)world, (void)word, (void)data, (void)size;
	return from == 0;
}

static void silence_is_no_consent(void **state)
{
	(void)state;
	for (unsigned i = 0; i < KINDS * KINDS; i++) {
		begin(i % KINDS, i / KINDS,
			&(struct punch_world_setup){.seed = i, .hear = says_nothing});
		punch_world_run(&w, 10000);
		assert_int_equal(w.sides[0].probes, 0);
		end();
	}
}

static void few_probes_are_wanted(void **state)
{
	(void)state;
	for (unsigned who = 0; who < 2; who++) {
		struct punch_world_setup setup = {.seed = 1,
			.ends = {{.nat = &any, .delay_ms = 25}, {.nat = &cone, .delay_ms = 25}}};
		setup.ends[who].unwanted = true;
		punch_world_begin(&w, &setup);
		assert_false(punch_world_search(&w, 20000));
		for (unsigned i = 0; i < 2; i++) {
			assert_int_equal(w.sides[i].probes, 0);
			assert_int_equal(w.sides[i].why, PUNCH_UNWANTED);
		}
		end();
	}
}

// In the middle of a round it has had enough; later it wants to again.
static void no_more_are_wanted(void **state)
{
	uint8_t profile[PROFILE_SIZE] = {1, 1, 3, 3, 0, 0, 4, 0, 255, 255, 203, 0, 113, 1, 80, 1};
	(void)state;
	begin(0, 2, &(struct punch_world_setup){.seed = 3});
	while (w.sides[0].probes < 20)
		punch_world_run(&w, 1);
	address_proof_challenge(w.sides[1].punch->secret, profile + 16);
	memcpy(profile + WITNESS_AT, (const uint8_t[]){192, 0, 2, 1, 13, 150}, 6);
	punch_hear(w.sides[0].punch, PUNCH_PROFILE, profile, sizeof(profile), punch_world_ms(&w));
	unsigned before = w.sides[0].probes;
	punch_world_run(&w, 20000);
	assert_int_equal(w.sides[0].probes, before);
	assert_false(w.sides[0].found);
	profile[1] = 0;
	punch_hear(w.sides[0].punch, PUNCH_PROFILE, profile, sizeof(profile), punch_world_ms(&w));
	assert_true(punch_world_search(&w, 60000));
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(malformed_words),
		cmocka_unit_test(every_value),
		cmocka_unit_test(scrambled_words),
		cmocka_unit_test(somebody_else_is_named),
		cmocka_unit_test(relays_are_named),
		cmocka_unit_test(silence_is_no_consent),
		cmocka_unit_test(few_probes_are_wanted),
		cmocka_unit_test(no_more_are_wanted),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
