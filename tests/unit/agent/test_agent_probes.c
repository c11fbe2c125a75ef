// SPDX-License-Identifier: BSD-3-Clause
// Probes are no weapon: whatever the owner of an agent asks for, pace, budget and what an address
// gets without a proof hold; and a probe that arrives counts once, from where it was sent.
#include "endpoint/core/transport.h"
#include "tests/unit/fixtures/agent_forge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { BURST = 64, FIRST_MS = 1000, STRANGERS = 12 };

// Any time may pass, mostly none.
static void some_time(struct forge *f)
{
	if (dice_below(&f->dice, 8) == 0)
		f->now += dice_below(&f->dice, 60);
}

static void pace_and_budget(void **state)
{
	static const uint16_t rates[] = {1, 7, 300, 500, 1000};
	(void)state;
	for (unsigned i = 0; i < sizeof(rates) / sizeof(rates[0]); i++) {
		struct forge f;
		struct agent_config config = {.probe_rate = rates[i], .probe_budget = 700};
		struct endpoint_transport there = forge_v4(203, 0, 113, 1, 0);
		double burst = 0;
		uint64_t at = FIRST_MS;
		int result = 0;
		forge_begin(&f, i, &config);
		forge_base(&f, 0);
		agent_proven(f.agent, &there);
		while (result != -EDQUOT) {
			some_time(&f);
			there.port = (uint16_t)dice_between(&f.dice, 1, 65535);
			result = agent_probe(f.agent, 0, &there, f.now);
			if (result != 0)
				continue;
			burst -= (double)(f.now - at) * rates[i] / 1000;
			burst = (burst < 0 ? 0 : burst) + 1;
			at = f.now;
			assert_true(burst <= BURST + 1);
		}
		assert_int_equal(f.sent_count, 700);
		f.now += 3600 * 1000;
		assert_int_equal(agent_probe(f.agent, 0, &there, f.now), -EDQUOT);
		assert_int_equal(f.sent_count, 700);
		forge_end(&f);
	}
}

static void signal_strangers(struct forge *f, uint32_t generation)
{
	struct agent_candidate list[AGENT_REMOTE_MAX];
	for (unsigned i = 0; i < AGENT_REMOTE_MAX; i++)
		list[i] = (struct agent_candidate){
			.type = AGENT_HOST,
			.transport = forge_v4(203, 0, 113,
				(uint8_t)(1 + dice_below(&f->dice, STRANGERS)),
				(uint16_t)dice_between(&f->dice, 1, 65535)),
			.priority = 1 + i,
		};
	agent_remote_set(f->agent, generation, list, AGENT_REMOTE_MAX, f->now);
}

static void expect_usual_checks(const struct forge *f)
{
	unsigned counts[STRANGERS + 1] = {0};
	uint64_t ms = f->now - FIRST_MS;
	for (unsigned i = 0; i < f->sent_count; i++)
		counts[f->sent[i].to.address[3]]++;
	for (unsigned i = 1; i <= STRANGERS; i++)
		assert_true(
			counts[i] <= AGENT_CHECKS_PER_HOST + ms / AGENT_CHECKS_HOST_REFILL_MS + 1);
	assert_true(f->sent_count <= AGENT_CHECKS_BURST + ms / AGENT_CHECKS_REFILL_MS + 1);
}

// Checks and probes share what an address gets that nobody has proven.
static void strangers_get_what_checks_get(void **state)
{
	(void)state;
	for (unsigned seed = 0; seed < 20; seed++) {
		struct forge f;
		unsigned refused = 0;
		forge_begin(&f, seed, NULL);
		forge_base(&f, 0);
		for (uint32_t i = 1; i < 3000; i++) {
			struct endpoint_transport there = forge_v4(203, 0, 113,
				(uint8_t)(1 + dice_below(&f.dice, STRANGERS)), (uint16_t)i);
			refused += agent_probe(f.agent, 0, &there, f.now) == -EACCES;
			some_time(&f);
			if (i % 200 == 0)
				signal_strangers(&f, i);
			agent_tick(f.agent, f.now);
		}
		assert_true(refused > 0);
		expect_usual_checks(&f);
		forge_end(&f);
	}
}

// As many as are sent at once to that address.
static unsigned burst_to(struct forge *f, uint8_t last_byte)
{
	unsigned before = f->sent_count;
	struct endpoint_transport there = forge_v4(203, 0, 113, last_byte, 1);
	f->now += 1000;
	while (agent_probe(f->agent, 0, &there, f->now) == 0)
		there.port++;
	return f->sent_count - before;
}

