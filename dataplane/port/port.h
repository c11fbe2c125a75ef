// SPDX-License-Identifier: BSD-3-Clause
// Opens and closes the configured ports, by the operations of their kinds (kind.h). A port is a
// DPDK ethdev. Closing a port undoes its changes to the kernel's interface. On a kernel interface,
// a BPF "steering program" (XDP or tc) separates the relay's packets from all other traffic.
//
// DPDK's main lcore calls these functions. The thread of server/ports/recovery.h calls them for its
// own copy of a port. A function that takes `error` returns 0, or a negative errno and a message.
#pragma once

#include "dataplane/port/descriptors.h"
#include "dataplane/port/life.h"
#include "dataplane/port/multicast.h"
#include "dataplane/port/nic_filters.h"
#include "dataplane/port/nic_stall.h"
#include "dataplane/port/packet_ring.h"
#include "dataplane/port/stall.h"
#include "dataplane/port/wake.h"
#include "dataplane/steering/steering.h"
#include "ebpf/guard_maps.h"
#include "ebpf/load.h"
#include "lib/config/config.h"
#include "lib/net/interface_verdict.h"

#include <stdint.h>

enum {
	PORT_ERROR_SIZE = 1024,
	PORT_NAME_SIZE = 64,
	PORT_QUEUES_MAX = INTERFACE_XDP_QUEUES_MAX,
	PORT_DESCRIPTORS = 1024,
	// A deep receive ring lasts 3 ms at 1.2 M packets/s, while the worker is interrupted.
	PORT_DESCRIPTORS_DEEP = 4096,
	PORT_MTU_MAX = 10000, // of a pci port. mlx5 reports 65,535, which no buffer holds
};

struct port_kind;
struct rte_mempool;

struct port {
	uint16_t index; // its place in the configuration, by which all tables know it
	uint16_t id;    // DPDK's port id, which may be another one after each port_make
	const struct config_port *config;
	const struct port_kind *kind;
	char name[PORT_NAME_SIZE]; // as configured: "af_xdp:eth0"
	char device[32];           // DPDK's device name
	char driver[32];
	uint16_t queues;
	uint16_t pooled_queues;                     // for how many the workers' pools have buffers
	struct rte_mempool *pools[PORT_QUEUES_MAX]; // into which each queue receives
	// For each queue, the id of the worker that owns it. server/ports/queues.c assigns them.
	uint16_t queue_owner[PORT_QUEUES_MAX];
	struct wake wake[PORT_QUEUES_MAX];
	struct stall stall[PORT_QUEUES_MAX];
	uint16_t stalls; // how often the port was reopened because a transmit queue hung
	struct nic_stall nic_stall;
	struct packet_ring packet_ring[PORT_QUEUES_MAX];
	// Packets that were lost because a receive ring of AF_PACKET or of the kernel's NIC was
	// full. port_ring_drops updates this total.
	uint64_t ring_drops;
	uint64_t nic_missed;       // the last reading of that NIC's own counter
	char kernel_interface[16]; // the kernel interface whose addresses and routes the port uses
	int interface_index;       // ifindex of kernel_interface when the port was made; 0: none
	int tap_index;             // ifindex of the port's TAP, whose name may change; 0: none
	bool sleeps;               // the port's workers may sleep, so its queues need interrupts
	bool deep_rings;           // the pools have buffers for PORT_DESCRIPTORS_DEEP
	bool may_lock;             // the process has CAP_IPC_LOCK
	// True if the process lacks the capabilities to attach the BPF steering program to tc.
	bool without_program;
	// True if the kernel also receives from this interface, as with af_xdp. Otherwise the
	// dataplane must pass non-relay traffic to the kernel through a TAP.
	bool has_kernel;
	// True if received packets always carry a complete UDP checksum. A kernel or a hypervisor
	// may deliver a partial one, because of checksum offload.
	bool checksums_whole;
	bool vlan_reported; // the driver takes VLAN tags out of the frame
	// True for af_xdp on a NIC, as opposed to a software interface such as veth.
	bool card;
	bool memif; // a memif port whose ring layout memif_ring.c knows
	uint8_t mac[6];
	uint16_t mtu;           // for which the device and the buffers are set up
	uint16_t mtu_max;       // the highest that a pci port's driver reports
	uint16_t mtu_limit;     // the highest that the open port carries
	enum api_tap mtu_fault; // why it cannot follow an MTU, or 0
	uint32_t frame_size;    // bytes of one frame in the AF_PACKET rings
	bool made, started;
	bool away;          // its life (life.h) is not in the state LIFE_SERVING
	bool refused;       // the driver refuses the port's kind, so only a fallback helps
	bool displaced;     // another program has taken the place of its steering program
	uint64_t zero_copy; // a bit for each queue whose driver receives into the pool
	// The queues of a closed port whose buffers the kernel may still have.
	struct port_hold {
		int interface;   // its ifindex
		uint64_t queues; // a bit for each
	} hold;
	char warning[INTERFACE_TEXT_SIZE]; // a warning about the interface or NIC; "": none
	struct multicast multicast;        // the multicast groups that a pci port's NIC receives
	struct nic_filters filters;        // its further MAC addresses and VLANs
	struct steer_handles steering;
	// The NIC's RSS settings and flow rules. They deliver each packet for a TURN allocation's
	// relayed address to a queue of the worker that owns that allocation.
	struct port_steering ways;
	// The BPF maps that tell the steering program which malformed or unsolicited packets to
	// drop. Used only with XDP.
	struct steer_guard guard;
	// Descriptors that keep the BPF steering program loaded while the port is reopened.
	struct steer_kept kept;
};

// Writes the name of a configured port: "af_xdp:eth0".
void port_name(const struct config_port *config, char name[static PORT_NAME_SIZE]);
// Checks that the port's interface exists and is usable. DPDK need not run.
[[nodiscard]] int port_check(const struct config_port *config, char error[static PORT_ERROR_SIZE]);
// Tells if port_check has failed only because the interface is missing or down.
bool port_may_come(int result);

// Gives a port its kind, its names and its defaults. The caller then sets `sleeps`, `may_lock` and
// `without_program`.
void port_init(
	struct port *port, const struct config_port *config, unsigned index, unsigned workers);
// Loads the port's steering program. Call it once, before the process drops its privileges.
[[nodiscard]] int port_prepare(
	struct port *port, const struct steer_config *steer, char error[static PORT_ERROR_SIZE]);
// Creates the ethdev, and sets `queues` and `mtu` to what it has.
[[nodiscard]] int port_make(struct port *port, char error[static PORT_ERROR_SIZE]);
// Sets up the queues with `pools`, starts the port, and attaches its steering program.
[[nodiscard]] int port_start(struct port *port, char error[static PORT_ERROR_SIZE]);
// Closes the ethdev, if there is one. The port keeps its steering program.
void port_close(struct port *port);
// Waits about a second at most until a closed port's buffers may be used again. Returns false if
// the kernel still has them.
bool port_release(struct port *port);
// Resets all that belongs to one opening, without closing anything. port_make may follow.
void port_reset(struct port *port, unsigned workers);
// Closes the port for good. Also accepts a zeroed port. For a `successor`, an XDP program stays on
// the interface, and passes everything until that replaces it.
void port_end(struct port *port, bool successor);

// Returns true if the port serves, and its driver may be called.
bool port_is_healthy(const struct port *port);
// Returns how many packets a port on an interface has lost so far because a receive ring of
// AF_PACKET or of the NIC was full. DPDK's statistics omit these packets.
uint64_t port_ring_drops(struct port *port);
