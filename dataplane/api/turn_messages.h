// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about TURN's mappings: installs, the snapshot, and events.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum {
	API_PERMISSIONS_MAX = 32, // of one install
	API_PEERS_MAX = 1024,     // permissions of one allocation, and as many channels
};

// Flags of an allocation, chosen by the control plane, given back in every punt's context; the
// dataplane reads only API_ALLOCATION_ICMP_ERRORS, and the tenant from API_TENANT_SHIFT on.
enum {
	API_ALLOCATION_HAS_RESERVATION = 1, // EVEN-PORT with R was granted
	API_ALLOCATION_OPEN = 2,            // made without authentication
	API_ALLOCATION_ICMP_ERRORS = 4,     // its client gets Data indications with ICMP
	// Two bits for the client's transport.
	API_ALLOCATION_BY_UDP = 8,
	API_ALLOCATION_BY_TCP = 16,
	API_ALLOCATION_BY_TLS = 24,
	API_ALLOCATION_BY_MASK = 24,
};

// ---- installs ----

// 0; -EEXIST the 5-tuple has an allocation already; -EADDRINUSE a relayed port is taken; -ENOSPC
// tables full; -EAGAIN new-session rate above the flood rule; -EINVAL worker, server or relayed
// address not configured; -ESHUTDOWN draining.
struct api_allocation_install {
	uint64_t allocation_id; // random, not 0
	uint64_t credential_tag;
	uint64_t prefix_tag;
	struct net_endpoint client;
	struct net_endpoint server;     // listen address and port the client uses
	struct net_endpoint relayed[2]; // [0] IPv4, [1] IPv6; family NET_UNSPECIFIED: none
	uint32_t lifetime_ms;
	uint16_t worker; // owner: the worker that punted the request
	uint16_t flags;
	uint8_t transaction[12]; // of the Allocate, for idempotent retransmission
	uint32_t reserved;
};
static_assert(sizeof(struct api_allocation_install) == 144, "wire");

// Refresh and remove. -ENOENT when it is gone. lifetime_ms is not used by remove. A removed
// allocation makes no API_EXPIRED. family: 0 the whole allocation; NET_IPV4 or NET_IPV6, with
// remove of a dual allocation only (-EINVAL otherwise): that relayed address goes with its
// permissions and channels, the other one stays (RFC 8656 8.1).
struct api_allocation_change {
	uint64_t allocation_id;
	uint32_t lifetime_ms;
	uint16_t worker;
	uint16_t family; // enum net_family
};
static_assert(sizeof(struct api_allocation_change) == 16, "wire");

// Installs or refreshes all of them or none. A refresh never shortens a permission. -ENOENT;
// -E2BIG more than API_PEERS_MAX; -ENOSPC more than the worker's table has room for.
struct api_permissions_install {
	uint64_t allocation_id;
	uint32_t lifetime_ms;
	uint16_t worker;
	uint16_t count; // 1 to API_PERMISSIONS_MAX; only that many addresses follow on the wire
	struct net_address peers[];
};
static_assert(sizeof(struct api_permissions_install) == 16, "wire");

// Binds or refreshes, and installs or refreshes the permission of the peer's address. -ENOENT;
// -EADDRINUSE channel bound to another peer, or peer to another channel, of this allocation;
// -E2BIG and -ENOSPC as above.
struct api_channel_bind {
	uint64_t allocation_id;
	uint32_t lifetime_ms;
	uint32_t permission_lifetime_ms;
	struct net_endpoint peer;
	uint16_t worker;
	uint16_t channel;
	uint32_t reserved;
};
static_assert(sizeof(struct api_channel_bind) == 48, "wire");

// A UDP datagram from one of our listen addresses; routed by the worker as any other. payload
// follows.
struct api_packet_send {
	struct net_endpoint source;
	struct net_endpoint destination;
	uint16_t worker;
	uint16_t length; // bytes of payload that follow
	uint16_t flags;
	uint16_t reserved;
};
static_assert(sizeof(struct api_packet_send) == 56, "wire");

enum {
	API_SEND_UNAUTHENTICATED = 1, // charge the per-prefix reply budget
};

struct api_snapshot_item {
	uint64_t allocation_id;
	uint64_t credential_tag;
	uint64_t prefix_tag;
	struct net_endpoint relayed[2]; // ours, not a client's
	uint32_t remaining_ms;
	uint16_t worker;
	uint16_t flags;
};
static_assert(sizeof(struct api_snapshot_item) == 80, "wire");

// ---- events ----

// What the worker found for the packet's 5-tuple; allocation_id 0: nothing.
struct api_allocation_context {
	uint64_t allocation_id;
	uint64_t credential_tag;
	uint64_t prefix_tag;
	struct net_endpoint relayed[2];
	uint32_t remaining_ms;
	uint16_t flags;
	uint16_t worker; // owner, may differ from the punting worker
	uint8_t transaction[12];
	uint32_t reserved;
};
static_assert(sizeof(struct api_allocation_context) == 96, "wire");

// A STUN message for the control plane. payload follows.
struct api_punt {
	struct net_endpoint source;
	struct net_endpoint destination;
	struct api_allocation_context allocation;
	uint16_t worker; // that received it
	uint16_t port;
	uint16_t length;
	uint16_t is_plain_tcp; // 1: by relay-front, without TLS
};
static_assert(sizeof(struct api_punt) == 152, "wire");

struct api_expired {
	uint64_t allocation_id;
	uint16_t worker;
	uint16_t reserved[3];
};
static_assert(sizeof(struct api_expired) == 16, "wire");
