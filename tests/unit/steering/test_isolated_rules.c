// SPDX-License-Identifier: BSD-3-Clause
// Which frames the rules of an isolated port take, and to which queue, on the model of a ConnectX.
// wrap: rte_flow_create
// wrap: rte_flow_destroy
#include "dataplane/steering/isolated_rules.h"
#include "dataplane/steering/port_rules.h"
#include "dataplane/steering/rss_plan.h"
#include "dataplane/table/own_addresses.h"
#include "tests/nic/nic.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { WORKERS = 11, STUN_PORTS = 16 };

static struct nic nic;
static unsigned created, destroyed;
static struct node_addresses addresses;
static struct relay_ports *relay_ports;
static struct steering_homes homes;
static struct isolated_rules set = {.macs = {{2, 0, 0, 0, 0, 1}}, .mac_count = 1};

#pragma GCC diagnostic ignored "-Wunused-parameter"
#define MOCK(type, name, ...)                                                                      \
	type __wrap_##name(__VA_ARGS__);                                                           \
	type __wrap_##name(__VA_ARGS__)

MOCK(struct rte_flow *, rte_flow_create, uint16_t id, const struct rte_flow_attr *attributes,
	const struct rte_flow_item *pattern, const struct rte_flow_action *actions,
	struct rte_flow_error *error)
{
	created++;
	return nic_rss_rule_create(&nic, pattern, actions);
}

MOCK(int, rte_flow_destroy, uint16_t id, struct rte_flow *flow, struct rte_flow_error *error)
{
	destroyed++;
	nic_rule_destroy(flow);
	return 0;
}

// Worker w serves the queue WORKERS - 1 - w.
static void update(struct relay_range now, struct relay_range earlier)
{
	uint16_t queues[WORKERS];
	for (unsigned w = 0; w < WORKERS; w++)
		queues[w] = (uint16_t)(WORKERS - 1 - w);
	created = destroyed = 0;
	relay_ports_set(relay_ports, &now, &earlier);
	isolated_rules_update(&set, &(struct isolated_wish){.queues = WORKERS,
					    .addresses = &addresses,
					    .relay_ports = relay_ports,
					    .homes = {&homes, &homes},
					    .queue_of_worker = queues});
}

// Returns the queue of a datagram from a random source, or -1. Odd ports come with a VLAN tag.
static int queue_of(const struct net_address *to, unsigned port)
{
	const bool ipv6 = to->family == NET_IPV6;
	const size_t size = ipv6 ? 16 : 4;
	uint8_t frame[80] = {2, 0, 0, 0, 0, 1, [12] = 0x81, [15] = 100};
	uint8_t *ip = frame + (port % 2 ? 18 : 14), *source = ip + (ipv6 ? 8 : 12);
	uint8_t *udp = source + 2 * size;
	memcpy(ip - 2, ipv6 ? "\x86\xDD\x60" : "\x08\x00\x45", 3);
	ip[ipv6 ? 6 : 9] = IPPROTO_UDP;
	for (uint8_t *byte = source; byte < udp + 2; byte++)
		*byte = (uint8_t)random();
	memcpy(source + size, to->bytes, size);
	udp[2] = (uint8_t)(port >> 8);
	udp[3] = (uint8_t)port;
	return nic_rss_rule_queue(&nic, frame, sizeof(frame));
}

static void assert_each_port(struct relay_range now, struct relay_range earlier)
{
	update(now, earlier);
	assert_string_equal(set.refusal, "");
	for (unsigned port = 0; port <= UINT16_MAX; port++) {
		const int queue =
			queue_of(&addresses.listen[random() % addresses.listen_count], port);
		const bool relayed = (port >= now.first && port <= now.last) ||
				     (port >= earlier.first && port <= earlier.last);
		assert_int_equal(queue >= 0, relayed || (port >= 3478 && port < 3480 + STUN_PORTS));
		if (relayed && homes.worker[port / 2] != STEERING_NOBODY)
			assert_int_equal(queue, WORKERS - 1 - homes.worker[port / 2]);
	}
}

static void exactly_the_relays_ports_come_to_their_homes(void **state)
{
	const struct relay_range usual = {49152, 65535};
	addresses.listen_count = 16;
	port_rules_homes(&homes, WORKERS);
	assert_each_port(usual, usual);
	addresses.listen_count = 2;
	assert_each_port((struct relay_range){10001, 20000}, (struct relay_range){61000, 65535});
}

static void the_homes_of_another_ports_plan_hold(void **state)
{
	const struct relay_range range = {40001, 65535};
	const uint16_t listen = 3478;
	struct rss_plan plan;
	addresses.listen_count = 2;
	rss_plan_make(&plan, NET_IPV4, 512, rss_class_bits(512, WORKERS, &listen, 1), WORKERS,
		&listen, 1);
	for (unsigned pair = 0; pair < STEERING_PAIRS; pair++)
		homes.worker[pair] = rss_plan_home(&plan, (uint16_t)(2 * pair));
	assert_each_port(range, range);
}

static void an_update_leaves_the_rules_that_still_hold(void **state)
{
	const struct relay_range usual = {49152, 65535}, lower = {16384, 32767};
	addresses.listen_count = 2;
	port_rules_homes(&homes, WORKERS);
	update(usual, usual);
	update(lower, usual);
	assert_true(created == 2 && destroyed == 0);
	update(lower, lower);
	assert_true(created == 0 && destroyed == 2);
}

static void a_full_nic_is_reported_until_the_rules_fit(void **state)
{
	const struct relay_range ragged = {10001, 65534}, usual = {49152, 65535};
	addresses.listen_count = 16;
	port_rules_homes(&homes, WORKERS);
	update(ragged, ragged);
	assert_non_null(strstr(set.refusal, strerror(ENOBUFS)));
	assert_each_port(usual, usual);
}

static int setup(void **state)
{
	srandom(1);
	addresses = (struct node_addresses){.listen_count = 16,
		.port = 3478,
		.alternate_port = 3479,
		.second_port = true,
		.stun_ports = STUN_PORTS,
		.relay_first = 49152,
		.relay_last = 65535};
	for (uint8_t i = 0; i < 16; i++) {
		const uint8_t bytes[16] = {11, 0, 0, i, [15] = i};
		addresses.listen[i] = i % 2 ? net_address_v6(bytes) : net_address_v4(bytes);
	}
	nic_probe(&nic, nic_profile_find("mlx5"));
	nic.queues = WORKERS;
	dpdk_env_start();
	relay_ports = relay_ports_create(&addresses);
	return relay_ports ? 0 : -1;
}

static int teardown(void **state)
{
	isolated_rules_destroy(&set);
	relay_ports_free(relay_ports);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(exactly_the_relays_ports_come_to_their_homes),
		cmocka_unit_test(the_homes_of_another_ports_plan_hold),
		cmocka_unit_test(an_update_leaves_the_rules_that_still_hold),
		cmocka_unit_test(a_full_nic_is_reported_until_the_rules_fit),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
