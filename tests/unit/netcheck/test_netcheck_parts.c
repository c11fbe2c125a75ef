// SPDX-License-Identifier: BSD-3-Clause
// What a network means for calls, in a sentence; IPv4 addresses within IPv6 ones; and how long
// mappings live, on a virtual clock.
#include "endpoint/io/nat64.h"
#include "endpoint/netcheck/lifetime.h"
#include "endpoint/netcheck/outlook.h"

#include "lib/net/address_text.h"
#include "tests/lab/nat.h"
#include "tests/sim/dice.h"
#include "tests/unit/fixtures/binding_relay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

static const struct netcheck_result open_cone = {
	.families = {{.relay = NETCHECK_OPEN,
		.nat = NETCHECK_YES,
		.behaviour = {.mapping = BEHAVIOUR_ENDPOINT_INDEPENDENT}}},
};

static void expect(const struct netcheck_result *result, bool mapped, enum netcheck_calls calls,
	const char *word, const char *words)
{
	struct netcheck_outlook outlook = netcheck_outlook(result, mapped);
	assert_int_equal(outlook.calls, calls);
	assert_string_equal(netcheck_calls_name(outlook.calls), word);
	if (strstr(netcheck_sentence(&outlook), words) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", netcheck_sentence(&outlook), words);
}

static void says_what_calls_will_do(void **state)
{
	(void)state;
	struct netcheck_result result = open_cone;
	struct behaviour *behaviour = &result.families[0].behaviour;
	expect(&result, false, NETCHECK_CALLS_DIRECT, "direct", "directly to almost everybody");
	behaviour->mapping = BEHAVIOUR_ADDRESS_AND_PORT_DEPENDENT;
	behaviour->allocation = BEHAVIOUR_RANDOM;
	expect(&result, false, NETCHECK_CALLS_SOME, "to some", "simpler than this one");
	expect(&result, true, NETCHECK_CALLS_DIRECT, "direct", "directly to almost everybody");
	behaviour->allocation = BEHAVIOUR_SEQUENTIAL;
	expect(&result, false, NETCHECK_CALLS_MOST, "after a search", "within seconds");
	result.families[1].relay = NETCHECK_OPEN;
	expect(&result, false, NETCHECK_CALLS_MOST, "after a search", "has IPv6");
	result.families[1].relay = NETCHECK_UNSEEN;
	behaviour->mapping = BEHAVIOUR_UNKNOWN;
	expect(&result, false, NETCHECK_CALLS_PERHAPS, "perhaps direct", "cannot tell");
	result.elsewhere = NETCHECK_REFUSED;
	expect(&result, true, NETCHECK_CALLS_RELAYED, "by the relay", "to nobody else");
	result.families[0].relay = NETCHECK_DROPPED;
	expect(&result, false, NETCHECK_CALLS_NONE, "none", "lets no UDP out");
	result.tls.reached = NETCHECK_YES;
	expect(&result, false, NETCHECK_CALLS_RELAYED, "by the relay", "by TLS");
	result.tls.reached = NETCHECK_UNKNOWN;
	result.families[0].relay = NETCHECK_ABSENT;
	expect(&result, false, NETCHECK_CALLS_UNKNOWN, "unknown", "does not answer");
	result.families[0].relay = NETCHECK_UNSEEN;
	expect(&result, false, NETCHECK_CALLS_UNKNOWN, "unknown", "does not answer");
	result.nat64_length = 96;
	expect(&result, false, NETCHECK_CALLS_RELAYED, "by the relay", "everybody who has IPv6");
	// No kind is without a sentence, with IPv6 or without.
	for (unsigned i = 0; i < 2 * NETCHECK_CALLS_KINDS; i++) {
		struct netcheck_outlook any = {.calls = (enum netcheck_calls)(i / 2), .v6 = i % 2};
		assert_non_null(netcheck_sentence(&any));
		assert_non_null(netcheck_calls_name(any.calls));
	}
}

static struct endpoint_transport v6(const char *text)
{
	struct net_endpoint out = {0};
	assert_int_equal(net_address_parse(text, &out.address), 0);
	return transport(out);
}

// The examples of RFC 6052 2.4.
static void finds_addresses_behind_prefixes(void **state)
{
	(void)state;
	static const struct {
		const char *prefix;
		uint8_t length;
		const char *address;
	} rows[] = {
		{"2001:db8::", 32, "2001:db8:c000:221::"},
		{"2001:db8:100::", 40, "2001:db8:1c0:2:21::"},
		{"2001:db8:122::", 48, "2001:db8:122:c000:2:2100::"},
		{"2001:db8:122:300::", 56, "2001:db8:122:3c0:0:221::"},
		{"2001:db8:122:344::", 64, "2001:db8:122:344:c0:2:2100::"},
		{"2001:db8:122:344::", 96, "2001:db8:122:344::192.0.2.33"},
	};
	const struct endpoint_transport host = {4, {192, 0, 2, 33}, 3478};
	const struct endpoint_transport known = {4, {192, 0, 0, 171}, 0};
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct endpoint_transport prefix = v6(rows[i].prefix), right = v6(rows[i].address);
		struct endpoint_transport made = nat64_address(&prefix, rows[i].length, &host);
		assert_memory_equal(made.address, right.address, 16);
		assert_int_equal(made.port, 3478);
		made = nat64_address(&prefix, rows[i].length, &known);
		assert_int_equal(nat64_find(&made), rows[i].length);
	}
	struct endpoint_transport other = v6("2001:db8::c000:221");
	assert_int_equal(nat64_find(&other), 0);
	assert_int_equal(nat64_find(&known), 0);
}

