// SPDX-License-Identifier: BSD-3-Clause
// Moves frames between DPDK ports and the kernel. If the kernel has no access to a port, a TAP
// interface stands in for that port (server/host/exception.h). The TAP carries the kernel's
// traffic: ARP, ND, ssh and other TCP. Each worker has its own queue of each TAP.
//
// One system call (an exchange) writes the frames that wait in machine->kernel, and then reads the
// kernel's frames. At a high packet rate, the worker's naps are shorter than [dataplane] latency.
// Frames then wait for the rest of that time, so that more share an exchange.
//
// While a DPDK port has a receive backlog, the worker spends at most a quarter of its time on TAPs.
// A TCP flood therefore cannot stop the relaying of UDP.
//
// The main lcore does the set-up, and the worker calls the other functions.
#pragma once

#include "dataplane/table/limits.h"

#include <stdint.h>

struct tap_ring;
struct worker;
struct worker_machine;

struct worker_taps {
	int epoll; // an epoll set that is readable while any queue has a frame from the kernel
	int queues[PORTS_MAX]; // descriptor of this worker's queue in each port's TAP; -1: none
	// NULL: the kernel has refused AIO, with the errno `ring_error`.
	struct tap_ring *ring;
	int ring_error;
	// How many frames the next exchange asks each queue for; 0: it has none, or is deleted.
	uint8_t reads[PORTS_MAX];
	uint8_t reads_max;
	// Times in TSC cycles:
	//    read_due        when the worker next polls the TAPs; 0: it knows that frames wait
	//    last_exchange   when it last did that
	//    last_frame      when the worker last moved a frame
	//    share_due       earliest time to serve the TAPs while a DPDK port has a receive
	//    backlog
	uint64_t read_due, last_exchange, last_frame, share_due;
};

// Gives the worker `fd` as its queue of a port's TAP, and takes ownership of `fd`. Returns 0 or a
// negative errno.
int taps_add(struct worker_machine *machine, uint16_t port, int fd);
// Closes the worker's queues, if it has any. The worker must not be running.
void taps_free(struct worker_machine *machine);

// Passes a batch of queued frames to the kernel, and transmits a batch of the kernel's frames.
// Returns how many frames it has moved, or 1 if it holds frames back, so that the worker stays
// awake. The worker must have at least one TAP queue.
unsigned taps_turn(struct worker *worker, uint64_t now);
