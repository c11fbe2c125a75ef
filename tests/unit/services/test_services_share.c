// SPDX-License-Identifier: BSD-3-Clause
// One network floods a store for as long as letters are kept, on a virtual clock. Other floods are
// counted.
// wrap: server_time wrap: server_refuse wrap: server_refuse_store
// wrap: control_link_send_forward
#include "services/server.h"

#include "services/control_link.h"
#include "services/forward_flow.h"

#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

enum { FLOODER = 1, OTHER, STEP_S = 600, DAY_S = 86400 };

static struct server server;
static uint32_t now = 1800000000;
static unsigned refusal;

uint32_t __wrap_server_time(void);
uint32_t __wrap_server_time(void)
{
	return now;
}

__typeof__(server_refuse) __wrap_server_refuse;
void __wrap_server_refuse(const struct server *by, struct exchange *exchange, unsigned status,
	unsigned reason, uint32_t detail)
{
	(void)by, (void)exchange, (void)reason, (void)detail;
	refusal = status;
}

__typeof__(server_refuse_store) __wrap_server_refuse_store;
void __wrap_server_refuse_store(const struct server *by, struct exchange *exchange, int result)
{
	(void)by, (void)exchange, (void)result;
	refusal = 507;
}

static bool takes(uint64_t source, uint32_t kib, enum room room)
{
	// Its time is over, so it counts nothing.
	static const uint8_t credit[SERVICES_CREDIT_SIZE] = {[12] = 1};
	struct exchange exchange = {.source = source};
	return credit_take(&server, &exchange, credit, kib, room);
}

static void flood(enum room room, uint64_t whole, uint32_t kib)
{
	uint64_t left = whole;
	server = (struct server){.settings.source_mib = 4096};
	assert_int_equal(
		budget_open(&server.credits, 1) | budget_open(&server.sources, 1 << 16), 0);
	memset(server.sources.key, 0, sizeof(server.sources.key));
	for (unsigned step = 0; step < 30 * DAY_S / STEP_S; step++) {
		now += STEP_S;
		// Prekeys and deleted letters take space that the store does not count as held.
		credit_set_daily_share(&server, room, left, 0);
		while (left >= kib && takes(FLOODER, kib, room))
			left -= kib;
		if (step == 0)
			assert_in_range(whole - left, whole / 5, whole / 4);
	}
	assert_int_equal(refusal, 429);
	assert_in_range(left, whole / 10, whole / 5);
	assert_true(takes(OTHER, kib, room));

	// A full store still gives out prekeys, and forgets the flooder.
	credit_set_daily_share(&server, room, 0, whole);
	now += 27 * 3600;
	for (unsigned i = 0; i < 60; i++)
		budget_sweep(&server.sources, now, 1 << 25);
	assert_true(sodium_is_zero(
		(const uint8_t *)server.sources.places, sizeof(*server.sources.places) << 16));
	assert_false(takes(OTHER, 1, room));
	assert_int_equal(refusal, 507);
	assert_true(takes(OTHER, 4, ROOM_NONE));
	budget_close(&server.credits);
	budget_close(&server.sources);
}

static void test_letters(void **state)
{
	(void)state;
	flood(ROOM_LETTERS, 30 << 10, 16);
	flood(ROOM_LETTERS, 4 << 20, 1024);
}

static void test_files(void **state)
{
	(void)state;
	flood(ROOM_FILES, 24 << 10, 64);
	flood(ROOM_FILES, 100 << 20, 4096);
}

// Returns the KiB that the first networks of 2001:db8:N::/48 can store at once.
static uint64_t stored_from(uint8_t n, unsigned networks, enum room room)
{
	uint64_t kib = 0;
	for (unsigned i = 0; i < networks; i++) {
		const uint8_t bytes[16] = {0x20, 0x01, 0x0D, 0xB8, 0, n, (uint8_t)i};
		const struct net_address address = net_address_v6(bytes);
		while (takes(http_source(&address), 64, room))
			kib += 64;
	}
	return kib;
}

static void all_networks_of_a_48_get_two_shares(void **state)
{
	enum { WHOLE = 1 << 20 };
	(void)state;
	for (enum room room = 0; room < ROOMS; room++) {
		server = (struct server){.settings.source_mib = 4096};
		assert_int_equal(
			budget_open(&server.credits, 1) | budget_open(&server.sources, 1 << 16), 0);
		memset(server.sources.key, 0, sizeof(server.sources.key));
		credit_set_daily_share(&server, room, WHOLE, 0);
		assert_in_range(stored_from(1, 1, room), WHOLE / 4 - 128, WHOLE / 4);
		assert_in_range(stored_from(1, 256, room), WHOLE / 4 - 128, WHOLE / 4);
		assert_int_equal(refusal, 429);
		assert_in_range(stored_from(2, 256, room), WHOLE / 2 - 256, WHOLE / 2);

		// Further /48s get only what was free, although the space is not measured again.
		assert_in_range(stored_from(4, 256, room) + stored_from(5, 256, room), 0, 512);

		// A neighbour of the flooders still fetches prekeys. A refund reaches the /48.
		struct net_address address =
			net_address_v6((const uint8_t[16]){0x20, 0x01, 0x0D, 0xB8, 0, 2, 255});
		assert_true(takes(http_source(&address), 64, ROOM_NONE));
		address.bytes[5] = 3;
		struct exchange exchange = {.source = http_source(&address)};
		for (unsigned i = 0; i < 8; i++) {
			credit_set_daily_share(&server, room, 2 * WHOLE, 0);
			assert_true(credit_take(&server, &exchange, NULL, WHOLE / 4, room));
			credit_refund(&server, &exchange, NULL, WHOLE / 4);
		}
		budget_close(&server.credits);
		budget_close(&server.sources);
	}
}

