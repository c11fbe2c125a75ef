// SPDX-License-Identifier: BSD-3-Clause
// One driver for all cores, with real sockets: in a network namespace of its own, whose addresses
// and routes change under it. Needs root. The sockets, deadlines and bursts of a core are in
// test_phone_driver.c, which runs on the same driver.
#include "endpoint/driver.h"
#include "endpoint/io/family_sockets.h"
#include "endpoint/io/socket_address.h"

#include <linux/in6.h>
#include <netinet/in.h>
#include <uv.h>

#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

enum { WAIT_MS = 30000, BULK = 1200 };

static uv_loop_t loop;
static struct core_io *io;
static struct family_sockets sockets;
static unsigned changes, moves, unreachable, received, closed;
static unsigned losses;   // changes after which IPv4 had no way
static unsigned in_order; // datagrams of BULK bytes
static struct udp_error error;

static void on_receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	(void)context, (void)socket, (void)source;
	if (size == BULK)
		in_order += data[0] == (uint8_t)in_order;
	received++;
}

static void on_unreachable(void *context, unsigned socket, const struct udp_error *told)
{
	(void)context, (void)socket;
	error = *told;
	unreachable++;
}

static uint64_t on_tick(void *context)
{
	(void)context;
	return ENDPOINT_NEVER;
}

static void on_network(void *context)
{
	(void)context;
	changes++;
	if (family_sockets_moved(&sockets))
		moves++;
	losses += sockets.lost[0];
}

static void on_closed(void *context)
{
	(void)context;
	closed++;
}

static const struct core_io_calls calls = {on_receive, NULL, on_unreachable, on_tick, on_network};

static void command(const char *line)
{
	if (system(line) != 0)
		fail_msg("failed: %s", line);
}

static void run_for(unsigned ms)
{
	uint64_t end = core_io_now().monotonic_ms + ms;

	while (core_io_now().monotonic_ms < end) {
		uv_run(&loop, UV_RUN_NOWAIT);
		usleep(500);
	}
}

static void wait_for_count(const unsigned *count, unsigned least, const char *name, int line)
{
	uint64_t end = core_io_now().monotonic_ms + WAIT_MS;

	while (*count < least && core_io_now().monotonic_ms < end) {
		uv_run(&loop, UV_RUN_NOWAIT);
		usleep(500);
	}
	if (*count < least)
		fail_msg("line %d: %s is %u; expected at least %u", line, name, *count, least);
}

#define run_until(count, least) wait_for_count(count, least, #count, __LINE__)

// A host with an address of each family on a link, and another address that it may move to.
static int make(void **state)
{
	(void)state;
	if (unshare(CLONE_NEWNET) != 0)
		return -1;
	command("ip link set lo up && ip link add lan type veth peer far && ip link set lan up && "
		"ip link set far up && "
		"ip address add 192.0.2.1/24 dev lan && ip address add 2001:db8::1/64 dev lan "
		"nodad");
	changes = moves = losses = unreachable = received = closed = 0;
	uv_loop_init(&loop);
	io = core_io_create(&loop, &calls, NULL);
	return family_sockets_open(&sockets, io, true, true);
}

static int unmake(void **state)
{
	(void)state;
	core_io_close(io, on_closed);
	uv_run(&loop, UV_RUN_DEFAULT);
	return closed == 1 && uv_loop_close(&loop) == 0 ? 0 : -1;
}

static const struct endpoint_transport relay4 = {4, {192, 0, 2, 9}, 3478};
static const struct endpoint_transport relay6 = {6, {0x20, 0x01, 0x0d, 0xb8, [15] = 9}, 3478};

static void say(const struct endpoint_transport *destination)
{
	family_sockets_send(&sockets, destination, (const uint8_t *)"hello", 5);
}

// ---- changes of the network ----

