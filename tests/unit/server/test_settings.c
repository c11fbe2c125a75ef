// SPDX-License-Identifier: BSD-3-Clause
// Settings that change while workers run: what is answered and when, that no worker reads a slot
// that main writes, which relayed ports are served while earlier allocations live, and what the
// steering programs are told.
// wrap: dataplane_now_ms
// wrap: install_addresses
// wrap: steer_relay_ports
// wrap: steer_guard_rule
// wrap: next_hops_mark
#include "tests/unit/fixtures/socket_bench.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/table/relay_ports.h"
#include "ebpf/load.h"
#include "lib/config/difference.h"
#include "lib/net/address_text.h"

#include <pthread.h>
#include <sched.h>
#include <sodium.h>

static uint64_t now_ms;
static struct relay_ports ports;
static struct steer_settings steered[2]; // what each port's program has been told
static int steer_fails_at;               // descriptor; -1: none

uint64_t __wrap_dataplane_now_ms(void);
uint64_t __wrap_dataplane_now_ms(void)
{
	return now_ms;
}

void __wrap_install_addresses(struct worker *worker, const struct node_addresses *addresses);
void __wrap_install_addresses(struct worker *worker, const struct node_addresses *addresses)
{
	worker->addresses = addresses;
}

int __wrap_steer_relay_ports(const struct steer_handles *handles, uint16_t first, uint16_t last,
	uint16_t earlier_first, uint16_t earlier_last);
int __wrap_steer_relay_ports(const struct steer_handles *handles, uint16_t first, uint16_t last,
	uint16_t earlier_first, uint16_t earlier_last)
{
	if (handles->settings == steer_fails_at)
		return -EPERM;
	steered[handles->settings - 1000] = (struct steer_settings){.relay_first = first,
		.relay_last = last,
		.earlier_first = earlier_first,
		.earlier_last = earlier_last};
	return 0;
}

static enum steer_rule rule_of_port[2];      // what each port's program has
static const struct steer_guard *guard_full; // takes no more

int __wrap_steer_guard_rule(struct steer_guard *guard, const struct net_prefix *prefix,
	enum steer_rule before, enum steer_rule rule);
int __wrap_steer_guard_rule(struct steer_guard *guard, const struct net_prefix *prefix,
	enum steer_rule before, enum steer_rule rule)
{
	enum steer_rule *mine = &rule_of_port[guard == &bench->dataplane.ports[1].guard];
	(void)prefix;
	assert_int_equal(*mine, before);
	if (guard == guard_full)
		return -ENOMEM;
	*mine = rule;
	return 0;
}

void __wrap_next_hops_mark(struct next_hops *next_hops);
void __wrap_next_hops_mark(struct next_hops *next_hops)
{
	(void)next_hops;
}

static int up(void **state)
{
	bench_up(state);
	struct dataplane *dataplane = &bench->dataplane;
	struct node_addresses *addresses = &dataplane->publish.slots[0].addresses;
	*addresses = (struct node_addresses){.listen_count = 1,
		.port = 3478,
		.alternate_port = 3479,
		.stun_ports = 16,
		.relay_first = 50000,
		.relay_last = 50099,
		.channel_last = 0x4FFF};
	ports.addresses = 1;
	ports.words = calloc(RELAY_PORTS_EACH, sizeof(*ports.words));
	relay_ports_set(
		&ports, &(struct relay_range){50000, 50099}, &(struct relay_range){50000, 50099});
	dataplane->relay_ports = &ports;
	static const struct config_port ring = {.type = CONFIG_PORT_RING};
	dataplane->port_count = 3;
	for (unsigned p = 0; p < dataplane->port_count; p++)
		port_init(&dataplane->ports[p], &ring, p, 1);
	dataplane->ports[0].steering.settings = 1000;
	dataplane->ports[1].steering.settings = -1; // a port without a program
	dataplane->ports[2].steering.settings = 1001;
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		dataplane->workers[w]->addresses = addresses;
	memset(steered, 0, sizeof(steered));
	steer_fails_at = -1;
	now_ms = 1000000;
	return 0;
}

static int down(void **state)
{
	free(ports.words);
	return bench_down(state);
}

static struct connection *control;
static uint32_t last_id;

static void ask(uint16_t first, uint16_t last, uint16_t channel_last, uint16_t idle)
{
	struct api_settings settings = {first, last, channel_last, idle};
	if (control == NULL || bench->server.count == 0)
		control = bench_connection(API_ROLE_CONTROL);
	assert_int_equal(
		bench_request(control, ++last_id, API_SETTINGS, &settings, sizeof(settings)), 0);
}

