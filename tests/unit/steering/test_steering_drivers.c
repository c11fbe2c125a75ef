// SPDX-License-Identifier: BSD-3-Clause
// Where datagrams of clients and peers arrive after steering, on mocks of real drivers.
// wrap: rte_eth_dev_info_get
// wrap: rte_eth_dev_rss_hash_update
// wrap: rte_eth_dev_rss_hash_conf_get
// wrap: rte_eth_dev_rss_reta_update
// wrap: rte_eth_dev_rss_reta_query
// wrap: rte_flow_validate
// wrap: rte_flow_create
// wrap: rte_flow_destroy
#include "dataplane/steering/rss.h"
#include "dataplane/steering/steering.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "lib/config/config.h"
#include "tests/unit/fixtures/dpdk_env.h"
#include "tests/unit/fixtures/mock_steering_nic.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { LISTEN_PORT = 3478, RELAY_FIRST = 49152, RELAY_PORTS = 16384, CLIENTS_EACH = 300 };
enum { IPV4 = 1, IPV6 = 2 };

static const unsigned worker_counts[] = {2, 4, 8, 11, 16, 32};

static struct config settings;
static struct node_addresses addresses;
static struct steering_homes homes[2];
static struct port_steering ways;
static struct steering_relay relay;
static struct relay_ports *relay_ports;

// Starts a relay with one pci port, on which worker n serves queue n.
static void start(const char *driver, enum nic_fault fault, unsigned workers, unsigned families)
{
	static uint16_t owners[WORKERS_MAX];
	addresses.listen_count = 0;
	if (families & IPV4)
		addresses.listen[addresses.listen_count++].family = NET_IPV4;
	if (families & IPV6)
		addresses.listen[addresses.listen_count++].family = NET_IPV6;
	for (uint16_t q = 0; q < workers; q++)
		owners[q] = q;
	ways = (struct port_steering){0};
	relay = (struct steering_relay){.config = &settings,
		.addresses = &addresses,
		.relay_ports = relay_ports,
		.homes = homes,
		.workers = workers,
		.port_count = 1,
		.ports = {{.queues = (uint16_t)workers,
			.made = true,
			.queue_owner = owners,
			.ways = &ways}}};
	srandom(1);
	nic_probe(&nic, nic_profile_find(driver));
	nic_next_fault = fault;
	nic_drops_all = false;
	steering_plan(&relay);

	struct rte_eth_conf configuration = {
		.rx_adv_conf.rss_conf.rss_hf = RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP};
	struct rte_eth_dev_info info;
	assert_int_equal(rte_eth_dev_info_get(0, &info), 0);
	if (ways.planned)
		rss_configure(&configuration, &ways.plan, &info);
	assert_int_equal(nic_configure(&nic, (uint16_t)workers, &configuration), 0);
	nic_start(&nic);
	relay.ports[0].started = true;
	steering_apply(&relay);
}

// Returns the worker that gets a datagram from a random address. Source port 0 draws one.
static int worker_of(bool ipv6, uint16_t from, uint16_t to)
{
	uint32_t words[9] = {0};
	for (unsigned w = 0; w < (ipv6 ? 4u : 1u); w++)
		words[w] = (uint32_t)random() << 1 ^ (uint32_t)random();
	words[ipv6 ? 8 : 2] = (from ? from : (uint32_t)random()) << 16 | to;
	assert_false(nic_drops_all);
	return nic_queue(&nic, ipv6, false, words);
}

// No worker gets over 1.3 times its share of the clients.
static void assert_clients_spread(bool ipv6, uint16_t from)
{
	unsigned clients[WORKERS_MAX] = {0};
	for (unsigned i = 0; i < CLIENTS_EACH * relay.workers; i++)
		clients[worker_of(ipv6, from, LISTEN_PORT)]++;
	for (unsigned w = 0; w < relay.workers; w++)
		assert_in_range(clients[w], 1, CLIENTS_EACH * 13 / 10);
}