static void a_proof_is_for_one_address(void **state)
{
	(void)state;
	struct forge f;
	forge_begin(&f, 1, NULL);
	forge_base(&f, 0);
	struct endpoint_transport proven = forge_v4(203, 0, 113, 1, 4711);
	agent_proven(f.agent, &proven);
	assert_int_equal(burst_to(&f, 1), BURST);
	assert_int_equal(burst_to(&f, 1), BURST);
	assert_int_equal(burst_to(&f, 2), AGENT_CHECKS_PER_HOST - AGENT_CHECKS_PER_PAIR);
	assert_int_equal(burst_to(&f, 2), 0);
	// Of a peer that names ever more addresses, the last few count.
	for (uint8_t i = 10; i < 14; i++) {
		proven.address[3] = i;
		agent_proven(f.agent, &proven);
	}
	assert_int_equal(burst_to(&f, 13), BURST);
	assert_true(burst_to(&f, 1) < BURST);
	assert_int_equal(burst_to(&f, 1), 0);
	forge_end(&f);
}

// The checks to it may have what its probes have left, and no more.
static void who_has_proven_gets_more_checks(void **state)
{
	enum { BUDGET = 100, BASES = 3, MS = 60000 };
	(void)state;
	for (unsigned proven = 0; proven < 2; proven++) {
		struct forge f;
		const struct agent_config config = {.probe_budget = BUDGET};
		struct agent_candidate list[AGENT_REMOTE_MAX];
		unsigned most = AGENT_CHECKS_PER_HOST + MS / AGENT_CHECKS_HOST_REFILL_MS;
		forge_begin(&f, 1, &config);
		for (unsigned i = 0; i < BASES; i++)
			forge_base(&f, i);
		for (unsigned i = 0; i < AGENT_REMOTE_MAX; i++)
			list[i] = (struct agent_candidate){.type = AGENT_HOST,
				.transport = forge_v4(203, 0, 113, 1, (uint16_t)(1 + i)),
				.priority = 1 + i};
		if (proven)
			agent_proven(f.agent, &list[0].transport);
		agent_remote_set(f.agent, 1, list, AGENT_REMOTE_MAX, f.now);
		forge_run(&f, MS);
		assert_in_range(f.sent_count, most + proven * BUDGET - 6, most + proven * BUDGET);
		forge_end(&f);
	}
}

static size_t make_probe(struct forge *f, uint64_t sequence, uint8_t *out, size_t size)
{
	const uint8_t id[STUN_TRANSACTION_LENGTH] = {(uint8_t)sequence};
	struct stun_key key;
	struct stun_builder b = stun_begin(out, size, STUN_BINDING, STUN_INDICATION, id);
	forge_put_u64(&b, FORGE_SEQUENCE, sequence);
	stun_key_short_term(f->config.local.password, strlen(f->config.local.password), &key);
	stun_add_integrity(&b, &key);
	return stun_finish(&b);
}

// The checks that follow a probe are what finds the peer: probes leave them their share.
static void a_probe_is_followed_by_a_check(void **state)
{
	(void)state;
	struct forge f;
	uint8_t probe[128];
	struct endpoint_transport peer = forge_v4(203, 0, 113, 1, 4711);
	forge_begin(&f, 1, NULL);
	forge_base(&f, 0);
	burst_to(&f, 1);
	size_t size = make_probe(&f, 1, probe, sizeof(probe));
	assert_true(forge_deliver(&f, 0, &peer, probe, size));
	assert_int_equal(forge_count(&f, STUN_REQUEST), 1);
	assert_true(transport_same(&f.sent[f.sent_count - 1].to, &peer));
	forge_end(&f);
}