static void a_change_of_either_family_is_noticed(void **state)
{
	(void)state;
	say(&relay6);
	say(&relay4); // the last one is not the only one that counts
	run_for(120);
	assert_int_equal(moves, 0);
	command("ip address add 2001:db8::2/64 dev lan nodad && ip address del 2001:db8::1/64 dev "
		"lan");
	run_until(&moves, 1);
	run_for(120);
	assert_int_equal(moves, 1);
	command("ip address add 192.0.2.2/24 dev lan && ip address del 192.0.2.1/24 dev lan && "
		"ip address add 192.0.2.2/24 dev lan 2>&- || true");
	run_until(&moves, 2);
}

static void the_only_network_comes_back_with_the_same_address(void **state)
{
	(void)state;
	say(&relay4);
	run_for(120);
	command("ip link set lan down");
	// The count of changes proves nothing: the kernel may tell late that the link came up.
	run_until(&losses, 1);
	assert_int_equal(moves, 0); // there is nowhere to go
	command("ip link set lan up");
	run_until(&moves, 1);
}

static void a_network_that_never_rests_is_looked_at(void **state)
{
	(void)state;
	say(&relay4);
	pid_t restless = fork();
	if (restless == 0) {
		setpgid(0, 0);
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		execl("/bin/sh", "sh", "-c",
			"ip address add 192.0.2.2/24 dev lan; ip address del 192.0.2.1/24 dev lan; "
			"ip address add 192.0.2.2/24 dev lan 2>&-; "
			"i=0; while :; do "
			"ip link set lan mtu $((1400 + (i += 1) % 90)); done",
			NULL);
		_exit(1);
	}
	run_until(&changes, 5);
	run_until(&moves, 1);
	assert_int_equal(waitpid(restless, NULL, WNOHANG), 0); // it has not ended by then
	kill(-restless, SIGKILL);
	assert_int_equal(waitpid(restless, NULL, 0), restless);
}

static void a_flood_of_changes_does_not_end_the_watch(void **state)
{
	(void)state;
	say(&relay4);
	run_for(120);
	// More than the socket holds, while nobody reads it.
	command("(for i in $(seq 600); do echo route add 198.51.100.$((i % 250))/32 dev lan; "
		"echo route del 198.51.100.$((i % 250))/32 dev lan; done) | ip -force -batch - ");
	run_until(&changes, 1);
	run_for(120);
	changes = 0;
	command("ip link set lan mtu 1400");
	run_until(&changes, 1);
}

// ---- sockets ----

static void ipv6_sockets_prefer_temporary_addresses(void **state)
{
	int preferences = 0;
	socklen_t size = sizeof(preferences);

	(void)state;
	assert_int_equal(getsockopt(core_io_descriptor(io, 1), IPPROTO_IPV6, IPV6_ADDR_PREFERENCES,
				 &preferences, &size),
		0);
	assert_true((preferences & IPV6_PREFER_SRC_TMP) != 0);
}

static void errors_come_to_probing_sockets_alone(void **state)
{
	const struct udp_socket_options options = {.family = 4, .probing = true};
	const struct endpoint_transport nobody = {4, {127, 0, 0, 1}, 9};

	(void)state;
	int number = core_io_open(io, CORE_IO_ANY, &options);
	assert_int_equal(number, 2);
	say(&nobody);
	assert_int_equal(core_io_send(io, 2, &nobody, "hello", 5, 0), 0);
	run_until(&unreachable, 1);
	assert_int_equal(error.destination.port, 9);
	assert_int_equal(error.from.address[0], 127);
	assert_false(error.expired);
	// It goes on to receive.
	struct endpoint_transport self = {4, {127, 0, 0, 1}, core_io_port(io, 2)};
	say(&self);
	run_until(&received, 1);
	run_for(20);
	assert_int_equal(unreachable, 1);
	assert_int_equal(core_io_send(io, 2, &self, (uint8_t[60000]){0}, 60000, 0), 0);
	run_for(20);
	assert_int_equal(received, 1); // longer than any message
}

