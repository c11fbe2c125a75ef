// SPDX-License-Identifier: BSD-3-Clause
// A worker wipes the buffers that rest, and frees none of them twice. Two drivers are modelled:
// - A PCI driver's vector path frees old buffers in batches, and leaves their pointers in its ring.
//   Its cleanup frees every pointer there, as iavf's does in DPDK 22.11.
// - The AF_XDP driver frees what it has sent at its next call.
// wrap: rte_eth_tx_done_cleanup
#define DPDK_ENV_MIB "512"

#include "dataplane/port/scrub.h"
#include "dataplane/server/pool.h"
#include "dataplane/stage/burst.h"
#include "dataplane/table/tsc.h"
#include "dataplane/worker/worker_machine.h"
#include "tests/unit/fixtures/dpdk_env.h"

#include <rte_ethdev.h>

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { BUFFERS = 4000, ROOM = 2176, RING = 1024, BATCH = 32, PACKETS = 1500, SIZE = 60 };

static struct worker_machine machine;
static struct worker worker = {.machine = &machine};
static uint64_t clock_ms;
static struct driver {
	struct rte_mbuf *ring[RING];
	unsigned sent, freed, empty_bursts;
} driver;

static void free_oldest(unsigned count)
{
	while (count--)
		rte_pktmbuf_free(driver.ring[driver.freed++ % RING]);
}

static uint16_t transmit(void *queue, struct rte_mbuf **mbufs, uint16_t count)
{
	(void)queue;
	driver.empty_bursts += count == 0;
	if (!machine.transmit[0].keeps)
		free_oldest(driver.sent - driver.freed);
	else if (driver.sent - driver.freed > RING - BATCH)
		free_oldest(BATCH);
	for (unsigned i = 0; i < count; i++)
		driver.ring[driver.sent++ % RING] = mbufs[i];
	return count;
}

int __wrap_rte_eth_tx_done_cleanup(uint16_t port, uint16_t queue, uint32_t most);
int __wrap_rte_eth_tx_done_cleanup(uint16_t port, uint16_t queue, uint32_t most)
{
	(void)queue, (void)most;
	if (!machine.transmit[port].keeps)
		return -ENOTSUP;
	for (unsigned i = 0; i < RING; i++) {
		rte_pktmbuf_free(driver.ring[i]);
		driver.ring[i] = NULL;
	}
	driver.freed = driver.sent;
	return 0;
}

static bool is_clean(const struct rte_mbuf *mbuf)
{
	static const uint8_t zeros[ROOM];
	return memcmp(mbuf->buf_addr, zeros, mbuf->buf_len) == 0;
}

static void expect_clean(struct rte_mempool *pool, void *context, void *object, unsigned index)
{
	(void)pool, (void)context, (void)index;
	assert_true(is_clean(object));
}

static void turn(bool had_packets)
{
	launder_turn(&worker, &machine.launder, clock_ms * (tsc_hz() / 1000), had_packets);
}

// Lets two seconds without a packet pass. The worker wakes as rest.c would wake it. Returns how
// often.
static unsigned keep_silent(void)
{
	unsigned wakes = 0;
	turn(true);
	for (const uint64_t end = clock_ms + 2000; clock_ms < end; wakes++) {
		clock_ms += launder_is_walking(&machine) ? REST_LAUNDER_MS : REST_SLEEP_MS;
		turn(false);
	}
	assert_int_equal(machine.launder.rounds_due, 0);
	assert_false(launder_is_walking(&machine));
	rte_mempool_obj_iter(worker.pool, expect_clean, NULL);
	return wakes;
}

static void send_packets(unsigned packets)
{
	while (packets--) {
		struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker.pool);
		memset(rte_pktmbuf_append(mbuf, SIZE), 0xEE, SIZE);
		worker_transmit(&worker, &mbuf, 1, 0);
		machine_flush_port(&worker, 0);
	}
}

static void send_and_pause(bool pci)
{
	machine.transmit[0] = (struct machine_transmit){.own = true, .keeps = pci, .xdp = !pci};
	send_packets(PACKETS);
	assert_int_equal(driver.sent, PACKETS);
	keep_silent();
	unsigned free_buffers = 0;
	while (rte_pktmbuf_alloc(worker.pool) != NULL)
		free_buffers++;
	assert_int_equal(free_buffers + driver.sent - driver.freed, BUFFERS);
}

