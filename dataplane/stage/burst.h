// SPDX-License-Identifier: BSD-3-Clause
// A burst of packets on its way through the stages, and what each stage learnt about each of them.
// Lives on the worker's stack frame or in struct worker; nothing of it outlives the burst.
#pragma once

#include "dataplane/table/limits.h"
#include "lib/wire/headers.h"

#include <stdint.h>

struct rte_mbuf;
struct allocation;
struct worker;

// Per-buffer private area of every mbuf (rte_pktmbuf_priv): what must survive a ring between two
// lcores.
enum packet_kind : uint8_t {
	PACKET_RECEIVED = 0,    // process as if it came from a port
	PACKET_HANDED_TO_OWNER, // the receiver's tables own its mapping
	PACKET_TRANSMIT,        // finished frame: transmit on `port`
	PACKET_FROM_HOST, // main -> worker: by the kernel's door (server/host/host.h), process it
	PACKET_ROUTE,     // L3 packet without Ethernet header: find next hop, then transmit
	PACKET_PUNT, // worker -> main: UDP payload for the control plane, see struct packet_private
	PACKET_PUNT_NATIVE, // as PACKET_PUNT, for the native protocol
	PACKET_PUNT_TRUNK,  // as PACKET_PUNT, for trunks
};

struct packet_private {
	enum packet_kind kind;
	uint8_t worker; // sender
	uint16_t port;
	uint32_t flow; // identifies the mapping in the ring to another worker
	// With PACKET_INTO_TRUNK: the bytes to encrypt for the trunk whose slot is `flow`.
	uint16_t offset, length, generation;
	uint64_t
		admitted_at; // TSC of the burst in which the node's limit has admitted it (meter.h)
};
// A pseudo port: the receiving worker only encrypts the packet for a trunk.
enum { PACKET_INTO_TRUNK = 0xFFFE };
enum { PACKET_PRIVATE_SIZE = RTE_CACHE_LINE_SIZE }; // room for struct packet_private

struct burst {
	struct worker *worker;
	uint64_t now;  // TSC, read once per burst
	uint16_t port; // all packets of a burst came from one port
	uint16_t count;
	struct rte_mbuf *mbufs[BURST_MAX];
	struct headers
		headers[BURST_MAX]; // valid where verdict is HEADERS_UDP or HEADERS_ICMP_ERROR
	enum headers_verdict verdict[BURST_MAX];
};