// The clients spread, the family has this method, and peers reach the homes that it promises.
static void assert_steered(bool ipv6, enum api_steering_way way)
{
	assert_clients_spread(ipv6, 0);
	assert_int_equal(ways.way[ipv6], way);
	assert_int_equal(homes[ipv6].known, way != API_STEERING_HANDOFF);
	for (unsigned i = 0; homes[ipv6].known && i < 2000; i++) {
		const uint16_t to = (uint16_t)(RELAY_FIRST + random() % RELAY_PORTS);
		if (homes[ipv6].worker[to / 2] != STEERING_NOBODY)
			assert_int_equal(worker_of(ipv6, 0, to), homes[ipv6].worker[to / 2]);
	}
}

// RSS steers the first family with up to 16 workers. `otherwise` is the method for the rest.
static void assert_all_setups(const char *driver, enum api_steering_way otherwise)
{
	for (size_t i = 0; i < RTE_DIM(worker_counts); i++)
		for (unsigned families = IPV4; families <= (IPV4 | IPV6); families++) {
			start(driver, NIC_SOUND, worker_counts[i], families);
			assert_steered(families == IPV6,
				relay.workers <= 16 ? API_STEERING_RSS : otherwise);
			if (families == (IPV4 | IPV6))
				assert_steered(true, otherwise);
		}
}

static void connectx_gets_the_whole_table(void **state)
{
	(void)state;
	assert_all_setups("mlx5", API_STEERING_RULES);
}

static void x710_gets_no_rule_with_a_port_mask(void **state)
{
	(void)state;
	assert_all_setups("i40e", API_STEERING_HANDOFF);
	steering_range_changed(&relay);
	assert_steered(false, API_STEERING_HANDOFF);
	assert_steered(true, API_STEERING_HANDOFF);
}

static void e810_takes_rss_and_rules(void **state)
{
	(void)state;
	assert_all_setups("ice", API_STEERING_RULES);
}

// Its table has 64 entries, and it refuses a rule that leads to queue 0.
static void bcm575xx_is_planned_before_it_has_a_table(void **state)
{
	(void)state;
	for (unsigned workers = 2; workers <= 32; workers *= 2) {
		start("bnxt", NIC_SOUND, workers, IPV4 | IPV6);
		assert_steered(false, workers <= 7 ? API_STEERING_RSS : API_STEERING_HANDOFF);
		assert_steered(true, API_STEERING_HANDOFF);
	}
}

static void ena_with_a_fixed_key_is_not_steered(void **state)
{
	(void)state;
	start("ena", NIC_SOUND, 4, IPV4);
	assert_steered(false, API_STEERING_HANDOFF);
}

static void ipv6_clients_spread_under_the_key_for_ipv4(void **state)
{
	(void)state;
	for (unsigned workers = 2; workers <= 16; workers++) {
		start("i40e", NIC_SOUND, workers, IPV4 | IPV6);
		assert_clients_spread(true, 0);
		unsigned pairs[UINT8_MAX + 1] = {0};
		for (unsigned pair = RELAY_FIRST / 2; pair < STEERING_PAIRS; pair++)
			pairs[homes[0].worker[pair]]++;
		for (unsigned w = 0; w < workers; w++)
			assert_true(pairs[w] >= RELAY_PORTS / 2 / (2 * workers));
	}
}