static int answered(void)
{
	struct api_frame frame = bench_answer(control);
	assert_int_equal(frame.header.id, last_id);
	assert_int_equal(frame.header.type, API_SETTINGS);
	return frame.header.length;
}

static bool silent(void)
{
	const uint8_t *data;
	uint32_t length;
	return !connection_output(control, &data, &length);
}

// Asked and gone through.
static void set(uint16_t first, uint16_t last)
{
	ask(first, last, 0x4FFF, CONFIG_IDLE_POLL);
	bench_work(10);
	assert_int_equal(answered(), 0);
}

static bool relayed(uint16_t port)
{
	return relay_ports_contains(&ports, 0, port);
}

static void live(uint16_t port, bool on)
{
	struct relay_port_owner owner = {0, 1, 1};
	if (on)
		assert_int_equal(relay_ports_claim(&ports, 0, port, &owner), 0);
	else
		relay_ports_release(&ports, 0, port, &owner);
}

static void pass(uint64_t ms)
{
	for (; ms > 1000; ms -= 1000) {
		now_ms += 1000;
		settings_tick(&bench->dataplane);
	}
	now_ms += ms;
	settings_tick(&bench->dataplane);
}

static void answered_when_all_workers_go_by_it(void **state)
{
	(void)state;
	struct worker **workers = bench->dataplane.workers;
	const struct node_addresses *before = workers[0]->addresses;
	ask(50050, 50199, 0x7FFF, CONFIG_IDLE_SLEEP);
	assert_true(silent());
	// What the workers read is as it was.
	assert_int_equal(before->relay_first, 50000);
	assert_int_equal(before->channel_last, 0x4FFF);
	command_execute(workers[0], &workers[0]->machine->lane, 0, 1);
	assert_true(silent());
	assert_int_equal(workers[0]->addresses->relay_last, 50199);
	assert_ptr_equal(workers[1]->addresses, before);
	bench_work(10);
	assert_int_equal(answered(), 0);
	for (unsigned w = 0; w < 2; w++) {
		assert_int_equal(workers[w]->addresses->relay_first, 50050);
		assert_int_equal(workers[w]->addresses->channel_last, 0x7FFF);
		assert_int_equal(workers[w]->addresses->port, 3478);
		assert_true(workers[w]->machine->rest.may_rest);
	}
	// The same once more is nothing to do.
	ask(50050, 50199, 0x7FFF, CONFIG_IDLE_SLEEP);
	assert_int_equal(answered(), 0);
	assert_int_equal(bench_work(10), 0);
}

// A third state wants the slot that a worker may still read: it waits.
static void the_next_waits_for_the_slowest_worker(void **state)
{
	(void)state;
	struct worker *slow = bench->dataplane.workers[1];
	const struct node_addresses *read_by_slow = slow->addresses;
	ask(50050, 50199, 0x4FFF, CONFIG_IDLE_POLL);
	uint32_t first = last_id;
	ask(50060, 50299, 0x4FFF, CONFIG_IDLE_POLL);
	assert_int_equal(read_by_slow->relay_first, 50000);
	bench_work(10);
	struct api_frame frame = bench_answer(control);
	assert_int_equal(frame.header.id, first);
	assert_int_equal(connection_work(control), 0);
	bench_work(10);
	assert_int_equal(answered(), 0);
	assert_int_equal(slow->addresses->relay_first, 50060);
}

static void a_closed_connection_leaves_no_pending_change(void **state)
{
	(void)state;
	ask(50050, 50199, 0x4FFF, CONFIG_IDLE_POLL);
	connection_free(control);
	control = NULL;
	bench_work(10);
	assert_int_equal(bench->dataplane.publish.pending, 0);
	set(50050, 50299);
	assert_int_equal(bench->dataplane.workers[1]->addresses->relay_last, 50299);
}

static void nonsense_is_refused(void **state)
{
	(void)state;
	static const struct api_settings bad[] = {{0, 50000, 0x4FFF, 0}, {50001, 50000, 0x4FFF, 0},
		{3000, 4000, 0x4FFF, 0}, {3479, 4000, 0x4FFF, 0}, {3000, 3478, 0x4FFF, 0},
		{3495, 4000, 0x4FFF, 0}, {50000, 50001, 0x3FFF, 0}, {50000, 50001, 0x8000, 0},
		{50000, 50001, 0x4FFF, 2}};
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		ask(bad[i].relay_first, bad[i].relay_last, bad[i].channel_last, bad[i].idle);
		assert_int_equal(answered(), -EINVAL);
	}
	assert_int_equal(bench_work(10), 0);
	assert_true(relayed(50000) && relayed(50099) && !relayed(50100));
}