// A NAT that lets strangers in shows hundreds of places from which nothing comes back, and one from
// which something does: each gets its check, none takes a place.
static void one_of_many_places_answers(void **state)
{
	enum { MANY = 250, RIGHT = 17 };
	const struct net_endpoint mapped = {
		.address = {.bytes = {198, 51, 100, 9}, .family = 4}, .port = 777};
	uint8_t message[128];
	(void)state;
	struct forge f;
	forge_begin(&f, 1, NULL);
	forge_base(&f, 0);
	struct endpoint_transport peer = forge_v4(203, 0, 113, 1, 0);
	agent_proven(f.agent, &peer);
	for (uint16_t i = 1; i <= MANY; i++) {
		peer.port = i;
		size_t size = make_probe(&f, i, message, sizeof(message));
		forge_deliver(&f, 0, &peer, message, size);
		forge_run(&f, i % 2);
		assert_int_equal(agent_pair_of(f.agent, 0, &peer), 0);
	}
	unsigned right = 0;
	while (f.sent[right].to.port != RIGHT)
		right++;
	peer.port = RIGHT;
	size_t size = forge_answer(&f, &f.sent[right], 0, &mapped, message, sizeof(message));
	// From elsewhere it is no answer.
	struct endpoint_transport elsewhere = forge_v4(203, 0, 113, 1, RIGHT + 1);
	forge_deliver(&f, 0, &elsewhere, message, size);
	struct agent_usage usage;
	agent_usage(f.agent, &usage);
	assert_int_equal(usage.pairs, 0);
	forge_deliver(&f, 0, &peer, message, size);
	agent_usage(f.agent, &usage);
	assert_int_equal(usage.pairs, 1);
	assert_int_equal(usage.confirmed, 1);
	assert_int_not_equal(agent_pair_of(f.agent, 0, &peer), 0);
	forge_end(&f);
}

static void copies_and_forgeries_count_nothing(void **state)
{
	(void)state;
	struct forge f;
	uint8_t probe[128];
	struct endpoint_transport peer = forge_v4(203, 0, 113, 1, 4711);
	struct endpoint_transport thief = forge_v4(203, 0, 113, 2, 4711);
	forge_begin(&f, 1, NULL);
	forge_base(&f, 0);
	size_t size = make_probe(&f, 1, probe, sizeof(probe));
	for (size_t bit = 0; bit < 8 * size; bit++) {
		probe[bit / 8] ^= (uint8_t)(1 << bit % 8);
		forge_deliver(&f, 0, &thief, probe, size);
		probe[bit / 8] ^= (uint8_t)(1 << bit % 8);
	}
	for (size_t cut = 0; cut < size; cut++)
		forge_deliver(&f, 0, &thief, probe, cut);
	assert_int_equal(f.sent_count, 0);
	forge_deliver(&f, 0, &peer, probe, size);
	assert_int_equal(f.sent_count, 1);
	forge_deliver(&f, 0, &thief, probe, size);
	assert_int_equal(f.sent_count, 1);
	assert_int_equal(agent_counter(f.agent, AGENT_COUNTER_ignored_replay), 1);
	forge_end(&f);
}

static int probe_with(const struct agent_config *config, struct endpoint_transport there)
{
	struct forge f;
	forge_begin(&f, 1, config);
	forge_base(&f, 0);
	agent_proven(f.agent, &there);
	int result = agent_probe(f.agent, 0, &there, f.now);
	assert_int_equal(f.sent_count, result == 0);
	forge_end(&f);
	return result;
}

static void refusals(void **state)
{
	const struct agent_config standard = {.selection = AGENT_STANDARD};
	const struct agent_config relayed = {.relay_only = true};
	struct endpoint_transport there = forge_v4(203, 0, 113, 1, 4711);
	struct endpoint_transport ipv6 = {
		.family = 6, .address = {0x20, 1, 0xd, 0xb8, [15] = 1}, .port = 4711};
	(void)state;
	assert_int_equal(probe_with(NULL, there), 0);
	assert_int_equal(probe_with(&standard, there), -EINVAL);
	assert_int_equal(probe_with(&relayed, there), -EPERM);
	assert_int_equal(probe_with(NULL, ipv6), -EINVAL);
	assert_int_equal(probe_with(NULL, forge_v4(203, 0, 113, 1, 0)), -EINVAL);
	assert_int_equal(probe_with(NULL, forge_v4(127, 0, 0, 1, 4711)), -EINVAL);
	assert_int_equal(probe_with(NULL, forge_v4(224, 0, 0, 1, 4711)), -EINVAL);
	assert_int_equal(probe_with(NULL, forge_v4(255, 255, 255, 255, 4711)), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pace_and_budget),
		cmocka_unit_test(strangers_get_what_checks_get),
		cmocka_unit_test(a_proof_is_for_one_address),
		cmocka_unit_test(who_has_proven_gets_more_checks),
		cmocka_unit_test(a_probe_is_followed_by_a_check),
		cmocka_unit_test(one_of_many_places_answers),
		cmocka_unit_test(copies_and_forgeries_count_nothing),
		cmocka_unit_test(refusals),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
