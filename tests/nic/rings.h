// SPDX-License-Identifier: BSD-3-Clause
// The buffers that a driver holds. With NIC_RINGS=1, a receive queue keeps a buffer for each of its
// descriptors, as all drivers do. A transmit queue frees a buffer only when it needs that
// descriptor again, as i40e_xmit_pkts does. A closed port loses the buffers in its rings.
#pragma once

#include "tests/nic/cable.h"

// Fills a receive queue's ring from its pool. Main lcore.
void rings_set_up(struct cable_queue *queue, uint16_t descriptors);
// DPDK's burst function. Frames are written to the ring right after a poll, and reported a while
// later. That is the worst case for a worker that writes to the ring's buffers.
uint16_t rings_receive(void *handle, struct rte_mbuf **buffers, uint16_t most);
// DPDK's burst function: cable_transmit, and the ring behind it.
uint16_t rings_transmit(void *handle, struct rte_mbuf **buffers, uint16_t count);
