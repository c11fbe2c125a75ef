// SPDX-License-Identifier: BSD-3-Clause
// What is said of a NAT from one socket's samples, against what the NAT model of the lab is: some
// thousand random ones, with other hosts' flows between ours, requests that overtake each other or
// get lost, and ranges that end in the middle. How often it is wrong is printed, and has bounds.
#include "endpoint/behaviour/behaviour.h"

#include "tests/lab/nat.h"
#include "tests/sim/dice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum {
	PORTS = 17, // of each server address
	ADDRESSES = 2,
	LOCAL = 5000,
	ROUNDS = 3000,
};
#define HOUR_US UINT64_C(3600000000)

static struct net_endpoint v4(uint8_t a, uint8_t b, uint8_t c, uint8_t d, uint64_t port)
{
	return (struct net_endpoint){
		.address = net_address_v4((uint8_t[]){a, b, c, d}), .port = (uint16_t)port};
}

static struct endpoint_transport transport(struct net_endpoint endpoint)
{
	struct endpoint_transport out = {.family = endpoint.address.family, .port = endpoint.port};
	memcpy(out.address, endpoint.address.bytes, sizeof(out.address));
	return out;
}

// What is between us and the servers besides the NAT.
struct weather {
	unsigned strays;  // flows of another host for each of ours, percent
	unsigned lost;    // answers that never come, percent
	unsigned swapped; // requests that are overtaken by the next one, percent
	unsigned addresses;
};

// One request to each port of each server address, through a NAT.
static size_t ask(struct nat *nat, uint64_t now, struct dice *dice, const struct weather *weather,
	struct behaviour_sample *out)
{
	struct behaviour_sample asked[PORTS * ADDRESSES];
	const unsigned count = PORTS * weather->addresses;
	size_t kept = 0;
	for (unsigned i = 0; i < count; i++) {
		unsigned port = i / weather->addresses;
		asked[i] = (struct behaviour_sample){.order = i,
			.server = transport(v4(12, 0, 0, (uint8_t)(1 + i % weather->addresses),
				3478 + port + (port > 0)))};
	}
	for (unsigned i = 0; i + 1 < count; i++)
		if (dice_chance(dice, weather->swapped * 10000)) {
			struct behaviour_sample first = asked[i];
			asked[i] = asked[i + 1];
			asked[i + 1] = first;
		}
	for (unsigned i = 0; i < count; i++) {
		while (dice_chance(dice, weather->strays * 10000 / (100 + weather->strays) * 100)) {
			struct net_endpoint other = v4(192, 168, 1, 3,
						    dice_between(dice, 10000, 65535)),
					    far = v4(13, 0, 0, 1, dice_between(dice, 1, 65535));
			nat_outbound(nat, now, &other, &far);
		}
		struct net_endpoint source = v4(192, 168, 1, 2, LOCAL),
				    to = {.port = asked[i].server.port};
		to.address = net_address_v4(asked[i].server.address);
		if (nat_outbound(nat, now, &source, &to) != NAT_OUTSIDE ||
			dice_chance(dice, weather->lost * 10000))
			continue;
		asked[i].mapped = transport(source);
		out[kept++] = asked[i];
	}
	// Answers come in any order.
	for (size_t i = kept; i > 1; i--) {
		size_t with = dice_below(dice, i);
		struct behaviour_sample one = out[i - 1];
		out[i - 1] = out[with];
		out[with] = one;
	}
	return kept;
}

static struct nat_behaviour dependent(enum nat_allocation allocation, unsigned low, unsigned high)
{
	return (struct nat_behaviour){.translates = true,
		.outside = net_address_v4((uint8_t[]){11, 1, 1, 2}),
		.sessions = 1024,
		.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
		.allocation = allocation,
		.port_low = (uint16_t)low,
		.port_high = (uint16_t)high};
}

// `before`: flows that other hosts had, each over when the next one begins.
static struct behaviour seen_through(const struct nat_behaviour *is, const struct weather *weather,
	unsigned before, uint64_t seed)
{
	struct behaviour_sample samples[PORTS * ADDRESSES];
	struct behaviour out;
	struct dice dice;
	struct nat *nat = nat_create(is, seed);
	assert_non_null(nat);
	dice_seed(&dice, seed, 1);
	uint64_t now = 0;
	for (unsigned i = 0; i < before; i++, now += HOUR_US) {
		struct net_endpoint other = v4(192, 168, 1, 4, 9999), far = v4(13, 0, 0, 1, 9);
		nat_outbound(nat, now, &other, &far);
	}
	size_t count = ask(nat, now, &dice, weather, samples);
	behaviour_classify(samples, count, LOCAL, &out);
	nat_destroy(nat);
	return out;
}

