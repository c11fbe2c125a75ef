// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes queues of TAP interfaces, many frames in one system call. When DPDK owns a NIC,
// the TAP carries all non-relay traffic, such as ARP or TLS, between that NIC and the kernel.
//
// The call is io_submit of Linux AIO; README.md says why. A TAP is not asynchronous, so the kernel
// runs the transfers in their order, and has finished all when the call returns. Nothing blocks.
// Only the worker (packet thread) that owns the queues moves frames.
#pragma once

struct rte_mbuf;
struct tap_ring;

enum { TAP_TRANSFERS_MAX = 192 };

struct tap_transfer {
	struct rte_mbuf *mbuf; // the frame to write, or an empty buffer to read into
	int queue;             // a descriptor with O_NONBLOCK
	bool reads;
	int result; // bytes, or a negative errno: -EAGAIN the kernel has no frame
};

// Returns a ring for one thread's transfers, or NULL and sets errno. The ring lasts until the
// process ends, because io_destroy would wait for an RCU grace period, once for each worker.
struct tap_ring *tap_queue_open_ring(void);

// Runs up to TAP_TRANSFERS_MAX transfers, and sets their results. The caller keeps the mbufs. If
// `ring` is NULL, each transfer takes a system call.
void tap_queue_transfer(struct tap_ring *ring, struct tap_transfer *transfers, unsigned count);