static void channel_numbers_only_grow(void **state)
{
	(void)state;
	ask(50000, 50099, 0x7FFF, CONFIG_IDLE_POLL);
	bench_work(10);
	assert_int_equal(answered(), 0);
	ask(50000, 50099, 0x4FFF, CONFIG_IDLE_POLL);
	assert_int_equal(answered(), 0);
	assert_int_equal(bench->dataplane.workers[0]->addresses->channel_last, 0x7FFF);
}

static void expect_steered(
	uint16_t first, uint16_t last, uint16_t earlier_first, uint16_t earlier_last)
{
	for (int i = 0; i < 2; i++) {
		assert_int_equal(steered[i].relay_first, first);
		assert_int_equal(steered[i].relay_last, last);
		assert_int_equal(steered[i].earlier_first, earlier_first);
		assert_int_equal(steered[i].earlier_last, earlier_last);
	}
}

// The earlier range is served until the last allocation there has ended, and a minute at least.
static void earlier_allocations_are_served(void **state)
{
	(void)state;
	live(50007, true);
	set(60000, 60099);
	assert_true(relayed(60000) && relayed(60099) && relayed(50000) && relayed(50099));
	assert_false(relayed(50100) || relayed(59999) || relayed(60100) || relayed(49999));
	expect_steered(60000, 60099, 50000, 50099);
	pass(10 * SETTINGS_EARLIER_MS);
	assert_true(relayed(50007));
	live(60001, true); // one of the new range does not hold the old one
	live(50007, false);
	pass(2 * SETTINGS_LOOK_MS);
	assert_false(relayed(50007));
	assert_true(relayed(60001));
	expect_steered(60000, 60099, 60000, 60099);
}

// A reservation of before the change may still be claimed.
static void an_empty_earlier_range_stays_for_a_minute(void **state)
{
	(void)state;
	set(60000, 60099);
	pass(SETTINGS_EARLIER_MS / 2);
	live(50007, true);
	pass(SETTINGS_EARLIER_MS);
	assert_true(relayed(50007));
	live(50007, false);
	pass(2 * SETTINGS_LOOK_MS);
	assert_false(relayed(50007));
}

static void a_range_that_grows_has_no_earlier_one(void **state)
{
	(void)state;
	live(50007, true);
	set(49000, 51000);
	expect_steered(49000, 51000, 49000, 51000);
	// It shrinks again, around the allocation; then the range returns.
	set(50000, 50003);
	assert_true(relayed(50007) && relayed(51000));
	set(49000, 51000);
	assert_true(relayed(50007) && relayed(49000) && relayed(51000));
	expect_steered(49000, 51000, 49000, 51000);
}

static void two_earlier_ranges(void **state)
{
	(void)state;
	live(50007, true);
	set(60000, 60099);
	live(60001, true);
	set(61000, 61099);
	// Both live on: what is served now holds them both.
	assert_true(relayed(50007) && relayed(60001) && relayed(61000));
	expect_steered(61000, 61099, 50000, 60099);
	// Back to the first one, with the second still in use.
	set(50000, 50099);
	assert_true(relayed(50007) && relayed(60001));
	live(60001, false);
	pass(2 * SETTINGS_EARLIER_MS);
	assert_true(relayed(50007));
	assert_false(relayed(60001) || relayed(61000));
}

// Between the two lies the port that clients use.
static void earlier_ranges_never_hold_our_ports(void **state)
{
	(void)state;
	live(50007, true);
	set(2000, 2099);
	assert_false(relayed(3478));
	live(2001, true);
	ask(61000, 61099, 0x4FFF, CONFIG_IDLE_POLL);
	assert_int_equal(answered(), -EADDRINUSE);
	assert_true(relayed(50007) && relayed(2001));
	assert_false(relayed(3478) || relayed(61000));
	// One of the two has ended: then it goes.
	live(50007, false);
	set(61000, 61099);
	assert_true(relayed(2001) && relayed(61000));
	assert_false(relayed(3478) || relayed(50007));
}

static void a_refusing_kernel_changes_nothing(void **state)
{
	(void)state;
	set(50000, 50199); // so that there is something to go back to
	steer_fails_at = 1001;
	ask(60000, 60099, 0x4FFF, CONFIG_IDLE_POLL);
	assert_int_equal(answered(), -EPERM);
	assert_int_equal(bench_work(10), 0);
	assert_true(relayed(50150) && !relayed(60000));
	expect_steered(50000, 50199, 50000, 50199);
	assert_int_equal(bench->dataplane.workers[0]->addresses->relay_first, 50000);
}

