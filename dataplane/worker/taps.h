// SPDX-License-Identifier: BSD-3-Clause
// A worker's queues of the TAP interfaces that connect the kernel to DPDK ports that it cannot see
// (server/exception.h). They carry the kernel's own frames: ARP, ND, ssh, and the TCP of
// relay-front.
//
// Each frame costs a system call, in which the kernel also runs its network stack. So frames wait
// in a ring of the worker (machine->kernel). While received packets pile up at a DPDK port (a
// backlog), these frames get at most a quarter of the worker's time. A flood of TCP therefore
// cannot stop calls by UDP.
//
// The main lcore does the set-up, and the worker calls the rest.
#pragma once

#include "dataplane/table/limits.h"

#include <stdint.h>

struct worker;
struct worker_machine;

struct worker_taps {
	int epoll; // an epoll set that is readable while any queue has a frame from the kernel
	int queues[PORTS_MAX]; // descriptor of this worker's queue in each port's TAP; -1: none
	// Three TSC values. `read_due`: when the TAPs are polled next. `last_frame`: when a frame
	// was last moved. `share_due`: the earliest time for the next batch while a port has a
	// backlog.
	uint64_t read_due, last_frame, share_due;
};

// Gives the worker `fd` as its queue of a port's TAP, and takes ownership of `fd`. Returns 0 or a
// negative errno.
int taps_add(struct worker_machine *machine, uint16_t port, int fd);
// Closes the worker's queues, if it has any. The worker must not be running.
void taps_free(struct worker_machine *machine);

// Passes a batch of queued frames to the kernel, and transmits a batch of the kernel's frames.
// Returns how many frames it has moved. The worker must have at least one TAP queue.
unsigned taps_turn(struct worker *worker, uint64_t now);
