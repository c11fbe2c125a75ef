// SPDX-License-Identifier: BSD-3-Clause
// Workers switch the interrupts of their queues of one PCI port. The card is played after DPDK's
// ixgbe, which reads one mask for all queues, changes a bit and writes the mask back.
// wrap: rte_eth_dev_rx_intr_enable
// wrap: rte_eth_dev_rx_intr_disable
#include "dataplane/port/wake.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

enum { WORKERS = 2, ROUNDS = 100 };

static atomic_uint mask, lost;

static int change(uint16_t queue, bool on)
{
	const unsigned before = mask;
	usleep(50);
	mask = on ? before | 1u << queue : before & ~(1u << queue);
	return 0;
}

int __wrap_rte_eth_dev_rx_intr_enable(uint16_t port, uint16_t queue);
int __wrap_rte_eth_dev_rx_intr_enable(uint16_t port, uint16_t queue)
{
	(void)port;
	return change(queue, true);
}

int __wrap_rte_eth_dev_rx_intr_disable(uint16_t port, uint16_t queue);
int __wrap_rte_eth_dev_rx_intr_disable(uint16_t port, uint16_t queue)
{
	(void)port;
	return change(queue, false);
}

static void *sleep_and_wake(void *number)
{
	const uint16_t queue = *(uint16_t *)number;
	struct wake wake = {.kind = WAKE_INTERRUPT, .fd = -1};
	for (unsigned i = 0; i < ROUNDS; i++) {
		wake_arm(&wake, 0, queue);
		usleep(100);
		lost += !(mask >> queue & 1);
		wake_disarm(&wake, 0, queue, false);
	}
	return NULL;
}

static void no_worker_sleeps_without_its_interrupt(void **state)
{
	(void)state;
	pthread_t threads[WORKERS];
	uint16_t queues[WORKERS] = {0, 1};
	for (unsigned w = 0; w < WORKERS; w++)
		assert_int_equal(pthread_create(&threads[w], NULL, sleep_and_wake, &queues[w]), 0);
	for (unsigned w = 0; w < WORKERS; w++)
		pthread_join(threads[w], NULL);
	assert_int_equal(lost, 0);
	assert_int_equal(mask, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_worker_sleeps_without_its_interrupt)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