static int ask_external(const char *listen, const char *external)
{
	struct api_external all[API_EXTERNAL_MAX] = {0};
	if (listen) {
		assert_int_equal(net_address_parse(listen, &all[0].listen), 0);
		assert_int_equal(net_address_parse(external, &all[0].external), 0);
	}
	assert_int_equal(bench_request(control, ++last_id, API_EXTERNAL_SET, all, sizeof(all)), 0);
	bench_work(10);
	struct api_frame frame = bench_answer(control);
	assert_int_equal(frame.header.id, last_id);
	assert_int_equal(frame.header.type, API_EXTERNAL_SET);
	return frame.header.length;
}

static void stun_is_switched_while_workers_run(void **state)
{
	(void)state;
	const struct api_stun stun = {.off_by_udp = 1};
	control = bench_connection(API_ROLE_CONTROL);
	assert_int_equal(bench_request(control, ++last_id, API_STUN_SET, &stun, sizeof(stun)), 0);
	bench_work(10);
	assert_int_equal(bench_answer(control).header.length, 0);
	assert_true(bench->dataplane.workers[0]->addresses->no_stun_by_udp);
	assert_false(bench->dataplane.workers[0]->addresses->no_stun_by_front);
	assert_int_equal(bench_request(control, ++last_id, API_STUN_SET, NULL, 0), -EBADMSG);
}

static void external_addresses_change_while_workers_run(void **state)
{
	(void)state;
	struct net_address want;
	struct worker **workers = bench->dataplane.workers;
	assert_int_equal(net_address_parse("10.0.0.5",
				 &bench->dataplane.publish.slots[0].addresses.listen[0]),
		0);
	assert_int_equal(net_address_parse("203.0.113.9", &want), 0);
	control = bench_connection(API_ROLE_CONTROL);
	assert_int_equal(ask_external("10.0.0.5", "203.0.113.9"), 0);
	// Other settings leave them alone.
	set(50000, 50199);
	for (unsigned w = 0; w < 2; w++) {
		assert_true(workers[w]->addresses->translated);
		assert_true(net_address_equal(&workers[w]->addresses->external[0], &want));
		assert_int_equal(workers[w]->addresses->relay_last, 50199);
	}
	// The same once more is nothing to do; nonsense changes nothing.
	const struct node_addresses *now = workers[0]->addresses;
	assert_int_equal(ask_external("10.0.0.5", "203.0.113.9"), 0);
	assert_int_equal(ask_external("10.0.0.6", "203.0.113.9"), -EINVAL);
	assert_int_equal(ask_external("10.0.0.5", "2001:db8::9"), -EINVAL);
	assert_ptr_equal(workers[0]->addresses, now);
	assert_int_equal(ask_external(NULL, NULL), 0);
	assert_false(workers[1]->addresses->translated);
}

// Every key of the file, as a hash that the same value gives.
static void config_keys_are_told_as_digests(void **state)
{
	(void)state;
	control = bench_connection(API_ROLE_CONTROL);
	assert_int_equal(bench_request(control, 5, API_CONFIG_KEYS, NULL, 0), 0);
	struct bench_reader reader = {.connection = control};
	struct api_frame frame;
	unsigned told = 0;
	while (bench_next(&reader, &frame) && frame.header.length != 0) {
		struct api_config_key item;
		uint8_t digest[CONFIG_DIGEST_SIZE];
		assert_int_equal(frame.size, sizeof(item));
		memcpy(&item, frame.payload, sizeof(item));
		int key = config_key_find(item.section, item.name);
		assert_true(key >= 0);
		config_key_digest((unsigned)key, &bench->config, bench->dataplane.tag_key, digest);
		assert_memory_equal(digest, item.digest, sizeof(digest));
		told++;
	}
	assert_int_equal(told, config_keys());
}

// ---- workers that read while main changes ----

enum { CHANGES = 2000 };

static _Atomic bool done;

static void *run_worker(void *argument)
{
	struct worker *worker = argument;
	const uint8_t always[4] = {10, 0, 0, 1}, never[4] = {11, 0, 0, 1};
	while (!atomic_load(&done)) {
		command_execute(worker, &worker->machine->lane, 0, 10);
		// Whichever table it is, it is whole: one rule in all of them, another in none.
		for (unsigned i = 0; worker->blocked && i < 8; i++)
			if (!guard_table_blocks(worker->blocked, always, NET_IPV4) ||
				guard_table_blocks(worker->blocked, never, NET_IPV4))
				abort();
		sched_yield();
	}
	return NULL;
}

