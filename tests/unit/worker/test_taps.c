// SPDX-License-Identifier: BSD-3-Clause
// Frames for the kernel: which worker writes them, when, and that each lost one is counted. A pair
// of sockets plays the TAP.
// wrap: syscall
// wrap: read
// wrap: write
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "dataplane/table/spread_ports.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/handoff.h"
#include "dataplane/worker/taps.h"
#include "dataplane/worker/worker_machine.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <rte_mbuf.h>
#include <rte_ring.h>

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

static struct worker worker;
static int kernel;
static unsigned calls; // system calls that move frames
static bool refuses_aio;

long __real_syscall(long number, ...);
long __wrap_syscall(long number, long a, long b, long c);
long __wrap_syscall(long number, long a, long b, long c)
{
	calls += number == SYS_io_submit;
	errno = EAGAIN;
	return refuses_aio && number == SYS_io_setup ? -1 : __real_syscall(number, a, b, c);
}

ssize_t __real_read(int fd, void *bytes, size_t size);
ssize_t __wrap_read(int fd, void *bytes, size_t size);
ssize_t __wrap_read(int fd, void *bytes, size_t size)
{
	calls++;
	return __real_read(fd, bytes, size);
}

ssize_t __real_write(int fd, const void *bytes, size_t size);
ssize_t __wrap_write(int fd, const void *bytes, size_t size);
ssize_t __wrap_write(int fd, const void *bytes, size_t size)
{
	calls++;
	return __real_write(fd, bytes, size);
}

static int start_dpdk(void **state)
{
	(void)state;
	dpdk_env_start();
	worker.pool = rte_pktmbuf_pool_create(
		"taps", 1023, 0, PACKET_PRIVATE_SIZE, RTE_MBUF_DEFAULT_BUF_SIZE, SOCKET_ID_ANY);
	return worker.pool != NULL ? 0 : -1;
}

static int open_worker(void **state)
{
	(void)state;
	static const struct node_addresses addresses;
	static struct relay_ports relay_ports;
	int pair[2];
	worker = (struct worker){.pool = worker.pool,
		.addresses = &addresses,
		.relay_ports = &relay_ports,
		.machine = machine_create(NULL, NULL)};
	calls = 0;
	worker.machine->port_count = 1;
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair), 0);
	kernel = pair[1];
	return taps_add(worker.machine, 0, pair[0]);
}

static int close_worker(void **state)
{
	(void)state;
	machine_free(worker.machine);
	refuses_aio = false;
	return close(kernel);
}

static void receive_tcp(bool ipv6, unsigned source_port)
{
	uint8_t frame[74] = {
		[12] = ipv6 ? 0x86 : 0x08, [13] = ipv6 ? 0xDD : 0x00, ipv6 ? 0x60 : 0x45};
	const uint16_t ports[2] = {htons((uint16_t)source_port), htons(443)};
	frame[ipv6 ? 20 : 23] = IPPROTO_TCP;
	memcpy(frame + (ipv6 ? 54 : 34), ports, sizeof(ports));
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker.pool);
	rte_pktmbuf_append(mbuf, sizeof(frame));
	memcpy(rte_pktmbuf_mtod(mbuf, void *), frame, sizeof(frame));
	worker_to_kernel(&worker, mbuf, 0);
}

static void connections_from_one_queue_spread_over_the_workers(void **state)
{
	(void)state;
	struct worker_machine *machine = worker.machine;
	struct doorbell bell = {.fd = -1};
	static struct spread_ports spread;
	spread.ipv4 = spread.ipv6 = true;
	spread_ports_add(&spread, 444);
	machine->spread_tcp[0] = &spread;
	machine->worker_count = 4;
	for (unsigned w = 1; w < 4; w++) {
		machine->handed_out[w] = handoff_create();
		machine->handed_out[w]->bell = &bell;
	}
	for (unsigned i = 0; i < 400; i++)
		receive_tcp(i < 200, 40000 + 2 * i);
	machine_flush(&worker);
	assert_in_range(rte_ring_count(machine->kernel), 80, 120);
	for (unsigned w = 1; w < 4; w++)
		assert_in_range(rte_ring_count(machine->handed_out[w]->ring), 80, 120);
	// A port that the NIC spreads stays with the worker that has received it.
	const unsigned before = rte_ring_count(machine->kernel);
	spread_ports_add(&spread, 443);
	for (unsigned i = 0; i < 100; i++)
		receive_tcp(i % 2, 40000 + i);
	assert_int_equal(rte_ring_count(machine->kernel), before + 100);
	// That does not hold for a family whose addresses the NIC's key is not made for.
	spread.ipv6 = false;
	for (unsigned i = 0; i < 40; i++)
		receive_tcp(true, 40000 + i);
	assert_in_range(rte_ring_count(machine->kernel), before + 101, before + 120);
}

