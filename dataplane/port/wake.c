// SPDX-License-Identifier: BSD-3-Clause
// Words of receive queues; see wake.h.

#include "dataplane/port/wake.h"

#include "dataplane/port/descriptors.h"
#include "dataplane/port/memif_ring.h"

#include <rte_ethdev.h>
#include <rte_spinlock.h>

#include <sys/socket.h>
#include <unistd.h>

// Switches a queue's interrupt. Drivers such as ixgbe read and write one mask for all queues of a
// port, so workers take turns.
static int interrupt(uint16_t port, uint16_t queue, bool on)
{
	static rte_spinlock_t locks[RTE_MAX_ETHPORTS];
	rte_spinlock_lock(&locks[port]);
	int result = on ? rte_eth_dev_rx_intr_enable(port, queue)
			: rte_eth_dev_rx_intr_disable(port, queue);
	rte_spinlock_unlock(&locks[port]);
	return result;
}

void wake_find_interrupt(struct wake *wake, uint16_t port, uint16_t queue)
{
	int fd = rte_eth_dev_rx_intr_ctl_q_get_fd(port, queue);
	// UIO has one descriptor for all that a device says, and lets nobody ask for a queue's.
	if (fd < 0 || !descriptors_is_event(fd) || interrupt(port, queue, true) != 0 ||
		interrupt(port, queue, false) != 0)
		return;
	*wake = (struct wake){.kind = WAKE_INTERRUPT, .fd = fd};
}

int wake_arm(struct wake *wake, uint16_t port, uint16_t queue)
{
	// A driver refuses while it recovers from a reset, and has closed the descriptor then.
	if (wake->kind == WAKE_INTERRUPT && interrupt(port, queue, true) != 0)
		return -1;
	if (wake->kind == WAKE_MEMIF)
		wake->fd = memif_ring_interrupts(port, queue, true);
	return wake->fd;
}

void wake_clear_error(const struct wake *wake)
{
	int error;
	socklen_t size = sizeof(error);
	getsockopt(wake->fd, SOL_SOCKET, SO_ERROR, &error, &size);
}

void wake_disarm(const struct wake *wake, uint16_t port, uint16_t queue, bool readable)
{
	uint64_t count;
	// A memif ring's word is taken by the driver, the next time it is asked for words.
	if (wake->kind == WAKE_MEMIF)
		memif_ring_interrupts(port, queue, false);
	if (wake->kind != WAKE_INTERRUPT)
		return;
	if (interrupt(port, queue, false) == 0 && readable &&
		read(wake->fd, &count, sizeof(count)) < 0) {
		// Another reader took it.
	}
}
