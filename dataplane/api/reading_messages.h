// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about counters, ports, workers and gauges.
#pragma once

#include <assert.h>
#include <stdint.h>

enum { API_NO_PORT = 0xFFFF };

enum api_counter_kind {
	API_COUNTER_STAGE = 1, // value: packets, cycles: TSC cycles spent
	API_COUNTER_DROP = 2,
	API_COUNTER_EVENT = 3,
};

struct api_counter {
	uint16_t worker; // API_NO_PORT: not of a worker (main lcore, XDP program)
	uint16_t kind;
	char name[36]; // terminated; [a-z0-9_]
	uint64_t value;
	uint64_t cycles;
};
static_assert(sizeof(struct api_counter) == 56, "wire");

// How what peers send to a relayed port gets to the worker that owns it, per port and family.
enum api_steering_way : uint8_t {
	API_STEERING_NONE = 0,   // no address of this family
	API_STEERING_ONE_WORKER, // all of the port comes to one worker
	API_STEERING_RSS,        // hash key and redirection table of the device
	API_STEERING_RULES,      // rte_flow rules of the device
	API_STEERING_NTUPLE,     // the kernel's n-tuple filters of the card (ethtool)
	API_STEERING_HANDOFF,    // the worker that receives it hands it over
	API_STEERING_FAILED,     // the same, because the device did not steer as it had confirmed
};

// Returns the word that operators see for an enum api_steering_way.
static inline const char *api_steering_name(unsigned way)
{
	static const char *const names[] = {
		[API_STEERING_NONE] = "none",
		[API_STEERING_ONE_WORKER] = "one worker",
		[API_STEERING_RSS] = "rss",
		[API_STEERING_RULES] = "rules",
		[API_STEERING_NTUPLE] = "ntuple",
		[API_STEERING_HANDOFF] = "hand-off",
		[API_STEERING_FAILED] = "hand-off",
	};
	return way < sizeof(names) / sizeof(names[0]) ? names[way] : "unknown";
}

// Bits of api_port.has_exception. Each one after the first is a fault of a port.
enum api_tap : uint8_t {
	API_TAP = 1,            // packets for the kernel go through a TAP
	API_TAP_MTU_PORT = 2,   // the MTU was set back, because of the NIC or a port's type
	API_TAP_MTU_MEMORY = 4, // the MTU was set back, because larger buffers do not fit
	API_TAP_MACS = 8,       // the NIC has refused a MAC address
	API_TAP_VLANS = 16,     // the NIC has refused a VLAN
	API_TAP_AWAY = 32,      // the NIC is reset or missing
	// Two bits that tell why a bifurcated pci port or an af_xdp port has fallen back:
	API_FALLBACK = 192,
	API_FALLBACK_FAILED = 64,    // it did not open, or the NIC refused a flow rule
	API_FALLBACK_STEERING = 128, // it has failed the steering audit
	API_FALLBACK_SHARING = 192,  // the kernel needs the unallocated relayed ports
};

struct api_port {
	uint16_t port;
	uint16_t queues;
	uint8_t mac[6];
	uint8_t up;
	enum api_tap has_exception;
	uint32_t speed_mbps; // 0: unknown
	char name[64];       // as configured
	char driver[32];
	char kernel_interface[16]; // whose addresses, routes and neighbours count for this port
	enum api_steering_way steering[2]; // IPv4, IPv6
	uint16_t stalls; // how often it was opened again because it no longer sent
	uint64_t rx_packets, rx_bytes, rx_missed, rx_errors;
	uint64_t tx_packets, tx_bytes, tx_errors;
};
static_assert(sizeof(struct api_port) == 192, "wire");

// The first release whose dataplane knows API_PORT_DETAILS.
#define API_PORT_DETAILS_RELEASE "0.6.0"

// A port has no detail of a kind that does not apply to it, or that its driver does not report.
enum api_port_detail_kind : uint16_t {
	API_DETAIL_DPDK = 1,  // text: DPDK's version
	API_DETAIL_FIRMWARE,  // text: its version
	API_DETAIL_ZERO_COPY, // value: 1 if the AF_XDP sockets copy no packet, else 0
	API_DETAIL_RX_BURST,  // text: the driver's burst mode, such as "Vector AVX2"
	API_DETAIL_TX_BURST,
	API_DETAIL_COUNTER, // text: the name of an extended counter; value: never 0
};

struct api_port_detail {
	uint16_t port;
	enum api_port_detail_kind kind;
	char text[116]; // terminated
	uint64_t value;
};
static_assert(sizeof(struct api_port_detail) == 128, "wire");

struct api_worker {
	uint16_t worker;
	uint16_t core;
	uint32_t queues;
	uint64_t allocations, permissions, channels, allocations_max;
	uint64_t rx_packets, tx_packets, handoffs_in, handoffs_out;
	uint64_t busy_cycles, idle_cycles;
};
static_assert(sizeof(struct api_worker) == 88, "wire");

// Which worker receives what peers send to a relayed port: a run of pairs of ports of one family,
// (first_port, first_port + 1) and so on, the same worker for both ports of a pair. Pairs that are
// in no run, or whose worker is API_STEERING_NOBODY, are as good for one worker as for another. A
// stream without items: all are.
enum { API_STEERING_PAIRS = 1024, API_STEERING_NOBODY = 0xFF };
struct api_steering {
	uint16_t family;     // enum net_family
	uint16_t first_port; // even
	uint16_t pairs;      // 1 to API_STEERING_PAIRS
	uint16_t workers;    // of the dataplane
	uint8_t worker[API_STEERING_PAIRS];
};
static_assert(sizeof(struct api_steering) == 1032, "wire");

// With port = socket, each relayed port takes a descriptor.
struct api_open_files {
	uint64_t allocations_max; // that the limit on open files allows; UINT64_MAX: they take none
};
static_assert(sizeof(struct api_open_files) == 8, "wire");

struct api_gauges {
	uint64_t uptime_ms;
	uint64_t allocations;
	uint64_t relayed_to_peer_packets, relayed_to_peer_bytes;
	uint64_t relayed_to_client_packets, relayed_to_client_bytes;
	uint64_t drops;
	uint64_t mbufs_free, mbufs_total;
	uint32_t draining, drain_left_ms;
	uint32_t hugepages;  // 1: in use
	uint32_t host_error; // errno: why the kernel's door did not open (server/host/host.h); 0:
			     // it did
	uint64_t leases, leases_max;   // of the native protocol: devices of addresses
	uint64_t handles, handles_max; // ends of pairs
};
static_assert(sizeof(struct api_gauges) == 120, "wire");
