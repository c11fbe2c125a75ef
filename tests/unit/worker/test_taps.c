// SPDX-License-Identifier: BSD-3-Clause
// Frames for the kernel: which worker writes them, when, and that each lost one is counted. A pair
// of sockets plays the TAP.
#include "dataplane/table/tsc.h"
#include "dataplane/worker/handoff.h"
#include "dataplane/worker/taps.h"
#include "dataplane/worker/worker_machine.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <rte_mbuf.h>
#include <rte_ring.h>

#include <netinet/in.h>
#include <sys/socket.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

static struct worker worker;
static int kernel;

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
	int pair[2];
	worker = (struct worker){.pool = worker.pool, .machine = machine_create(NULL, NULL)};
	worker.machine->port_count = 1;
	assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair), 0);
	kernel = pair[1];
	return taps_add(worker.machine, 0, pair[0]);
}

static int close_worker(void **state)
{
	(void)state;
	machine_free(worker.machine);
	return close(kernel);
}

static void receive_tcp(bool ipv6, unsigned source_port)
{
	uint8_t frame[74] = {[12] = ipv6 ? 0x86 : 0x08, [13] = ipv6 ? 0xDD : 0x00};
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
	};
	return cmocka_run_group_tests(tests, start_dpdk, NULL);
}
