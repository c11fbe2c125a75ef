// SPDX-License-Identifier: BSD-3-Clause
// The NUMA node of each thread of the front, and the workers that get its connections.
#include "front/numa.h"
#include "tests/unit/fixtures/front_world.h"

static struct topology topology;

// CPUs 0 to 7 are on node 0, and 8 to 15 on node 1.
static int two_nodes(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 16; i++)
		topology.cpus[i] = (struct topology_cpu){.allowed = true, .node = i >= 8};
	return 0;
}

static void assert_place(const unsigned *cpus, unsigned workers, unsigned thread, unsigned mask,
	unsigned far_workers)
{
	const struct numa_place place = numa_choose(&topology, cpus, workers, thread);
	for (unsigned i = 0; i < 32; i++)
		assert_int_equal(CPU_ISSET(i, &place.cpus) != 0, mask >> i & 1);
	assert_int_equal(place.far_workers, far_workers);
}

static void threads_fill_the_workers_node_and_then_run_anywhere(void **state)
{
	(void)state;
	static const unsigned cpus[] = {9, 10, 11};
	for (unsigned thread = 0; thread < 12; thread++)
		assert_place(cpus, 3, thread, thread < 5 ? 0xF100 : 0xFFFF, 0);
}

static void nodes_get_threads_in_proportion_to_their_workers(void **state)
{
	(void)state;
	static const unsigned cpus[] = {1, 8, 9};
	for (unsigned thread = 0; thread < 9; thread++)
		if (thread % 3 == 1)
			assert_place(cpus, 3, thread, 0x00FD, 6);
		else
			assert_place(cpus, 3, thread, 0xFC00, 1);
}

// Otherwise the one worker of node 1 would get all connections.
static void a_full_node_ends_the_binding(void **state)
{
	(void)state;
	static const unsigned cpus[] = {0, 1, 2, 3, 4, 5, 6, 7, 8};
	for (unsigned thread = 0; thread < 12; thread++)
		assert_place(cpus, 9, thread, 0xFFFF, 0);
}

static void the_affinity_mask_holds_and_an_unknown_cpu_binds_nothing(void **state)
{
	(void)state;
	topology.cpus[15].allowed = false;
	assert_place((const unsigned[]){8}, 1, 0, 0x7E00, 0);
	assert_place((const unsigned[]){8, UINT32_MAX}, 2, 0, 0x7FFF, 0);
}

static void connections_go_round_the_near_workers(void **state)
{
	(void)state;
	static struct front front = {.links = {.workers = 4, .far_workers = 5}};
	for (unsigned i = 0; i < 6; i++)
		assert_int_equal(links_choose(&front), i % 2 ? 3 : 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(
			threads_fill_the_workers_node_and_then_run_anywhere, two_nodes),
		cmocka_unit_test_setup(nodes_get_threads_in_proportion_to_their_workers, two_nodes),
		cmocka_unit_test_setup(a_full_node_ends_the_binding, two_nodes),
		cmocka_unit_test_setup(
			the_affinity_mask_holds_and_an_unknown_cpu_binds_nothing, two_nodes),
		cmocka_unit_test(connections_go_round_the_near_workers),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