static void buffers_are_wiped_in_the_ring_of_a_pci_driver(void **state)
{
	(void)state;
	send_and_pause(true);
	assert_int_equal(driver.empty_bursts, 0);
}

static void the_af_xdp_driver_gives_its_buffers_back(void **state)
{
	(void)state;
	send_and_pause(false);
	assert_int_equal(driver.freed, PACKETS);
}

static struct rte_mbuf *use_a_buffer(void)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker.pool);
	memset(mbuf->buf_addr, 0xEE, mbuf->buf_len);
	rte_pktmbuf_free(mbuf);
	assert_false(is_clean(mbuf));
	return mbuf;
}

static void only_used_buffers_are_wiped_again(void **state)
{
	const uint64_t *wiped = &worker.stats.event[EVENT_laundered_buffers];
	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		const uint64_t before = *wiped;
		use_a_buffer();
		assert_in_range(keep_silent(), 2000 / REST_SLEEP_MS, 250);
		assert_int_equal(*wiped - before, 1);
	}
}

// Each millisecond has a turn, in which the queue receives so many packets.
static void receive_for(unsigned ms, unsigned packets)
{
	while (ms--) {
		clock_ms++;
		machine.queues[0].rate.in_interval += packets;
		turn(true);
	}
}

static void free_buffers_are_wiped_under_load(void **state)
{
	(void)state;
	struct rte_mbuf *mbuf = use_a_buffer();
	receive_for(2 * LAUNDER_PERIOD_MS, 1000);
	assert_true(is_clean(mbuf));
}

static void a_queue_is_busy_while_its_ring_turns_within_a_period(void **state)
{
	(void)state;
	receive_for(3 * LAUNDER_PERIOD_MS, 16);
	assert_false(machine.queues[0].rate.busy);
	receive_for(9, 1000);
	for (unsigned ms = 0; ms < 3 * LAUNDER_PERIOD_MS; ms++) {
		assert_true(machine.queues[0].rate.busy);
		receive_for(1, 17);
	}
	receive_for(2 * LAUNDER_PERIOD_MS, 1);
	assert_false(machine.queues[0].rate.busy);
}

static struct rte_mbuf *post_a_dirty_buffer(void)
{
	struct rte_mbuf *mbuf = use_a_buffer();
	scrub_poll_begin(worker.id, 0, true);
	assert_ptr_equal(rte_pktmbuf_alloc(worker.pool), mbuf);
	scrub_poll_end();
	return mbuf;
}

static void a_ring_that_may_hold_new_packets_is_left_alone(void **state)
{
	(void)state;
	machine.queues[0].rate.zero_copy = true;
	struct rte_mbuf *mbuf = post_a_dirty_buffer();
	receive_for(4 * LAUNDER_PERIOD_MS, LAUNDER_QUIET);
	assert_false(is_clean(mbuf));
	// Behind the TSC, each turn seems to have been interrupted.
	const uint64_t ahead = clock_ms;
	clock_ms = machine.launder.next = machine.launder.next_round = 0;
	receive_for(4 * LAUNDER_PERIOD_MS, 0);
	assert_false(is_clean(mbuf));
	clock_ms = ahead;
	receive_for(4 * LAUNDER_PERIOD_MS, 1);
	assert_true(is_clean(mbuf));
}

static void a_zero_copy_queue_is_busy_only_at_a_high_rate(void **state)
{
	(void)state;
	machine.queues[0].rate.zero_copy = true;
	receive_for(3 * LAUNDER_PERIOD_MS, 260);
	assert_false(machine.queues[0].rate.busy);
	receive_for(3 * LAUNDER_PERIOD_MS, 265);
	assert_true(machine.queues[0].rate.busy);
}

static bool holds_old_bytes(const void *memory, size_t size)
{
	static const uint8_t old[] = {0xEE, 0xEE, 0xEE, 0xEE, 0xEE, 0xEE, 0xEE, 0xEE};
	return memmem(memory, size, old, sizeof(old)) != NULL;
}

