// SPDX-License-Identifier: BSD-3-Clause
// Wakes a sleeping worker by a descriptor that becomes
// readable when a packet arrives. Some drivers keep the descriptor readable while packets are
// pending. Others signal only while armed. So a worker arms its queues, looks at them once more,
// and only then sleeps (rest.h).
//
// Set-up: main lcore. wake_arm and wake_disarm: the worker that owns the queue.
#pragma once

#include <stdint.h>

enum wake_kind {
	WAKE_NONE = 0,
	WAKE_DESCRIPTOR, // AF_XDP and AF_PACKET sockets, TAP: readable while packets wait
	WAKE_INTERRUPT,  // PCI devices: the eventfd of the queue's interrupt
	WAKE_MEMIF,      // the eventfd of the ring, if the peer is asked to write to it
};

struct wake {
	enum wake_kind kind;
	int fd; // of WAKE_MEMIF: changes with every connection, so wake_arm returns it
};

// Returns the way to wait for a descriptor, or none if `fd` is negative.
static inline struct wake wake_by(int fd)
{
	struct wake wake = {.fd = fd};
	wake.kind = fd < 0 ? WAKE_NONE : WAKE_DESCRIPTOR;
	return wake;
}

// Finds the eventfd of a PCI device's receive queue that was configured with interrupts. Leaves
// *wake alone where there is none.
void wake_find_interrupt(struct wake *wake, uint16_t port, uint16_t queue);

// Enables the queue's notifications. Returns the descriptor to wait for, or -1 if no packet can
// come (memif without a peer, a NIC in a reset).
int wake_arm(struct wake *wake, uint16_t port, uint16_t queue);
// Clears the error of a packet socket whose interface went down. The error would keep waking the
// worker.
void wake_clear_error(const struct wake *wake);
// Disables the queue's notifications. readable: the descriptor has woken the worker.
void wake_disarm(const struct wake *wake, uint16_t port, uint16_t queue, bool readable);