static void one_network_leaves_letters_to_its_relays_other_clients(void **state)
{
	enum { FORWARDER = 3 };
	static const uint8_t target[SERVICES_RELAY_ID_SIZE];
	struct exchange exchange = {.source = FORWARDER, .hops = 1};
	(void)state;
	server = (struct server){.settings.source_mib = 4096}; // plays both relays
	assert_int_equal(
		budget_open(&server.sources, 1) | budget_open(&server.targets, 1 << 16), 0);
	memset(server.targets.key, 0, sizeof(server.targets.key));
	credit_set_daily_share(&server, ROOM_LETTERS, 1 << 20, 0);
	for (unsigned hour = 0; hour < 48; hour++, now += 3600) {
		while (credit_charge_target(&server, FLOODER, target, 0)) {
			assert_true(credit_take(&server, &exchange, NULL, 1024, ROOM_LETTERS));
			credit_charge_target(&server, FLOODER, target, exchange.cost);
		}
		assert_true(credit_charge_target(&server, OTHER, target, 0));
		assert_true(credit_take(&server, &exchange, NULL, 16, ROOM_LETTERS));
	}
	budget_close(&server.sources);
	budget_close(&server.targets);
}

static void a_pull_that_may_not_wait_is_counted(void **state)
{
	enum { MOST = 4096 };
	static const uint8_t zeros[64];
	static struct exchange waiters[MOST];
	const struct services_pull pull = {.cookie = zeros,
		.count = 1,
		.wait = 1,
		.most = 1,
		.queues = {{.address = zeros, .key = zeros}}};
	uint8_t body[512];
	struct exchange last = {
		.body = body, .size = services_pull_build(body, sizeof(body), &pull)};
	uv_loop_t loop = {0};
	(void)state;
	server = (struct server){.loop = &loop};
	assert_int_equal(waiting_open(&server), 0);
	for (unsigned i = 0; i < MOST; i++) {
		waiters[i].server = &server;
		assert_true(waiting_add(&server, &waiters[i], &pull));
	}
	refusal = 0;
	letters_run_pull(&server, &last);
	assert_int_equal(refusal, 429);
	assert_int_equal(server.counters[SERVICES_COUNT_waiting_full], 1);
	for (unsigned i = 0; i < MOST; i++)
		waiting_remove(&waiters[i]);
	free(server.waiting);
}

__typeof__(control_link_send_forward) __wrap_control_link_send_forward;
void __wrap_control_link_send_forward(const struct control_link *control, const uint8_t *relay,
	const struct trunk_forward *message)
{
	(void)control, (void)relay;
	refusal = message->kind == FORWARD_REFUSAL ? message->number : 0;
}

static void a_forwarded_request_beyond_the_share_is_counted(void **state)
{
	enum { MOST = 128 };
	static const uint8_t bytes[FORWARD_PIECE];
	uv_loop_t loop = {0};
	(void)state;
	server = (struct server){.loop = &loop};
	assert_int_equal(target_open(&server), 0);
	for (uint64_t i = 0; i <= MOST; i++) {
		const struct trunk_forward piece = {.transaction = (const uint8_t *)&i,
			.kind = FORWARD_REQUEST,
			.total = 2 * FORWARD_PIECE,
			.bytes = bytes};
		target_take_forward(&server, &(struct forward_sender){.is_peer = 1}, &piece);
		assert_int_equal(refusal, i == MOST ? NATIVE_REFUSED_BUSY : 0);
		assert_int_equal(server.counters[SERVICES_COUNT_forwards_busy], i == MOST);
	}
	target_close(&server);
}

static void begin_request(uint64_t number)
{
	static const uint8_t bytes[FORWARD_PIECE];
	target_take_forward(&server,
		&(struct forward_sender){.is_peer = 1, .relay = {0, (uint8_t)(number / 100)}},
		&(struct trunk_forward){.transaction = (const uint8_t *)&number,
			.kind = FORWARD_REQUEST,
			.total = 2 * FORWARD_PIECE,
			.bytes = bytes});
}

// Counts the instructions for a piece of the oldest request, in a child process.
static unsigned count_instructions(void)
{
	unsigned count = 0;
	int status = 0;
	const pid_t child = fork();
	if (child == 0) {
		if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) == 0 && raise(SIGSTOP) == 0)
			begin_request(0);
		raise(SIGKILL);
	}
	for (; waitpid(child, &status, 0) == child && WIFSTOPPED(status); count++)
		if (count > 0 && WSTOPSIG(status) != SIGTRAP)
			kill(child, SIGKILL);
		else
			assert_int_equal(ptrace(PTRACE_SINGLESTEP, child, NULL, NULL), 0);
	return count;
}

static void a_piece_costs_little_more_among_ten_times_the_requests(void **state)
{
	uv_loop_t loop = {0};
	unsigned few = 0;
	(void)state;
	server = (struct server){.loop = &loop};
	assert_int_equal(target_open(&server), 0);
	for (unsigned i = 0; i < 2000; i++) {
		begin_request(i);
		assert_int_equal(refusal, 0);
		if (i == 200)
			few = count_instructions();
	}
	const unsigned many = count_instructions();
	print_message("%u and %u instructions\n", few, many);
	assert_in_range(many, 1, 2 * few);
	target_close(&server);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_pull_that_may_not_wait_is_counted),
		cmocka_unit_test(a_forwarded_request_beyond_the_share_is_counted),
		cmocka_unit_test(a_piece_costs_little_more_among_ten_times_the_requests),
		cmocka_unit_test(one_network_leaves_letters_to_its_relays_other_clients),
		cmocka_unit_test(all_networks_of_a_48_get_two_shares),
		cmocka_unit_test(test_letters), cmocka_unit_test(test_files)};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
