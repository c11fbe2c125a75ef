// SPDX-License-Identifier: BSD-3-Clause
// Moves frames between DPDK ports and the kernel. If the kernel has no access to a port, a TAP
// interface stands in for that port (server/exception.h). The TAP carries the kernel's traffic:
// ARP, ND, ssh and other TCP. Each worker has its own queue of each TAP.
//
// Each frame costs a system call, so frames for the kernel first wait in a ring (machine->kernel).
// While a DPDK port has a receive backlog, the worker spends at most a quarter of its time on TAPs.
// A TCP flood therefore cannot stop the relaying of UDP.
//
// The main lcore does the set-up, and the worker calls the other functions.
#pragma once

#include "dataplane/table/limits.h"

#include <stdint.h>

struct worker;
struct worker_machine;

struct worker_taps {
	int epoll; // an epoll set that is readable while any queue has a frame from the kernel
	int queues[PORTS_MAX]; // descriptor of this worker's queue in each port's TAP; -1: none
	// Times in TSC cycles:
	//    read_due     when the worker next polls the TAPs
	//    last_frame   when the worker last moved a frame
	//    share_due    earliest time to serve the TAPs while a DPDK port has a receive backlog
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
