// SPDX-License-Identifier: BSD-3-Clause
// Clients that all know one address of a large server get relayed ports that steer to their
// workers. DPDK's software hash plays the NIC, with the dataplane's RSS plan.
#include "dataplane/steering/rss_plan.h"
#include "tests/unit/fixtures/turn_desk.h"

#include <rte_thash.h>

enum { WORKERS = 16, ADDRESSES = 8, TABLE = 512, CLIENTS = 100000 };

static const uint16_t listen_port = 3478;
static struct rss_plan plan;

// The first address is public by 1:1 NAT. The others begin with the byte `network`.
static struct desk *open_server(unsigned network)
{
	char lines[1024];
	int length = 0;
	for (unsigned i = 2; i <= ADDRESSES; i++)
		length += sprintf(lines + length, "listen = %u.0.0.%u\n", network, i);
	sprintf(lines + length, "[turn]\nauth = open");
	struct desk *desk = desk_open(lines);
	desk->config->address.external[0] = desk_address("11.0.0.1");
	rss_plan_make(&plan, NET_IPV4, TABLE, rss_class_bits(TABLE, WORKERS, &listen_port, 1),
		WORKERS, &listen_port, 1);
	rss_plan_fit(&plan, ADDRESSES, desk->config->address.relay_first,
		desk->config->address.relay_last, &listen_port, 1);
	turn_core_steering_begin(desk->core);
	for (unsigned port = 0; port <= UINT16_MAX; port += 2) {
		const struct api_steering item = {.family = NET_IPV4,
			.first_port = (uint16_t)port,
			.pairs = 1,
			.workers = WORKERS,
			.worker = {rss_plan_home(&plan, (uint16_t)port)}};
		turn_core_steering_item(desk->core, &item);
	}
	turn_core_steering_end(desk->core);
	return desk;
}

// Returns the worker that gets a random sender's packet to the port.
static uint8_t receiver_of(uint16_t port)
{
	uint32_t tuple[3];
	randombytes_buf(tuple, sizeof(tuple));
	tuple[2] = tuple[2] << 16 | port;
	return (uint8_t)rss_plan_entry(&plan, rte_softrss(tuple, 3, plan.key) % TABLE);
}

static struct turn_allocation take(struct desk *desk, uint8_t worker)
{
	struct turn_request request = {.server = desk->server, .worker = worker, .families = 1};
	struct turn_allocation allocation = {0};
	assert_int_equal(turn_ports_take(desk->core, &request, &allocation), 0);
	return allocation;
}

// Clients come and go, because stray ports then take the places of others and multiply.
static void a_crowd_at_one_address_is_steered_evenly(void **state)
{
	(void)state;
	struct desk *desk = open_server(11);
	unsigned packets[WORKERS] = {0}, astray = 0, most = 0;
	static struct {
		uint8_t owner, pool;
		uint16_t port;
	} clients[CLIENTS];
	for (unsigned n = 0; n < 3 * CLIENTS; n++) {
		const unsigned i = n < CLIENTS ? n : randombytes_uniform(CLIENTS);
		if (n >= CLIENTS)
			assert_true(relay_pool_change(&desk->core->pools[clients[i].pool],
				clients[i].port, RELAY_PORT_ALLOCATED, RELAY_PORT_FREE));
		clients[i].owner = receiver_of(listen_port);
		const struct turn_allocation made = take(desk, clients[i].owner);
		clients[i].pool = made.pool[0];
		clients[i].port = made.port[0];
	}
	for (unsigned i = 0; i < CLIENTS; i++) {
		const uint8_t owner = clients[i].owner, from_peer = receiver_of(clients[i].port);
		packets[owner]++;
		packets[from_peer]++;
		astray += from_peer != owner;
	}
	for (unsigned w = 0; w < WORKERS; w++)
		most = RTE_MAX(most, packets[w]);
	const double load = most * WORKERS / (2.0 * CLIENTS);
	print_message(
		"%u of %d ports astray; highest load %.2f of the mean\n", astray, CLIENTS, load);
	assert_true(astray < CLIENTS / 100);
	assert_true(load <= 1.1);
	desk_close(desk);
}

// Peers may be unable to reach a private address, which is worse than a hand-off.
static void steering_moves_no_client_between_public_and_private(void **state)
{
	(void)state;
	struct desk *desk = open_server(10);
	for (unsigned pool = 2; pool-- > 0;) {
		desk->server.address = desk->config->address.listen[pool];
		for (unsigned i = 0; i < 2000; i++)
			assert_int_equal(take(desk, 0).pool[0], pool);
	}
	assert_true(turn_core_counter(desk->core, TURN_COUNTER_ports_astray) > 0);
	desk_close(desk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_crowd_at_one_address_is_steered_evenly),
		cmocka_unit_test(steering_moves_no_client_between_public_and_private),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
