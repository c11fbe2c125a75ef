// SPDX-License-Identifier: BSD-3-Clause
// Rules and limits of the guard on the dataplane's socket, until the workers go by them.
// wrap: install_addresses
// wrap: next_hops_mark
// wrap: guard_table_create

#include "tests/unit/fixtures/socket_bench.h"

#include "dataplane/server/requests/guard_requests.h"

enum { MANY = 800 };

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

static unsigned tables_built;
static bool lacks_memory;

struct guard_table *__real_guard_table_create(const struct api_guard_rule *rules, unsigned count);
struct guard_table *__wrap_guard_table_create(const struct api_guard_rule *rules, unsigned count);
struct guard_table *__wrap_guard_table_create(const struct api_guard_rule *rules, unsigned count)
{
	tables_built++;
	return lacks_memory ? NULL : __real_guard_table_create(rules, count);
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

static struct net_prefix network(unsigned number)
{
	const uint8_t bytes[4] = {10, (uint8_t)(number >> 8), (uint8_t)number};
	return (struct net_prefix){.address = net_address_v4(bytes), .length = 24};
}

static void start_with_many_rules(void)
{
	for (unsigned i = 0; i < MANY; i++)
		bench->config.guard.block[bench->config.guard.block_count++] = network(i);
	tables_built = 0;
	assert_int_equal(guard_start(&bench->dataplane, &bench->config), 0);
	publish_start(&bench->dataplane);
	assert_int_equal(tables_built, 1);
}

static void replace_all_rules(struct connection *control)
{
	static uint8_t data[API_DATAGRAM_MAX];
	struct api_batch batch = {data, 0};
	for (unsigned i = 0; i < 2 * MANY; i++) {
		const struct api_guard_rule rule = {
			.prefix = network(i), .action = API_GUARD_BLOCK, .origin = API_GUARD_ADDED};
		assert_true(
			api_batch_append(&batch, i + 1, i < MANY ? API_GUARD_REMOVE : API_GUARD_SET,
				&rule, i < MANY ? sizeof(rule.prefix) : sizeof(rule), NULL, 0));
	}
	assert_int_equal(bench_receive(control, data, batch.length), 0);
	assert_true(connection_wants_input(control));
}

static unsigned successes(struct connection *control)
{
	struct bench_reader reader = {.connection = control};
	struct api_frame frame;
	unsigned count = 0;
	while (bench_next(&reader, &frame))
		count += frame.header.length == 0;
	return count;
}

static void expect_blocked(unsigned first, unsigned end)
{
	for (unsigned i = 0; i < 2 * MANY; i++) {
		const struct net_prefix source = network(i);
		assert_int_equal(guard_table_blocks(bench->dataplane.workers[1]->blocked,
					 source.address.bytes, NET_IPV4),
			i >= first && i < end);
	}
}

static void many_rules_take_one_table_and_one_command(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	start_with_many_rules();
	replace_all_rules(control);
	assert_int_equal(successes(control), 2 * MANY - 1);
	expect_blocked(0, MANY);
	assert_int_equal(bench_work(10), bench->dataplane.worker_count);
	assert_int_equal(successes(control), 1);
	expect_blocked(MANY, 2 * MANY);
	guard_publish_stale(&bench->dataplane);
	assert_int_equal(tables_built, 2);
}

static void accepted_rules_hold_although_the_last_one_fails(void **state)
{
	(void)state;
	struct connection *control = bench_connection(API_ROLE_CONTROL);
	start_with_many_rules();
	lacks_memory = true;
	replace_all_rules(control);
	guard_publish_stale(&bench->dataplane);
	lacks_memory = false;
	assert_int_equal(bench_work(10), 0);
	guard_publish_stale(&bench->dataplane);
	bench_work(10);
	assert_int_equal(successes(control), 2 * MANY - 1);
	expect_blocked(MANY, 2 * MANY - 1);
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
		TEST(many_rules_take_one_table_and_one_command),
		TEST(accepted_rules_hold_although_the_last_one_fails),
		TEST(limits_of_the_guard),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
