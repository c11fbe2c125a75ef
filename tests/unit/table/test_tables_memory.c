// SPDX-License-Identifier: BSD-3-Clause
// What the dataplane makes for its workers, without memory: each allocation of memory fails once,
// DPDK's too. A table is there as a whole or not at all, and gives everything back.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream wrap: rte_zmalloc_socket
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/guard_rules.h"
#include "dataplane/table/handles.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "dataplane/worker/handoff.h"
#include "dataplane/worker/worker_machine.h"
#include "lib/net/address_text.h"
#include "tests/unit/fixtures/dpdk_env.h"
#include "tests/unit/fixtures/scarce_memory.h"

#include <rte_malloc.h>

SCARCE(void *, rte_zmalloc_socket, (const char *type, size_t size, unsigned align, int socket),
	(type, size, align, socket), NULL)

static const struct node_addresses ours = {
	.listen = {{.bytes = {192, 0, 2, 1}, .family = NET_IPV4}},
	.listen_count = 1,
	.port = 3478,
	.relay_first = 50000,
	.relay_last = 50999,
};

#define MAKER(name, make, type, give)                                                              \
	static void *make_##name(void)                                                             \
	{                                                                                          \
		return make;                                                                       \
	}                                                                                          \
	static void free_##name(void *made)                                                        \
	{                                                                                          \
		give((type *)made);                                                                \
	}

static struct doorbell bell;
static const _Atomic bool stop;

MAKER(mappings, mappings_create(64, 256, SOCKET_ID_ANY), struct mappings, mappings_free)
MAKER(clients, client_index_create(2, 64, SOCKET_ID_ANY), struct client_index, client_index_free)
MAKER(leases, leases_create(64, SOCKET_ID_ANY), struct leases, leases_free)
MAKER(handles, handles_create(64, SOCKET_ID_ANY), struct handles, handles_free)
MAKER(next_hops, next_hops_create_for(FIB_ROUTES), struct next_hops, next_hops_free)
MAKER(relay_ports, relay_ports_create(&ours), struct relay_ports, relay_ports_free)
MAKER(guard, guard_create(2, SOCKET_ID_ANY), struct guard, guard_free)
MAKER(rules, guard_rules_create(), struct guard_rules, guard_rules_free)
MAKER(handoff, handoff_create(), struct handoff, handoff_free)
MAKER(machine, machine_create(&bell, &stop), struct worker_machine, machine_free)

static const struct maker {
	const char *name;
	void *(*make)(void);
	void (*free)(void *made);
} makers[] = {
	{"mappings of a worker", make_mappings, free_mappings},
	{"index of clients", make_clients, free_clients},
	{"leases", make_leases, free_leases},
	{"handles", make_handles, free_handles},
	{"routes and neighbours", make_next_hops, free_next_hops},
	{"relayed ports", make_relay_ports, free_relay_ports},
	{"guard", make_guard, free_guard},
	{"rules of the guard", make_rules, free_rules},
	{"hand-off", make_handoff, free_handoff},
	{"machine of a worker", make_machine, free_machine},
};

static const struct maker *maker; // of the scenario

static size_t heap_used(void)
{
	struct rte_malloc_socket_stats stats = {0};
	assert_int_equal(rte_malloc_get_socket_stats(0, &stats), 0);
	return stats.heap_allocsz_bytes;
}

static void make_one(void)
{
	size_t before = heap_used();
	scarce_begin();
	void *made = maker->make();
	assert_int_equal(made == NULL, scarce_end());
	if (made)
		maker->free(made);
	assert_int_equal(heap_used(), before);
}

static void test_tables_are_whole_or_not_there(void **state)
{
	(void)state;
	for (maker = makers; maker < makers + sizeof(makers) / sizeof(makers[0]); maker++) {
		print_message("%s\n", maker->name);
		scarce_each(make_one, 1);
	}
}

static struct api_guard_rule rule_of(const char *text)
{
	struct api_guard_rule rule = {.action = API_GUARD_BLOCK, .origin = API_GUARD_ADDED};
	assert_int_equal(net_prefix_parse(text, &rule.prefix), 0);
	return rule;
}

static bool blocks(struct guard_rules *rules, const struct api_guard_rule *rule)
{
	const struct guard_table *table = rules->table;
	return table && guard_table_blocks(table, rule->prefix.address.bytes, NET_IPV4);
}

static void change_rules(void)
{
	const struct api_guard_rule first = rule_of("192.0.2.0/24"),
				    second = rule_of("203.0.113.0/24");
	struct guard_rules *rules = guard_rules_create();
	assert_non_null(rules);
	assert_int_equal(guard_rules_set(rules, &first), 0);
	scarce_begin();
	int set = guard_rules_set(rules, &second);
	int removed = guard_rules_remove(rules, &first.prefix);
	scarce_end();
	// What is told is what counts.
	assert_int_equal(blocks(rules, &second), set == 0);
	assert_int_equal(blocks(rules, &first), removed != 0);
	assert_int_equal(guard_rules_set(rules, &second), 0);
	assert_int_equal(guard_rules_remove(rules, &first.prefix), removed ? 0 : -ENOENT);
	assert_true(blocks(rules, &second));
	assert_false(blocks(rules, &first));
	guard_rules_free(rules);
}

static void test_rules_change_or_stay(void **state)
{
	(void)state;
	scarce_each(change_rules, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tables_are_whole_or_not_there),
		cmocka_unit_test(test_rules_change_or_stay),
	};
	dpdk_env_start();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