static void a_failed_plan_is_undone(void **state)
{
	(void)state;
	static const struct {
		const char *driver;
		enum nic_fault fault;
		enum api_steering_way way;
	} rows[] = {
		{"i40e", NIC_CLEARS_TABLE, API_STEERING_HANDOFF},
		{"i40e", NIC_REFUSES_TABLE, API_STEERING_HANDOFF},
		{"mlx5", NIC_CLEARS_TABLE, API_STEERING_RULES},
		{"mlx5", NIC_REFUSES_TABLE, API_STEERING_RULES},
		{"mlx5", NIC_FAILS_RESTART, API_STEERING_RULES},
		{"mlx5", NIC_KEEPS_SIZE, API_STEERING_RULES},
	};
	for (size_t i = 0; i < RTE_DIM(rows); i++)
		for (unsigned workers = 3; workers <= 4; workers++) {
			start(rows[i].driver, rows[i].fault, workers, IPV4);
			assert_steered(false, rows[i].way);
			assert_clients_spread(false, 5004);
			assert_memory_not_equal(nic.active.key, ways.plan.key, RSS_KEY_MIN);
			assert_int_equal(nic.active.types,
				RTE_ETH_RSS_IP | RTE_ETH_RSS_UDP | RTE_ETH_RSS_TCP);
		}
}

// With the front's ports, the plan keeps its method and its columns for each number of workers.
static void tcp_gets_rows_only_if_udp_loses_no_column(void **state)
{
	(void)state;
	static const char *const drivers[] = {"iavf", "i40e"};
	unsigned with_rows[2] = {0};
	for (unsigned d = 0; d < 2; d++)
		for (unsigned workers = 2; workers <= 16; workers++) {
			start(drivers[d], NIC_SOUND, workers, IPV4);
			const unsigned columns = ways.plan.spread_bits, way = ways.way[0];
			settings.front.enabled = true;
			settings.front.ports[0] = 443;
			settings.front.ports[1] = 5349;
			start(drivers[d], NIC_SOUND, workers, IPV4);
			settings.front.enabled = false;
			assert_int_equal(ways.plan.spread_bits, columns);
			assert_int_equal(ways.way[0], way);
			if (ways.planned && rss_plan_home(&ways.plan, 443) == RSS_NOBODY &&
				rss_plan_home(&ways.plan, 5349) == RSS_NOBODY)
				with_rows[d] |= 1u << workers;
		}
	assert_int_equal(with_rows[0], 0x3C);    // 2 to 5 workers
	assert_int_equal(with_rows[1], 0x13FBC); // 2 to 16, except 6, 14 and 15
}

// That port will get this plan, and its workers cannot spread TCP.
static void tcp_gets_rows_for_an_af_xdp_port_that_is_away(void **state)
{
	(void)state;
	settings.front.enabled = true;
	settings.front.ports[0] = 443;
	settings.front.ports[1] = 5349;
	start("i40e", NIC_SOUND, 6, IPV4);
	assert_int_not_equal(rss_plan_home(&ways.plan, 443), RSS_NOBODY);
	relay.ports[relay.port_count++] = (struct steering_port){.means = STEERING_BY_ETHTOOL};
	steering_plan(&relay);
	settings.front.enabled = false;
	assert_int_equal(rss_plan_home(&ways.plan, 443), RSS_NOBODY);
	assert_int_equal(rss_plan_home(&ways.plan, 5349), RSS_NOBODY);
}

static int setup(void **state)
{
	(void)state;
	dpdk_env_start();
	addresses.listen_count = 2;
	addresses.port = LISTEN_PORT;
	addresses.relay_first = RELAY_FIRST;
	addresses.relay_last = RELAY_FIRST + RELAY_PORTS - 1;
	relay_ports = relay_ports_create(&addresses);
	return relay_ports ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	relay_ports_free(relay_ports);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(connectx_gets_the_whole_table),
		cmocka_unit_test(x710_gets_no_rule_with_a_port_mask),
		cmocka_unit_test(e810_takes_rss_and_rules),
		cmocka_unit_test(bcm575xx_is_planned_before_it_has_a_table),
		cmocka_unit_test(ena_with_a_fixed_key_is_not_steered),
		cmocka_unit_test(ipv6_clients_spread_under_the_key_for_ipv4),
		cmocka_unit_test(a_failed_plan_is_undone),
		cmocka_unit_test(tcp_gets_rows_only_if_udp_loses_no_column),
		cmocka_unit_test(tcp_gets_rows_for_an_af_xdp_port_that_is_away),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