static struct weather any_weather(struct dice *dice)
{
	return (struct weather){.strays = (unsigned)dice_below(dice, 100),
		.lost = (unsigned)dice_below(dice, 15),
		.swapped = (unsigned)dice_below(dice, 15),
		.addresses = (unsigned)dice_between(dice, 1, ADDRESSES)};
}

static void tells_mappings_apart(void **state)
{
	(void)state;
	static const uint8_t expected[] = {
		[NAT_ENDPOINT_INDEPENDENT] = BEHAVIOUR_ENDPOINT_INDEPENDENT,
		[NAT_ADDRESS_DEPENDENT] = BEHAVIOUR_ADDRESS_DEPENDENT,
		[NAT_ADDRESS_AND_PORT_DEPENDENT] = BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT,
	};
	struct dice dice;
	dice_seed(&dice, 1, 0);
	for (unsigned i = 0; i < ROUNDS; i++) {
		struct weather weather = any_weather(&dice);
		struct nat_behaviour is =
			dependent((enum nat_allocation)dice_below(&dice, 4), 20000, 60000);
		is.mapping = (enum nat_dependence)dice_below(&dice, 3);
		// The first mapping alone shows the local port.
		weather.lost = is.allocation == NAT_PRESERVE ? 0 : weather.lost;
		struct behaviour out = seen_through(&is, &weather, 0, i);
		uint8_t right = expected[is.mapping];
		// One address cannot show it.
		if (is.mapping == NAT_ADDRESS_DEPENDENT && weather.addresses == 1)
			right = BEHAVIOUR_ENDPOINT_INDEPENDENT;
		assert_int_equal(out.mapping, right);
		assert_int_equal(out.filtering, BEHAVIOUR_UNKNOWN);
		assert_true((out.allocation == BEHAVIOUR_PRESERVING) ==
			    (is.allocation == NAT_PRESERVE));
	}
}

static void follows_sequences(void **state)
{
	(void)state;
	static const int steps[] = {1, 1, 1, 2, 4, 8, -1, -2};
	struct dice dice;
	unsigned unseen = 0, other_step = 0, began_anew = 0, other_range = 0;
	dice_seed(&dice, 2, 0);
	for (unsigned i = 0; i < ROUNDS; i++) {
		struct weather weather = any_weather(&dice);
		int step = steps[dice_below(&dice, sizeof(steps) / sizeof(steps[0]))];
		unsigned size = (unsigned)dice_between(&dice, 1000, 40000), before = 0;
		unsigned low = (unsigned)dice_between(&dice, 1024, 65535 - size);
		if (i % 2) {
			// Where the range begins anew during ours, or about then.
			size = (unsigned)dice_between(&dice, 500, 1000);
			before = size / (unsigned)abs(step) - (unsigned)dice_below(&dice, 40);
		}
		struct nat_behaviour is = dependent(NAT_SEQUENTIAL, low, low + size - 1);
		is.step = (uint16_t)(step > 0 ? step : (int)size + step);
		struct behaviour out = seen_through(&is, &weather, before, i);
		unseen += out.allocation != BEHAVIOUR_SEQUENTIAL;
		other_step += out.allocation == BEHAVIOUR_SEQUENTIAL && out.step != step;
		began_anew += out.high != 0;
		other_range += out.high != 0 &&
			       (abs((int)low - out.low) > 8 * abs(step) ||
				       abs((int)(low + size) - 1 - out.high) > 8 * abs(step));
	}
	printf("sequences: of %u %u not seen, %u with another step; %u began anew, %u of these in "
	       "another range\n",
		ROUNDS, unseen, other_step, began_anew, other_range);
	assert_true(unseen <= ROUNDS / 1000 && other_step <= ROUNDS / 1000);
	assert_true(began_anew > ROUNDS / 4 && other_range <= ROUNDS / 100);
}

