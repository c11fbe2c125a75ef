// SPDX-License-Identifier: BSD-3-Clause
// Creates, starts and closes the configured ports as DPDK ethdevs with one pool. A closed port
// leaves nothing behind on its interface. Main lcore. Workers read only the ids and the queue
// owners, which do not change while they run.
#pragma once

#include "dataplane/port/descriptors.h"
#include "dataplane/port/multicast.h"
#include "dataplane/port/packet_ring.h"
#include "dataplane/port/stall.h"
#include "dataplane/port/wake.h"
#include "dataplane/steering/steering.h"
#include "ebpf/guard_maps.h"
#include "ebpf/keep.h"
#include "ebpf/load.h"
#include "lib/config/config.h"
#include "lib/net/interface_verdict.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	PORT_ERROR_SIZE = 1024,
	PORT_NAME_SIZE = 64,
	PORT_QUEUES_MAX = INTERFACE_XDP_QUEUES_MAX,
	PORT_DESCRIPTORS = 1024,
};

struct rte_mempool;

struct port {
	uint16_t id; // DPDK's port id
	const struct config_port *config;
	char name[PORT_NAME_SIZE]; // as configured: "af_xdp:eth0"
	char device[32];           // DPDK's device name
	char driver[32];
	uint16_t queues;
	uint16_t queue_owner[PORT_QUEUES_MAX]; // the worker of each queue; see server/queues.c
	struct wake wake[PORT_QUEUES_MAX];
	struct stall stall[PORT_QUEUES_MAX];
	uint16_t stalls; // how often a stall has made the dataplane reopen the port
	struct packet_ring packet_ring[PORT_QUEUES_MAX];
	// Packets that found an AF_PACKET ring full, up to the last port_ring_drops.
	uint64_t ring_drops;
	char kernel_interface[16]; // the port uses this interface's addresses and routes
	int interface_index;       // ifindex of kernel_interface when the port was made; 0: none
	bool sleeps;               // the port's workers may sleep, so its queues need interrupts
	bool may_lock;             // the process has CAP_IPC_LOCK
	bool without_program;      // the process may not attach the tc program
	// The kernel gets packets that are not for the relay directly, without a TAP.
	bool has_kernel;
	bool checksums_whole; // received packets never have a partial checksum
	bool vlan_reported;   // the driver takes VLAN tags out of the frame
	bool card;            // af_xdp on a NIC, whose driver may support zero copy
	bool memif;           // a memif port whose ring layout memif_ring.c knows
	uint8_t mac[6];
	uint16_t mtu;
	uint32_t frame_size; // bytes of one frame in the AF_PACKET rings
	bool made, started;
	char warning[INTERFACE_TEXT_SIZE]; // a warning about the interface or NIC; "": none
	struct multicast multicast;        // the multicast state of a pci port
	struct steer_handles steering;
	struct port_steering ways; // how peers' packets reach the owning worker
	struct steer_guard guard;  // the XDP program's maps for filtering; unused without XDP
	struct steer_kept kept;    // descriptors of the steering program, for reopening the port
	bool inherits; // the port is being reopened, so `steering`, `guard` and `kept` are set
	// The descriptor of the XDP program's file. It stays open until the queues are set up. -1:
	// none.
	int program_file;
	// The process's open descriptors before and after queue setup. The difference reveals the
	// BPF program that the driver leaks, so that it can be closed.
	struct descriptors before, after;
	char program[STEER_PATH_SIZE];
};

// Checks that the port's interface exists and is usable, before DPDK starts. Returns 0, or a
// negative errno and a message. -ENODEV and -ENETDOWN may be temporary.
int port_check(const struct config_port *config, char error[static PORT_ERROR_SIZE]);
// Makes the ethdev of one configured port. The caller zeroes *port, except for `sleeps`,
// `may_lock`, `without_program` and the members that port_inherit sets. Returns 0, or a negative
// errno and a message.
int port_make(struct port *port, const struct config_port *config, unsigned index, unsigned workers,
	char error[static PORT_ERROR_SIZE]);
// Sets up the queues, starts the port, and steers the relay's packets to it.
int port_start(struct port *port, struct rte_mempool *pool, const struct steer_config *steer,
	char error[static PORT_ERROR_SIZE]);
// Returns how many packets an af_packet port has lost so far because a receive ring was full.
// DPDK's statistics omit these packets.
uint64_t port_ring_drops(struct port *port);

// Closes the port. Also accepts a port that is already closed or was never created.
void port_close(struct port *port);
// Moves the steering program from a port that is about to close to its replacement.
void port_inherit(struct port *port, struct port *before);