static void take_reports(struct dataplane *dataplane)
{
	while (dataplane->publish.pending) {
		for (unsigned w = 0; w < dataplane->worker_count; w++) {
			struct command_lane *lane = &dataplane->workers[w]->machine->lane;
			struct command *command;
			while ((command = command_completed(lane)) != NULL) {
				publish_reported(dataplane);
				command_release(lane, command);
			}
		}
		sched_yield();
	}
}

static void workers_read_while_rules_change(void **state)
{
	struct dataplane *dataplane = &bench->dataplane;
	const struct command_request nobody = {0};
	struct api_guard_rule rule = {.action = API_GUARD_BLOCK, .origin = API_GUARD_ADDED};
	pthread_t threads[2];
	(void)state;
	assert_int_equal(net_prefix_parse("10.0.0.0/24", &rule.prefix), 0);
	dataplane->port_count = 0;
	atomic_store(&done, false);
	for (unsigned w = 0; w < 2; w++)
		assert_int_equal(
			pthread_create(&threads[w], NULL, run_worker, dataplane->workers[w]), 0);
	assert_int_equal(guard_set(dataplane, &rule, &nobody), 1);
	assert_int_equal(guard_set(dataplane, &rule, &nobody), -EAGAIN);
	take_reports(dataplane);
	assert_int_equal(net_prefix_parse("12.0.0.0/8", &rule.prefix), 0);
	for (unsigned i = 0; i < CHANGES; i++) {
		assert_int_equal(i & 1 ? guard_remove(dataplane, &rule.prefix, &nobody)
				       : guard_set(dataplane, &rule, &nobody),
			1);
		take_reports(dataplane);
		assert_null(dataplane->guard_rules->retired);
	}
	atomic_store(&done, true);
	for (unsigned w = 0; w < 2; w++) {
		pthread_join(threads[w], NULL);
		assert_ptr_equal(dataplane->workers[w]->blocked, dataplane->guard_rules->table);
	}
}

static void a_rule_that_a_program_refuses_changes_nothing(void **state)
{
	struct dataplane *dataplane = &bench->dataplane;
	const struct guard_rules *rules = dataplane->guard_rules;
	const struct command_request nobody = {0};
	struct api_guard_rule rule = {.action = API_GUARD_BLOCK, .origin = API_GUARD_ADDED};
	struct steer_guard_settings settings[2] = {0};
	(void)state;
	assert_int_equal(net_prefix_parse("10.0.0.0/24", &rule.prefix), 0);
	memset(rule_of_port, 0, sizeof(rule_of_port));
	for (unsigned p = 0; p < 2; p++)
		dataplane->ports[p].guard.settings = &settings[p];
	guard_full = &dataplane->ports[1].guard;
	assert_int_equal(guard_set(dataplane, &rule, &nobody), -ENOMEM);
	assert_int_equal(rules->count, 0);
	assert_int_equal(rule_of_port[0], STEER_RULE_NONE);

	guard_full = NULL;
	assert_int_equal(guard_set(dataplane, &rule, &nobody), 1);
	bench_work(COMMAND_SLOTS);
	const struct guard_table *table = rules->table;
	guard_full = &dataplane->ports[1].guard;
	rule.action = API_GUARD_ALLOW;
	assert_int_equal(guard_set(dataplane, &rule, &nobody), -ENOMEM);
	assert_int_equal(rules->rules[0].action, API_GUARD_BLOCK);
	assert_int_equal(rule_of_port[0], STEER_RULE_BLOCK);
	assert_int_equal(rule_of_port[1], STEER_RULE_BLOCK);
	assert_ptr_equal(rules->table, table);
	assert_int_equal(dataplane->publish.pending, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, up, down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(answered_when_all_workers_go_by_it),
		TEST(workers_read_while_rules_change),
		TEST(a_rule_that_a_program_refuses_changes_nothing),
		TEST(the_next_waits_for_the_slowest_worker),
		TEST(a_closed_connection_leaves_no_pending_change),
		TEST(nonsense_is_refused),
		TEST(channel_numbers_only_grow),
		TEST(earlier_allocations_are_served),
		TEST(an_empty_earlier_range_stays_for_a_minute),
		TEST(a_range_that_grows_has_no_earlier_one),
		TEST(two_earlier_ranges),
		TEST(earlier_ranges_never_hold_our_ports),
		TEST(a_refusing_kernel_changes_nothing),
		TEST(stun_is_switched_while_workers_run),
		TEST(external_addresses_change_while_workers_run),
		TEST(config_keys_are_told_as_digests),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