// Takes what the worker is about to transmit. Each frame must hold the number *next.
static void expect_transmitted(uint16_t port, unsigned *next)
{
	struct machine_transmit *transmit = &worker.machine->transmit[port];
	for (unsigned i = 0; i < transmit->count; i++, ++*next) {
		assert_int_equal(transmit->mbufs[i]->data_len, sizeof(*next));
		assert_memory_equal(
			rte_pktmbuf_mtod(transmit->mbufs[i], void *), next, sizeof(*next));
	}
	rte_pktmbuf_free_bulk(transmit->mbufs, transmit->count);
	transmit->count = 0;
}

// Moves 2,000 frames each way, in bursts of 20, and checks their order.
static void move_both_ways(void)
{
	const unsigned free_buffers = rte_mempool_avail_count(worker.pool);
	unsigned sent = 0, transmitted = 0, arrived = 0;
	uint8_t frame[80];
	for (uint64_t now = tsc_now(); sent < 2000; now += tsc_hz() / 1000) {
		for (unsigned i = 0; i < 20; i++, sent++) {
			receive_tcp(false, sent);
			assert_int_equal(send(kernel, &sent, sizeof(sent), 0), sizeof(sent));
		}
		while (taps_turn(&worker, now) > 0)
			expect_transmitted(0, &transmitted);
		for (; recv(kernel, frame, sizeof(frame), 0) > 0; arrived++)
			assert_int_equal(frame[34] << 8 | frame[35], arrived);
		assert_true(arrived == sent && transmitted == sent);
	}
	assert_int_equal(rte_mempool_avail_count(worker.pool), free_buffers);
}

static void a_burst_takes_one_system_call_for_both_directions(void **state)
{
	(void)state;
	move_both_ways();
	assert_in_range(calls, 100, 103); // the first burst teaches it the number of reads
}

static void frames_also_pass_without_aio(void **state)
{
	close_worker(state);
	refuses_aio = true;
	assert_int_equal(open_worker(state), 0);
	assert_int_equal(worker.machine->taps->ring_error, EAGAIN);
	move_both_ways();
}

// At a million packets a second, a nap takes 40 us of the budget of 200.
static void frames_wait_only_for_what_the_naps_leave_of_the_latency(void **state)
{
	(void)state;
	struct rest *rest = &worker.machine->rest;
	const uint64_t us = tsc_hz() / 1000000, now = tsc_now();
	rest->may_rest = true;
	gather_allow(&rest->gather, us, 200);
	rest->gather.gap = us;
	taps_turn(&worker, now);
	receive_tcp(false, 40000);
	assert_int_equal(taps_turn(&worker, now + 159 * us), 1);
	assert_int_equal(calls, 1);
	taps_turn(&worker, now + 160 * us);
	assert_int_equal(calls, 2);
	for (unsigned i = 0; i < 64; i++)
		receive_tcp(false, 40000);
	assert_int_equal(taps_turn(&worker, now + 161 * us), 64);
	rest->gather.gap = 5 * us;
	receive_tcp(false, 40000);
	taps_turn(&worker, now + 162 * us);
	assert_int_equal(calls, 4);
}

static void a_backlog_comes_before_the_next_batch(void **state)
{
	(void)state;
	const uint64_t now = tsc_now();
	worker.machine->queue_count = worker.machine->queues[0].full_bursts = 1;
	receive_tcp(false, 40000);
	assert_int_equal(taps_turn(&worker, now), 1);
	receive_tcp(false, 40000);
	assert_int_equal(taps_turn(&worker, now), 0);
	assert_int_equal(taps_turn(&worker, now + 4 * (tsc_now() - now)), 1);
	receive_tcp(false, 40000);
	worker.machine->queues[0].full_bursts = 0;
	assert_int_equal(taps_turn(&worker, now), 1);
}

static void each_lost_frame_is_counted(void **state)
{
	(void)state;
	const int least = 1;
	const uint64_t *drops = worker.stats.drop;
	unsigned arrived = 0;
	uint8_t byte;
	setsockopt(worker.machine->taps->queues[0], SOL_SOCKET, SO_SNDBUF, &least, sizeof(least));
	for (unsigned i = 0; i < 600; i++)
		receive_tcp(false, 40000);
	while (taps_turn(&worker, tsc_now()) > 0)
		;
	while (read(kernel, &byte, 1) == 1)
		arrived++;
	assert_true(
		arrived > 0 && drops[DROP_kernel_ring_full] > 0 && drops[DROP_no_kernel_path] > 0);
	assert_int_equal(arrived + drops[DROP_kernel_ring_full] + drops[DROP_no_kernel_path], 600);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(connections_from_one_queue_spread_over_the_workers,
			open_worker, close_worker),
		cmocka_unit_test_setup_teardown(
			a_backlog_comes_before_the_next_batch, open_worker, close_worker),
		cmocka_unit_test_setup_teardown(
			each_lost_frame_is_counted, open_worker, close_worker),
		cmocka_unit_test_setup_teardown(a_burst_takes_one_system_call_for_both_directions,
			open_worker, close_worker),
		cmocka_unit_test_setup_teardown(
			frames_also_pass_without_aio, open_worker, close_worker),
		cmocka_unit_test_setup_teardown(
			frames_wait_only_for_what_the_naps_leave_of_the_latency, open_worker,
			close_worker),
	};
	return cmocka_run_group_tests(tests, start_dpdk, NULL);
}
