// SPDX-License-Identifier: BSD-3-Clause
// An idle worker wipes the buffers that it has sent, and frees none of them twice. Two drivers are
// modelled:
// - A PCI driver's vector path frees old buffers in batches, and leaves their pointers in its ring.
//   Its cleanup frees every pointer there, as iavf's does in DPDK 22.11.
// - The AF_XDP driver frees what it has sent at its next call.
// wrap: rte_eth_tx_done_cleanup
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

enum { BUFFERS = 4000, ROOM = 2176, RING = 1024, BATCH = 32, PACKETS = 1500, SIZE = 200 };

static struct worker_machine machine;
static struct worker worker = {.machine = &machine};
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

static void expect_clean(struct rte_mempool *pool, void *context, void *object, unsigned index)
{
	const struct rte_mbuf *mbuf = object;
	(void)pool, (void)context, (void)index;
	assert_true(sodium_is_zero(mbuf->buf_addr, mbuf->buf_len));
}

// Lets two seconds without a packet pass. The worker wakes as rest.c would wake it. Returns how
// often.
static unsigned pause_from(uint64_t begin_ms)
{
	unsigned wakes = 0;
	launder_dirty(&machine.launder, begin_ms * (tsc_hz() / 1000));
	for (uint64_t ms = 0; ms < 2000; wakes++) {
		launder_idle(&worker, (begin_ms + ms) * (tsc_hz() / 1000));
		ms += launder_is_walking(&machine) ? REST_LAUNDER_MS : REST_SLEEP_MS;
	}
	assert_int_equal(machine.launder.walks, LAUNDER_WALKS);
	assert_false(launder_is_walking(&machine));
	rte_mempool_obj_iter(worker.pool, expect_clean, NULL);
	return wakes;
}

static void send_and_pause(bool pci)
{
	static void *queues[1], *callbacks[1];
	rte_eth_fp_ops[0].tx_pkt_burst = transmit;
	rte_eth_fp_ops[0].txq = (struct rte_ethdev_qdata){queues, callbacks};
	driver = (struct driver){0};
	machine.port_count = 1;
	machine.transmit[0] = (struct machine_transmit){.own = true, .keeps = pci, .xdp = !pci};
	machine.launder = (struct launder){0};
	assert_int_equal(pool_create(BUFFERS, ROOM, POOL_SCRUBBED, &worker.pool), 0);
	for (unsigned i = 0; i < PACKETS; i++) {
		struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker.pool);
		memset(rte_pktmbuf_append(mbuf, SIZE), 0xEE, SIZE);
		worker_transmit(&worker, &mbuf, 1, 0);
		machine_flush_port(&worker, 0);
	}
	assert_int_equal(driver.sent, PACKETS);
	pause_from(0);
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

// The byte lies so far behind the packet that freeing the buffer does not zero it.
static void use_a_buffer(void)
{
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker.pool);
	memset(rte_pktmbuf_append(mbuf, SIZE), 0xEE, SIZE);
	scrub_note(&mbuf, 1);
	uint8_t *last = (uint8_t *)mbuf->buf_addr + mbuf->buf_len - 1;
	*last = 0xEE;
	rte_pktmbuf_free(mbuf);
	assert_int_equal(*last, 0xEE);
}

static void only_used_buffers_are_wiped_again(void **state)
{
	const uint64_t *wiped = &worker.stats.event[EVENT_laundered_buffers];
	(void)state;
	machine.port_count = 0;
	machine.launder = (struct launder){0};
	assert_int_equal(pool_create(BUFFERS, ROOM, POOL_SCRUBBED, &worker.pool), 0);
	pause_from(0);
	for (uint64_t round = 1; round <= 3; round++) {
		const uint64_t before = *wiped;
		use_a_buffer();
		assert_in_range(pause_from(round * 2000), 2000 / REST_SLEEP_MS, 250);
		assert_int_equal(*wiped - before, 1);
	}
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
		cmocka_unit_test_teardown(buffers_are_wiped_in_the_ring_of_a_pci_driver, free_pool),
		cmocka_unit_test_teardown(the_af_xdp_driver_gives_its_buffers_back, free_pool),
		cmocka_unit_test_teardown(only_used_buffers_are_wiped_again, free_pool),
	};
	dpdk_env_start();
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
