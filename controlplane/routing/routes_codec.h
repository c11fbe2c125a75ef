// SPDX-License-Identifier: BSD-3-Clause
// Decodes the kernel's routing messages (rtnetlink) into events, and builds requests. No I/O.
#pragma once

#include "controlplane/routing/routes_rules.h"
#include "dataplane/api/messages.h"

#include <linux/netlink.h>
#include <stddef.h>
#include <stdint.h>

enum {
	ROUTES_NAME_SIZE = 16, // IFNAMSIZ
	ROUTES_GROUP_MAX = 32, // further members of a nexthop group are ignored
};

enum routes_event_kind {
	ROUTES_LINK,
	ROUTES_ADDRESS,
	ROUTES_NEXTHOP,
	ROUTES_ROUTE,
	ROUTES_NEIGHBOUR,
	ROUTES_RULE,
	ROUTES_KINDS,
};

struct routes_link {
	uint32_t ifindex;
	uint32_t lower; // ifindex of a VLAN interface's parent; else 0
	uint32_t bond;  // ifindex of the bond whose member it is; else 0
	uint16_t vlan;  // 0: not an (802.1Q) VLAN interface
	uint16_t mtu;   // larger ones are cut to 65535
	uint8_t mac[6];
	bool ethernet;
	bool enabled; // by the administrator
	bool up;      // enabled and running
	bool vrf;     // the interface belongs to a VRF
	char name[ROUTES_NAME_SIZE];
	uint8_t reserved[2]; // zero: two links are compared as bytes
};

struct routes_address {
	uint32_t ifindex;
	struct net_address address;
};

// A nexthop object (ip nexthop): one hop, a group of others, or a blackhole.
struct routes_nexthop {
	uint32_t id;
	struct api_next_hop hop; // ifindex 0: unsupported hop (encapsulation)
	uint8_t blackhole;       // 0 or 1
	uint8_t reserved;        // no padding: compared as bytes
	uint16_t member_count;
	uint32_t members[ROUTES_GROUP_MAX];
	uint16_t extra_weights[ROUTES_GROUP_MAX]; // each member's weight minus 1
};

// Returns the link's bit in a set of links. Links may share a bit, which costs a needless dump.
static inline uint64_t routes_link_bit(uint32_t ifindex)
{
	return UINT64_C(1) << ifindex % 64;
}

struct routes_route {
	struct net_prefix prefix;
	struct net_prefix source; // of an IPv6 source route; length 0: any
	uint32_t table;           // id of the kernel's routing table
	uint32_t metric;
	uint32_t nexthop_id; // the nexthop object that holds the hops; 0: none
	uint32_t identity;   // distinguishes routes with equal hops: protocol, scope, source...
	uint16_t mtu;        // 0: the link's
	bool mtu_locked;     // a smaller path MTU is ignored
	uint8_t preference;  // among IPv6 routes of one metric, the highest wins (RFC 4191)
	bool blackhole;      // blackhole, unreachable, prohibit, throw
	bool throws;         // throw route: the lookup continues in the next table
	bool replaces;       // takes the place of the first route of that prefix and metric
	bool goes_first;     // precedes the other routes of that prefix and metric; else follows
	uint16_t count;
	struct api_next_hop hops[API_NEXT_HOPS_MAX]; // ifindex 0: unsupported hop
	uint64_t dead_links;                         // routes_link_bit of each dead hop
};

struct routes_neighbour {
	uint32_t ifindex;
	struct net_address address;
	uint8_t mac[6];
	bool usable; // has a MAC that may be sent to
	bool stale;  // usable, but not confirmed lately
	bool failed; // address resolution got no answer
};

struct routes_event {
	enum routes_event_kind kind;
	bool gone; // deleted; else new or changed
	union {
		struct routes_link link;
		struct routes_address address;
		struct routes_nexthop nexthop;
		struct routes_route route;
		struct routes_neighbour neighbour;
		struct routes_rule rule;
	};
};

// The messages of one received datagram (4-byte aligned).
struct routes_datagram {
	const uint8_t *position;
	size_t left;
};

// Returns the next complete message, or NULL at the end or at an invalid length. It avoids
// mnl_nlmsg_ok, which reads lengths above INT_MAX as negative and accepts them.
const struct nlmsghdr *routes_message_next(struct routes_datagram *datagram);

// Returns the next request's nlmsg_seq. Skips 0, which the kernel uses for its notifications.
static inline uint32_t routes_sequence_after(uint32_t sequence)
{
	return sequence == UINT32_MAX ? 1 : sequence + 1;
}

// Decodes a message whose nlmsg_len was checked against the buffer. Returns 1 and sets *out, or
// -EBADMSG. Returns 0 for an ignored message (the local table, multicast, link-local and cloned
// routes, other families...).
[[nodiscard]] int routes_decode(const struct nlmsghdr *message, struct routes_event *out);

// Builds a dump request in `buffer`, which has ROUTES_REQUEST_SIZE bytes. family: AF_INET or
// AF_INET6 for routes, else 0. table: the routing table to dump; 0: all tables.
enum { ROUTES_REQUEST_SIZE = 128 };
const struct nlmsghdr *routes_encode_dump(
	void *buffer, uint32_t sequence, enum routes_event_kind kind, int family, uint8_t table);
// Builds the request that makes the kernel resolve a neighbour (or confirm it, when it is stale).
const struct nlmsghdr *routes_encode_resolve(
	void *buffer, uint32_t sequence, uint32_t ifindex, const struct net_address *address);
