// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes one queue of a TAP interface. When DPDK owns a NIC, the TAP carries all
// non-relay traffic, such as ARP or SSH, between that NIC and the kernel. The functions pass whole
// frames, and never block. Only the worker (packet thread) that owns the queue calls them.
#pragma once

#include <stdbool.h>

struct rte_mbuf;
struct rte_mempool;

// Writes a frame to the TAP descriptor `queue`, and then wipes and frees the mbuf. Returns false if
// the kernel did not accept the frame.
bool tap_queue_send(int queue, struct rte_mbuf *mbuf);
// Returns the kernel's next frame, or NULL if there is none or the pool is empty.
struct rte_mbuf *tap_queue_receive(int queue, struct rte_mempool *pool);
