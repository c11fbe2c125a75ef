// SPDX-License-Identifier: BSD-3-Clause
// The I/O state of one worker, which the code calls its "machine": the receive queues, the transmit
// buffers, and the rings to other threads. Each ring has one producer and one consumer.
//
//    main          the main lcore
//    turn          one iteration of the worker's loop
//    relay-front   the daemon that serves TCP clients
//    TAP           the interface that carries the kernel's traffic of a DPDK port (taps.h)
#pragma once

#include "dataplane/port/packet_ring.h"
#include "dataplane/port/wake.h"
#include "dataplane/stage/burst.h"
#include "dataplane/stage/worker.h"
#include "dataplane/worker/command.h"
#include "dataplane/worker/doorbell.h"
#include "dataplane/worker/event_ring.h"
#include "dataplane/worker/launder.h"
#include "dataplane/worker/rest.h"

#include <stdatomic.h>
#include <stdint.h>

struct handoff;        // worker/handoff.h
struct worker_front;   // worker/front.h
struct worker_sockets; // worker/sockets.h
struct worker_taps;    // worker/taps.h
struct rte_ring;

enum {
	MACHINE_QUEUES_MAX = PORTS_MAX * 4,
	MACHINE_PUNT_RING = 512,
	MACHINE_KERNEL_RING = 512,
	MACHINE_FROM_MAIN_RING = 256,
};

struct spread_ports;   // table/spread_ports.h
struct steering_audit; // table/steering_audit.h

struct machine_queue {
	uint16_t port;   // the port's index
	uint16_t device; // its id in DPDK
	uint16_t queue;
	bool vlan_reported; // the driver strips VLAN tags: put them back into the frame
	// This is a queue of DPDK's memif driver, and the worker prefetches its packets into the
	// CPU cache (port/memif_ring.h).
	bool memif;
	uint8_t full_bursts;  // consecutive polls that returned a full burst, up to BACKLOG_BURSTS
	uint16_t sends_to;    // the egress port of the last packets from this queue
	uint32_t audit_round; // the round of `audit` in which the queue was last found empty
	uint32_t run;         // for nic_stall_note_received
	struct steering_audit *audit; // the port's; NULL: there is nothing to steer
	struct launder_queue rate;
	struct wake wake;
	struct packet_ring packet_ring; // the rings of an AF_PACKET socket; unused otherwise
};

struct machine_transmit {
	// True if this worker has its own transmit queue on the port (`queue`). If false, it passes
	// its packets to the worker with the id `owner`, which transmits them.
	bool own;
	bool memif, xdp;
	// True for a PCI device, whose driver holds on to mbufs for a while after sending them.
	bool keeps;
	bool away;       // no worker has a queue, because the port's NIC is reset or missing
	uint16_t device; // the port's id in DPDK
	uint16_t queue;
	uint16_t owner;
	uint16_t count;
	uint32_t lately; // packets sent by a PCI device; a sweep lets this decay (launder.h)
	struct rte_mbuf *mbufs[BURST_MAX];
};

struct worker_machine {
	struct doorbell *main;    // wakes the main lcore after the worker has queued something
	const _Atomic bool *stop; // main sets it to end worker_run
	// The mbuf pool scrubs its buffers (port/scrub.h). Set before the worker runs.
	bool scrubs;
	bool several_pools;    // other workers may have another pool
	unsigned worker_count; // number of all workers; set before the worker runs
	unsigned queue_count;
	struct machine_queue queues[MACHINE_QUEUES_MAX];
	struct machine_transmit transmit[PORTS_MAX];
	uint16_t port_count;
	// The egress port of the packet that the worker last queued for transmission.
	uint16_t sent_to;

	// A ring to each other worker, for frames that the other worker must relay or transmit.
	// This worker's own element is NULL.
	struct handoff *handed_out[WORKERS_MAX];
	struct rte_ring *handed_in[WORKERS_MAX]; // a ring from each other worker
	struct rte_ring *punts;     // packets for the control plane, from the worker to main
	struct rte_ring *kernel;    // frames that wait for a TAP; the worker produces and consumes
	struct rte_ring *from_main; // datagrams that main has read from a kernel socket
	// Events from the worker to main, such as an expired TURN allocation or a request to
	// resolve a MAC address.
	struct event_ring events;
	// Commands from main to the worker, and their results (command.h).
	struct command_lane lane;
	// The rings to each relay-front, for messages of TCP clients (front.h). An element is
	// NULL if that relay-front is not connected.
	struct worker_front *fronts[FRONTS_MAX];
	struct worker_sockets *sockets; // the worker's kernel sockets; NULL: it has none
	struct worker_taps *taps;       // the worker's TAP queues; NULL: it has none
	uint64_t sockets_due;           // TSC at which `sockets` are polled next
	bool ring_doorbell; // main must be woken, because this turn has queued something for it
	struct rest rest;

	struct launder launder;
	// For each port, the TCP that its NIC spreads over all workers; NULL: none.
	const struct spread_ports *spread_tcp[PORTS_MAX];

	// Statistics. The worker writes them, and main reads them.
	uint64_t busy_cycles, idle_cycles; // TSC cycles that the worker spent with and without work
	uint64_t received, transmitted, handed_in_count, handed_out_count;
};

// Allocates a worker's I/O state and its rings. server/ports/queues.c adds the rings between
// workers later. Returns NULL if out of memory.
struct worker_machine *machine_create(struct doorbell *main, const _Atomic bool *stop);
// Frees the mbufs in the rings that lead to this worker, and in its ring to main. No worker may be
// running.
void machine_drain(struct worker_machine *machine);
// Frees the machine and every mbuf still in its rings.
void machine_free(struct worker_machine *machine);
// Creates a ring of `count` pointers, a power of two, for one producer and one consumer. Returns
// NULL without memory.
struct rte_ring *machine_ring_create(const char *name, unsigned count);
void machine_ring_free(struct rte_ring *ring);

// Transmits the frames that worker_transmit has buffered. Drops and counts those that do not fit
// into the port's queue.
void machine_flush(struct worker *worker);
void machine_flush_port(struct worker *worker, uint16_t port);

// Keeps the worker from going to sleep. Call it when the worker has found work.
static inline void machine_keep_awake(struct worker_machine *machine)
{
	machine->rest.empty_turns = 0;
	if (machine->rest.announced)
		rest_wake(machine);
}

// Runs one turn of the worker's loop: handles packets and commands, and scans for expired TURN
// state. `now` is the TSC. *next_expiry is the TSC of the next scan; the caller keeps it between
// turns. Returns the number of packets, commands and expiries handled.
unsigned worker_turn(struct worker *worker, uint64_t now, uint64_t *next_expiry);

// Runs the worker's loop until *machine->stop is true. It is the lcore's entry point for
// rte_eal_remote_launch.
int worker_run(void *worker);