static void many_at_once_arrive_one_by_one(void **state)
{
	uint8_t datagram[BULK] = {0};

	(void)state;
	in_order = 0;
	// Again when the kernel puts them together.
	for (unsigned round = 1; round <= 2; round++) {
		const struct endpoint_transport self = {4, {127, 0, 0, 1}, core_io_port(io, 0)};
		for (unsigned i = 0; i < 120; i++) {
			datagram[0] = (uint8_t)((round - 1) * 120 + i);
			core_io_send_bulk(io, 0, &self, datagram, BULK);
		}
		core_io_send_bulk(io, 0, &self, datagram, 700);
		core_io_send_bulk(io, 0, &self, datagram, 800);
		run_until(&received, 122 * round);
		assert_int_equal(in_order, 120 * round);
	}
}

// ---- the endpoint on it ----

static void a_relay_is_reached_by_a_family_that_is_named_later(void **state)
{
	const struct endpoint_transport at4 = {4, {192, 0, 2, 9}, 3478};
	const struct udp_socket_options options = {.family = 6};
	struct endpoint_driver *driver;
	struct endpoint_config config = {.relays = {at4}, .relay_count = 1};

	(void)state;
	memset(config.delivery_seed, 1, sizeof(config.delivery_seed));
	int relay = core_io_open(io, CORE_IO_ANY, &options);
	assert_true(relay >= 0);
	assert_int_equal(endpoint_driver_create(&driver, &loop, &config, NULL, NULL), 0);
	endpoint_register(endpoint_driver_core(driver), endpoint_driver_now());
	run_for(20);
	assert_int_equal(received, 0);
	const struct endpoint_transport at6 = {6, {[15] = 1}, core_io_port(io, (unsigned)relay)};
	assert_int_equal(
		endpoint_set_relays(endpoint_driver_core(driver), &at6, 1, endpoint_driver_now()),
		0);
	run_until(&received, 1);
	endpoint_driver_close(driver, on_closed, NULL);
	run_until(&closed, 1);
	closed = 0;
}

// ---- deadlines ----

enum { SLOW_TICKS = 50, SLOW_MS = 3 };

static unsigned ticks, ticks_unread;

// Works for longer than the other core has to wait.
static uint64_t tick_slowly(void *context)
{
	(void)context;
	usleep(SLOW_MS * 1000);
	ticks_unread += received == 0;
	return ++ticks < SLOW_TICKS ? core_io_now().monotonic_ms + 1 : ENDPOINT_NEVER;
}

static void sockets_are_read_while_two_cores_are_always_due(void **state)
{
	(void)state;
	static const struct core_io_calls slow = {.tick = tick_slowly};
	struct core_io *cores[2];

	say(&(struct endpoint_transport){4, {127, 0, 0, 1}, core_io_port(io, 0)});
	for (unsigned i = 0; i < 2; i++) {
		cores[i] = core_io_create(&loop, &slow, NULL);
		core_io_deadline(cores[i], 0);
	}
	uv_run(&loop, UV_RUN_NOWAIT);
	const unsigned ticks_of_one_turn = ticks;
	run_until(&ticks, SLOW_TICKS);
	for (unsigned i = 0; i < 2; i++)
		core_io_close(cores[i], on_closed);
	run_until(&closed, 2);
	closed = 0;
	assert_int_equal(ticks_of_one_turn, 2);
	assert_true(ticks_unread < SLOW_TICKS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_change_of_either_family_is_noticed, make, unmake),
		cmocka_unit_test_setup_teardown(
			the_only_network_comes_back_with_the_same_address, make, unmake),
		cmocka_unit_test_setup_teardown(
			a_network_that_never_rests_is_looked_at, make, unmake),
		cmocka_unit_test_setup_teardown(
			a_flood_of_changes_does_not_end_the_watch, make, unmake),
		cmocka_unit_test_setup_teardown(
			ipv6_sockets_prefer_temporary_addresses, make, unmake),
		cmocka_unit_test_setup_teardown(errors_come_to_probing_sockets_alone, make, unmake),
		cmocka_unit_test_setup_teardown(many_at_once_arrive_one_by_one, make, unmake),
		cmocka_unit_test_setup_teardown(
			a_relay_is_reached_by_a_family_that_is_named_later, make, unmake),
		cmocka_unit_test_setup_teardown(
			sockets_are_read_while_two_cores_are_always_due, make, unmake),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
