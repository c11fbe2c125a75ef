// SPDX-License-Identifier: BSD-3-Clause
// The state of a worker (a thread that forwards packets), and the functions by which it transmits,
// drops or passes on packets. Only the worker itself writes struct worker, unless a member's
// comment says otherwise.
// - A stage is a step of the packet pipeline that handles a whole burst.
// - "Main" is DPDK's main lcore.
// - A `port` is a DPDK device, unless a comment says "UDP port".
// - The native protocol is the relay's own alternative to TURN (docs/protocol/native.md).
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/stage/burst.h"
#include "dataplane/stage/stats.h"
#include "dataplane/table/limits.h"

#include <stdint.h>

struct rte_mbuf;
struct rte_mempool;
struct mappings;     // table/mappings.h: this worker's allocations, permissions, channels
struct relay_ports;  // table/relay_ports.h: the worker that owns each relayed port; shared
struct next_hops;    // table/next_hops.h: routes and neighbours; shared, main writes them
struct client_index; // table/client_index.h: the worker that owns each client; shared
struct guard;        // table/guard_budgets.h: this worker's rate limits on unauthenticated senders
struct guard_table;  // table/guard_rules.h: the blocked source prefixes
struct leases;       // table/leases.h: each native client's IP and port; shared, main writes them
struct handles;      // table/handles.h: one entry for each party of a native call; shared
struct meter_limits; // table/meters.h: bandwidth limits
struct native_settings;
struct node_addresses; // table/own_addresses.h: the relay's own addresses and ports
struct worker_machine; // worker/worker_machine.h: a worker's packet I/O state

struct worker {
	uint16_t id;
	uint16_t core;
	bool backlog; // true if the receive queue is backing up: its last bursts were all full
	// True while the worker is sending control messages, such as replies to requests. They have
	// priority over relayed data when the relay reaches its total bandwidth limit (`bandwidth`
	// in the configuration's [node] section).
	bool sends_control;
	// The relay's own IP addresses and UDP ports. Main sets it only before the worker runs.
	const struct node_addresses *addresses;
	struct mappings *mappings;
	struct relay_ports *relay_ports;
	struct next_hops *next_hops;
	struct client_index *client_index; // shared by all workers; NULL if there is only one
	struct guard *guard;
	// The blocked source prefixes, or NULL if there are none. Main sets it only before the
	// worker runs.
	const struct guard_table *blocked;
	struct leases *leases;   // each native client's IP and port; shared by all workers
	struct handles *handles; // the parties of native calls; shared by all workers
	// The native protocol's settings and keys. Main sets it only before the worker runs.
	const struct native_settings *native;
	struct meter_limits *limits; // bandwidth limits, shared by all workers; NULL: none
	struct rte_mempool *pool;
	struct stats stats; // the worker writes these counters, and main reads them
	// For each port: true if received packets always carry a complete UDP checksum. On other
	// ports, checksum offload may leave a partial one.
	bool port_checksums_whole[PORTS_MAX];
	// For each port: true if the kernel also receives from its interface (AF_XDP, AF_PACKET).
	// The worker then drops non-relay packets instead of passing them to the kernel.
	bool port_has_kernel[PORTS_MAX];
	// The worker's packet I/O state: device queues, rings to other threads, and buffers. The
	// stages do not use it.
	struct worker_machine *machine;
	struct watched *watched; // stage/watch_count.h; nullptr while no allocation is watched
};

// ---- The functions ("doors") by which packets leave the stages. worker/doors.c implements them,
// and unit tests fake them. Each takes ownership of its mbufs, and none blocks. ----

// Queues complete Ethernet frames for transmission on `port`, in order. The worker sends them at
// the end of the current iteration of its loop.
void worker_transmit(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port);
// Passes a received UDP payload to the control plane. `context` describes the TURN allocation of
// the packet's sender; its allocation_id is 0 if the sender has none. The mbuf holds the whole
// frame, which `headers` describes.
void worker_punt(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_allocation_context *context);
// Passes a message of the native protocol to the control plane. `punt` is the metadata that goes
// with the message. The caller need not set its members `source`, `destination`, `worker`, `port`
// and `length`.
void worker_punt_native(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_native_punt *punt);
// Passes a frame to the kernel through the port's TAP interface. Drops and counts the frame if the
// port has no TAP. If `port` is API_NO_PORT, the mbuf holds an IP packet, which is sent through a
// socket (worker/sockets.h).
void worker_to_kernel(struct worker *worker, struct rte_mbuf *mbuf, uint16_t port);
// Hands a received frame, unchanged, to the worker `owner`, for example because that worker has the
// frame's TURN channel or permission.
//
// `owner` treats the frame as received from the network. To hand over a hairpin packet (between two
// allocations of this relay), first give it the headers that an external peer's packet would have.
void worker_hand_off(struct worker *worker, uint16_t owner, struct rte_mbuf *mbuf, uint16_t port);
// Asks the control plane to have the kernel resolve a neighbour's MAC address. The caller limits
// the rate of these requests.
void worker_want_neighbour(struct worker *worker, const struct api_neighbour_wanted *wanted);
// Tells the control plane that the dataplane has ended an allocation, for example by expiry.
void worker_expired(struct worker *worker, uint64_t allocation_id);
// Makes datagrams for a TURN allocation's relayed UDP port reach this worker even if they arrive
// through a kernel socket instead of DPDK.
// - `own` is the index of the relayed IP address in worker->addresses.
// - `port` is the UDP port. Reserve it with relay_ports_claim first.
// Returns 0 or a negative errno: -EADDRINUSE if another program has the port, -EMFILE if no
// descriptor is left.
[[nodiscard]] int worker_open_port(struct worker *worker, unsigned own, uint16_t port);
// Stops receiving from kernel sockets for an allocation's relayed UDP port: undoes
// worker_open_port. Call it before the UDP port is released for other allocations.
void worker_close_port(struct worker *worker, unsigned own, uint16_t port);
// Drops a packet, and counts the reason.
void worker_drop(struct worker *worker, struct rte_mbuf *mbuf, enum stats_drop reason);