// Blocks that begin at a multiple of their size are found as they are. Others are tried with a
// third more ports, or, where they look like such a block, without a few.
static void estimates_ranges(void **state)
{
	(void)state;
	static const unsigned sizes[] = {256, 512, 1024, 2048, 4096, 64512};
	struct dice dice;
	dice_seed(&dice, 3, 0);
	for (unsigned i = 0; i < 2 * sizeof(sizes) / sizeof(sizes[0]); i++) {
		const unsigned size = sizes[i / 2];
		const bool aligned = i % 2;
		unsigned other = 0, whole = 0;
		double covered = 0, tried = 0;
		for (unsigned round = 0; round < ROUNDS; round++) {
			struct weather weather = any_weather(&dice);
			unsigned low = (unsigned)dice_between(&dice, 1024, 65536 - size);
			if (aligned && size <= 4096)
				low = (low + size - 1) / size * size;
			low = low + size > 65536 ? 65536 - size : low;
			unsigned high = low + size - 1;
			struct nat_behaviour is = dependent(NAT_RANDOM, low, high);
			struct behaviour out = seen_through(&is, &weather, 0, round);
			if (out.allocation != (size > 8192 ? BEHAVIOUR_RANDOM : BEHAVIOUR_BLOCK)) {
				other++;
				continue;
			}
			unsigned from = out.low > low ? out.low : low;
			unsigned to = out.high < high ? out.high : high;
			whole += from == low && to == high;
			covered += (to - from + 1.0) / size / ROUNDS;
			tried += (out.high - out.low + 1.0) / size / ROUNDS;
		}
		printf("%5u ports%s: of %u %u taken for something else, %.1f %% whole; %.1f %% of "
		       "the ports within %.2f times as many\n",
			size, aligned ? " aligned" : "", ROUNDS, other, 100.0 * whole / ROUNDS,
			100 * covered, tried);
		assert_true(other <= ROUNDS / 300 && covered > 0.985);
		assert_true(whole > (size > 8192 ? 0.998 : aligned ? 0.97 : 0.78) * ROUNDS);
		assert_true(tried < (aligned ? 1.05 : 1.5));
	}
}

// Ports as one server address has seen them at its ports 1, 2, 3...; 0: no answer.
static struct behaviour seen_ports(const uint16_t *ports, size_t count)
{
	struct behaviour_sample samples[BEHAVIOUR_SAMPLES_MAX + 10];
	struct behaviour out;
	size_t kept = 0;
	for (size_t i = 0; i < count; i++)
		if (ports[i] != 0)
			samples[kept++] = (struct behaviour_sample){.order = (uint32_t)i,
				.server = transport(v4(12, 0, 0, 1, 1 + (unsigned)i)),
				.mapped = transport(v4(11, 1, 1, 2, ports[i]))};
	behaviour_classify(samples, kept, LOCAL, &out);
	return out;
}
#define SEEN(...) seen_ports((const uint16_t[]){__VA_ARGS__}, sizeof((uint16_t[]){__VA_ARGS__}) / 2)

static void copes_with_what_does_not_fit(void **state)
{
	(void)state;
	struct behaviour out = SEEN(0, 0);
	assert_int_equal(out.mapping, BEHAVIOUR_UNKNOWN);
	assert_int_equal(out.mapped.family, 0);
	out = SEEN(LOCAL);
	assert_int_equal(out.mapping, BEHAVIOUR_UNKNOWN);
	assert_int_equal(out.allocation, BEHAVIOUR_PRESERVING);
	// One port was another socket's towards that server.
	out = SEEN(LOCAL, LOCAL, 1024, LOCAL, LOCAL, 0, LOCAL);
	assert_int_equal(out.mapping, BEHAVIOUR_ENDPOINT_INDEPENDENT);
	assert_int_equal(out.mapped.port, LOCAL);
	// Ports of others in between, and a mapping from long ago at the beginning.
	out = SEEN(41000, 41001, 41003, 41004);
	assert_int_equal(out.allocation, BEHAVIOUR_SEQUENTIAL);
	assert_int_equal(out.step, 1);
	assert_int_equal(out.mapped.port, 41004);
	out = SEEN(60000, 41000, 41002, 0, 41006, 41004, 41008, 41014, 41012);
	assert_int_equal(out.allocation, BEHAVIOUR_SEQUENTIAL);
	assert_int_equal(out.step, 2);
	assert_int_equal(out.mapped.port, 41014);
	assert_int_equal(out.high, 0);
	// The local port is the first one's, what follows has a step.
	out = SEEN(LOCAL, 2000, 1999, 1998, 1997);
	assert_int_equal(out.allocation, BEHAVIOUR_PRESERVING);
	assert_int_equal(out.step, -1);
	assert_int_equal(out.mapped.port, 1997);
	// Too few for a range.
	out = SEEN(41000, 3000, 17000);
	assert_int_equal(out.mapping, BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT);
	assert_int_equal(out.allocation, BEHAVIOUR_NO_PATTERN);
	assert_int_equal(out.high, 0);
	// More than are looked at.
	uint16_t many[BEHAVIOUR_SAMPLES_MAX + 10];
	for (size_t i = 0; i < sizeof(many) / sizeof(many[0]); i++)
		many[i] = (uint16_t)(30000 + i * 7919 % 30000);
	out = seen_ports(many, sizeof(many) / sizeof(many[0]));
	assert_int_equal(out.allocation, BEHAVIOUR_RANDOM);
	assert_in_range(out.low, 29000, 30100);
	assert_in_range(out.high, 59900, 61500);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tells_mappings_apart),
		cmocka_unit_test(follows_sequences),
		cmocka_unit_test(estimates_ranges),
		cmocka_unit_test(copes_with_what_does_not_fit),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