// The queue is busy again before the worker has seen it empty.
static void saved_words_are_kept_until_the_ring_has_turned(void **state)
{
	const struct ring_wipe *wipe = &machine.launder.sweep.wipe;
	(void)state;
	struct rte_mbuf *mbuf = post_a_dirty_buffer();
	for (unsigned ms = 0; ms < 4 * LAUNDER_PERIOD_MS && wipe->count == 0; ms++)
		receive_for(1, 1);
	assert_false(holds_old_bytes(mbuf->buf_addr, mbuf->buf_len));
	receive_for(4096 / LAUNDER_QUIET, LAUNDER_QUIET);
	assert_int_equal(wipe->count, 1);
	assert_true(holds_old_bytes(wipe, sizeof(*wipe)));
	receive_for(LAUNDER_PERIOD_MS, LAUNDER_QUIET);
	assert_false(holds_old_bytes(wipe, sizeof(*wipe)));
}

// ---- the pool of 32 workers with two NICs ----

struct shape {
	unsigned buffers;
	uint16_t room;
	unsigned flags;
};

// The buffers are small, so that the test needs little memory.
static struct shape large_scrubbed = {504000, 192, POOL_SCRUBBED}, large_plain = {504000, 192, 0};

static void a_large_pool_is_clean_after_two_seconds(void **state)
{
	const struct shape *shape = *state;
	for (unsigned delay = 0; delay < 2 * LAUNDER_PERIOD_MS; delay += 400) {
		receive_for(delay, 1);
		use_a_buffer();
		if (shape->flags & POOL_SCRUBBED)
			send_packets(RING);
		receive_for(2000, 1);
		rte_mempool_obj_iter(worker.pool, expect_clean, NULL);
	}
}

static void a_worker_whose_rings_turn_over_sweeps_nothing(void **state)
{
	(void)state;
	unsigned sweeping = 0, idle = 0;
	for (unsigned ms = 0; ms < 2 * LAUNDER_PERIOD_MS; ms++) {
		const struct scrub_sweep *sweep = &machine.launder.sweep;
		const bool sweeps = sweep->left > 0;
		send_packets(RING / 2);
		receive_for(1, RING / 2);
		sweeping += sweeps;
		idle += sweeps && (sweep->transmit_ports | sweep->receive_ports) == 0;
	}
	assert_in_range(idle, LAUNDER_INTERVALS, sweeping);
	assert_in_range(sweeping - idle, 0, LAUNDER_LATELY);
	receive_for(2000, 0);
	rte_mempool_obj_iter(worker.pool, expect_clean, NULL);
}

static int make_pool(void **state)
{
	const struct shape *shape = *state ? *state : &(struct shape){BUFFERS, ROOM, POOL_SCRUBBED};
	machine = (struct worker_machine){.queue_count = 1, .port_count = 1};
	machine.transmit[0] = (struct machine_transmit){.own = true, .keeps = true};
	static void *queues[1], *callbacks[1];
	rte_eth_fp_ops[0].tx_pkt_burst = transmit;
	rte_eth_fp_ops[0].txq = (struct rte_ethdev_qdata){queues, callbacks};
	driver = (struct driver){0};
	clock_ms = (tsc_now() / tsc_hz() + 3600) * 1000; // an hour ahead of the TSC
	const int result = pool_create(shape->buffers, shape->room, shape->flags, &worker.pool);
	turn(false);
	return result;
}

static int free_pool(void **state)
{
	(void)state;
	rte_mempool_free(worker.pool);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			buffers_are_wiped_in_the_ring_of_a_pci_driver, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			the_af_xdp_driver_gives_its_buffers_back, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			only_used_buffers_are_wiped_again, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			free_buffers_are_wiped_under_load, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			a_queue_is_busy_while_its_ring_turns_within_a_period, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			a_ring_that_may_hold_new_packets_is_left_alone, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			a_zero_copy_queue_is_busy_only_at_a_high_rate, make_pool, free_pool),
		cmocka_unit_test_setup_teardown(
			saved_words_are_kept_until_the_ring_has_turned, make_pool, free_pool),
		cmocka_unit_test_prestate_setup_teardown(a_large_pool_is_clean_after_two_seconds,
			make_pool, free_pool, &large_scrubbed),
		cmocka_unit_test_prestate_setup_teardown(a_large_pool_is_clean_after_two_seconds,
			make_pool, free_pool, &large_plain),
		cmocka_unit_test_prestate_setup_teardown(
			a_worker_whose_rings_turn_over_sweeps_nothing, make_pool, free_pool,
			&large_scrubbed),
	};
	dpdk_env_start();
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