// ---- how long mappings live ----

struct world {
	struct nat *nat;
	struct binding_relay relay;
	struct lifetime *lifetime;
	uint64_t now;
	size_t count;
	struct {
		unsigned socket;
		size_t size;
		uint8_t data[128];
	} answers[LIFETIME_SOCKETS]; // that have come
};

static int send_packet(void *context, const struct netcheck_packet *packet)
{
	struct world *world = context;
	struct net_endpoint source = v4(192, 168, 1, 2, 5000 + packet->socket), from, to;
	struct net_endpoint server = endpoint_of(&packet->destination);
	uint8_t answer[128];
	if (nat_outbound(world->nat, world->now * 1000, &source, &server) != NAT_OUTSIDE)
		return 0;
	size_t size = binding_relay_answer(
		&world->relay, source, server, packet->data, packet->size, &from, &to, answer);
	if (size > 0 && nat_inbound(world->nat, world->now * 1000, &from, &to) == NAT_INSIDE) {
		assert_true(world->count < LIFETIME_SOCKETS);
		world->answers[world->count].socket = to.port - 5000u;
		world->answers[world->count].size = size;
		memcpy(world->answers[world->count++].data, answer, size);
	}
	return 0;
}

static struct lifetime_result measure(unsigned addresses, unsigned ports, uint32_t timeout_ms,
	enum nat_dependence mapping, uint64_t *took)
{
	struct world world = {.relay = {addresses, ports}};
	const struct nat_behaviour is = {.translates = true,
		.outside = v4(11, 1, 1, 2, 0).address,
		.mapping = mapping,
		.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
		.timeout_ms = timeout_ms};
	const struct endpoint_transport relay = {4, {12, 0, 0, 1}, BINDING_LISTEN};
	const struct netcheck_output output = {&world, send_packet};
	struct lifetime_result result;
	world.nat = nat_create(&is, 1);
	assert_int_equal(lifetime_create(&world.lifetime, &relay, &output), 0);
	while (!lifetime_done(world.lifetime)) {
		uint64_t next = lifetime_tick(world.lifetime, world.now);
		*took = world.now++;
		for (; world.count > 0; world.count--)
			lifetime_receive(world.lifetime, world.answers[world.count - 1].socket,
				world.answers[world.count - 1].data,
				world.answers[world.count - 1].size, world.now);
		// What has come may have made something due before that.
		world.now = next < world.now + 100 ? world.now : next - 100;
	}
	lifetime_result(world.lifetime, &result);
	lifetime_free(world.lifetime);
	nat_destroy(world.nat);
	return result;
}

static void brackets_the_life_of_a_mapping(void **state)
{
	(void)state;
	static const uint16_t usual[] = {5, 10, 20, 30, 60, 120, 180, 240};
	uint64_t took;
	for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++) {
		struct lifetime_result result = measure(1 + (unsigned)i / 4, 16, usual[i] * 1000u,
			i % 2 ? NAT_ENDPOINT_INDEPENDENT : NAT_ADDRESS_AND_PORT_DEPENDENT, &took);
		assert_true(result.known);
		assert_true(result.at_least_s < usual[i] && usual[i] < result.less_than_s);
		assert_true(took <= (result.less_than_s + 2u) * 1000u);
	}
	struct lifetime_result lasting = measure(2, 0, 3600000, NAT_ENDPOINT_INDEPENDENT, &took);
	assert_true(lasting.known && lasting.less_than_s == 0);
	assert_in_range(lasting.at_least_s, 290, LIFETIME_LIMIT_S);
	assert_true(took <= LIFETIME_LIMIT_S * 1000);
	// A relay that does not send to other ports, and none.
	assert_false(measure(1, 0, 30000, NAT_ENDPOINT_INDEPENDENT, &took).known);
	assert_true(took <= 2000);
	assert_false(measure(0, 0, 30000, NAT_ENDPOINT_INDEPENDENT, &took).known);
	assert_true(took <= 2000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(says_what_calls_will_do),
		cmocka_unit_test(finds_addresses_behind_prefixes),
		cmocka_unit_test(brackets_the_life_of_a_mapping),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
