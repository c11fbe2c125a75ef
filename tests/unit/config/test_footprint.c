// SPDX-License-Identifier: BSD-3-Clause
// The formula of lib/config/footprint.h against what the dataplane's tables ask for. test_pool.c
// has the size of a buffer, and tests/system/machine/test_setup_sizes.py starts a dataplane in that
// memory.
//
// wrap: table_memory_take
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/handles.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/next_hops.h"
#include "lib/config/footprint.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MIB = 1 << 20, OTHERS_MIB = 5 }; // DPDK's own, and the buffers of the host's traffic

static uint64_t taken;

void *__real_table_memory_take(size_t count, size_t size, int socket);
void *__wrap_table_memory_take(size_t count, size_t size, int socket);
void *__wrap_table_memory_take(size_t count, size_t size, int socket)
{
	taken += count * size;
	return __real_table_memory_take(count, size, socket);
}

static uint64_t tables_take(const struct config *c)
{
	taken = 0;
	mappings_free(mappings_create(c->dataplane.allocations, c->dataplane.mappings, -1));
	guard_free(guard_create(c->dataplane.workers, -1));
	taken *= c->dataplane.workers;
	if (c->dataplane.workers > 1)
		client_index_free(
			client_index_create(c->dataplane.workers, c->dataplane.allocations, -1));
	next_hops_free(next_hops_create_for(c->dataplane.routes));
	leases_free(leases_create(3 * c->registration.leases, -1));
	handles_free(handles_create(c->registration.handles, -1));
	return taken;
}

static void the_tables_take_what_the_formula_says(void **state)
{
	(void)state;
	static const struct {
		unsigned workers, mappings, allocations, routes, leases, handles;
	} cases[] = {
		{1, 65536, 16384, 131072, 65536, 65536},
		{16, 65536, 16384, 131072, 65536, 65536},
		{64, 16, 16, 1024, 1, 2},
		{7, 300000, 1000, 1000000, 1000, 500000},
		{33, 1000, 200000, 1024, 150000, 100},
	};
	for (unsigned i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct config *config = config_usual();
		config->dataplane.workers = cases[i].workers;
		config->dataplane.mappings = cases[i].mappings;
		config->dataplane.allocations = cases[i].allocations;
		config->dataplane.routes = cases[i].routes;
		config->registration.leases = cases[i].leases;
		config->registration.handles = cases[i].handles;
		const struct footprint need = footprint_of(config, NULL);
		const uint64_t buffers =
			(uint64_t)need.buffers * (FOOTPRINT_BUFFER_HEAD + need.room);
		const uint64_t mib = (tables_take(config) + buffers) / MIB + OTHERS_MIB;
		const uint64_t wider_gaps = (uint64_t)need.buffers * (ARCHITECTURE_LINE - 64) / MIB;
		assert_in_range(need.ample_mib, mib, mib + mib / 20 + 4 + wider_gaps);
		config_free(config);
	}
}

static void only_cards_get_a_page_for_each_buffer(void **state)
{
	(void)state;
	struct config *config = config_usual();
	config->dataplane.port_count = 1;
	struct footprint_port port = {.type = CONFIG_PORT_AF_XDP, .queues = 10, .mtu = 1500};
	const struct footprint veth = footprint_of(config, &port);
	port.card = true;
	const struct footprint card = footprint_of(config, &port);
	assert_int_equal(card.least_mib, veth.least_mib);
	assert_true(card.ample_mib > (uint64_t)card.buffers * FOOTPRINT_PAGE / MIB);
	assert_true(veth.ample_mib < (uint64_t)card.buffers * FOOTPRINT_PAGE / MIB);
	// The kernel takes no frame that is larger than a page.
	port.mtu = INTERFACE_XDP_MTU_MAX;
	assert_true(FOOTPRINT_BUFFER_HEAD + footprint_of(config, &port).room <= FOOTPRINT_PAGE);
	config_free(config);
}

static void deep_rings_do_not_raise_the_least_memory(void **state)
{
	(void)state;
	struct config *config = config_usual();
	config->dataplane.port_count = 1;
	struct footprint_port port = {.type = CONFIG_PORT_TAP, .queues = 10, .mtu = 1500};
	const struct footprint shallow = footprint_of(config, &port);
	port.type = CONFIG_PORT_PCI;
	const struct footprint deep = footprint_of(config, &port);
	assert_int_equal(deep.least_mib, shallow.least_mib);
	assert_in_range(deep.ample_mib - shallow.ample_mib, 70, 80);
	port.mtu = 9000;
	assert_int_equal(footprint_of(config, &port).deep_buffers, 0);
	config_free(config);
}

// Two uplinks with a queue for each worker.
static struct footprint of_workers(unsigned workers)
{
	struct config *config = config_usual();
	const struct footprint_port port = {CONFIG_PORT_AF_XDP, workers, 1500, true};
	const struct footprint_port ports[] = {port, port};
	config->dataplane.port_count = 2;
	config->dataplane.workers = workers;
	const struct footprint need = footprint_of(config, ports);
	config_free(config);
	return need;
}

static void buffers_grow_with_the_queues_and_not_with_their_square(void **state)
{
	(void)state;
	assert_false(of_workers(2).pool_for_each_worker);
	assert_true(of_workers(3).pool_for_each_worker);
	assert_int_equal(of_workers(32).buffers, 2 * of_workers(16).buffers);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_tables_take_what_the_formula_says),
		cmocka_unit_test(buffers_grow_with_the_queues_and_not_with_their_square),
		cmocka_unit_test(only_cards_get_a_page_for_each_buffer),
		cmocka_unit_test(deep_rings_do_not_raise_the_least_memory),
	};
	dpdk_env_start();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
