// SPDX-License-Identifier: BSD-3-Clause
// Rules and limits of the guard on the dataplane's socket, until the workers go by them.
// wrap: install_addresses
// wrap: next_hops_mark

#include "tests/unit/fixtures/socket_bench.h"

// The workers have no tables.
void __wrap_install_addresses(struct worker *worker, const struct node_addresses *addresses);
void __wrap_install_addresses(struct worker *worker, const struct node_addresses *addresses)
{
	worker->addresses = addresses;
}

void __wrap_next_hops_mark(struct next_hops *next_hops);
void __wrap_next_hops_mark(struct next_hops *next_hops)
{
	(void)next_hops;
}

static int request_result(
	struct connection *connection, uint32_t type, const void *payload, uint32_t size)
{
	assert_int_equal(bench_request(connection, 7, type, payload, size), 0);
	bench_work(10);
	struct api_frame frame = bench_answer(connection);
	assert_int_equal(frame.header.type, type);
	return frame.header.length;
}

static void rules_of_the_guard(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	struct connection *observer = bench_connection(API_ROLE_OBSERVER);
	const uint8_t ten[4] = {10};
	struct api_guard_rule rule = {
		.prefix = {.address = net_address_v4(ten), .length = 8},
		.action = API_GUARD_BLOCK,
		.origin = API_GUARD_ADDED,
	};
	assert_int_equal(bench_list(observer, API_GUARD_RULES, sizeof(rule)), 0);
	assert_int_equal(request_result(control, API_GUARD_SET, &rule, sizeof(rule)), 0);
	const struct guard_table *table = bench->dataplane.workers[0]->blocked;
	assert_true(table && guard_table_blocks(table, ten, NET_IPV4));
	rule.action = API_GUARD_ALLOW;
	assert_int_equal(request_result(control, API_GUARD_SET, &rule, sizeof(rule)), 0);
	assert_int_equal(bench_list(observer, API_GUARD_RULES, sizeof(rule)), 1);
	rule.action = 9;
	assert_int_equal(request_result(control, API_GUARD_SET, &rule, sizeof(rule)), -EINVAL);
	rule.prefix.length = 4;
	assert_int_equal(
		request_result(control, API_GUARD_REMOVE, &rule.prefix, sizeof(rule.prefix)),
		-ENOENT);
	rule.prefix.length = 8;
	assert_int_equal(
		request_result(control, API_GUARD_REMOVE, &rule.prefix, sizeof(rule.prefix)), 0);
	assert_null(bench->dataplane.workers[0]->blocked);
	// As many as there may be, told in several datagrams.
	rule.action = API_GUARD_BLOCK;
	rule.prefix.length = 32;
	struct guard_rules *rules = bench->dataplane.guard_rules;
	for (unsigned i = 0; i < GUARD_RULES_MAX; i++) {
		rule.prefix.address.bytes[1] = (uint8_t)(i >> 8);
		rule.prefix.address.bytes[2] = (uint8_t)i;
		// Each one makes a new table, so most are put there by hand.
		if (i < GUARD_RULES_MAX - 100)
			rules->rules[rules->count++] = rule;
		else
			assert_int_equal(
				request_result(control, API_GUARD_SET, &rule, sizeof(rule)), 0);
	}
	assert_int_equal(bench_list(observer, API_GUARD_RULES, sizeof(rule)), GUARD_RULES_MAX);
}

static void limits_of_the_guard(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	struct api_guard_limits limits = {1024, 1, 2, 1000000000, 4}, told;
	assert_int_equal(request_result(control, API_GUARD_LIMITS_SET, &limits, sizeof(limits)), 0);
	assert_int_equal(bench_request(control, 8, API_GUARD_LIMITS, NULL, 0), 0);
	struct api_frame frame = bench_answer(control);
	assert_int_equal(frame.size, sizeof(told));
	memcpy(&told, frame.payload, sizeof(told));
	assert_memory_equal(&told, &limits, sizeof(told));
	for (unsigned i = 0; i < 5; i++)
		for (unsigned wrong = 0; wrong < 2; wrong++) {
			uint32_t words[5];
			memcpy(words, &limits, sizeof(words));
			words[i] = wrong ? 1000000001 : 0;
			assert_int_equal(
				request_result(control, API_GUARD_LIMITS_SET, words, sizeof(words)),
				-EINVAL);
		}
	assert_memory_equal(&bench->dataplane.guard_limits, &limits, sizeof(limits));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bench_up, bench_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(rules_of_the_guard),
		TEST(limits_of_the_guard),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
