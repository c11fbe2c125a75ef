// SPDX-License-Identifier: BSD-3-Clause
// Builds and parses ctnetlink messages about the flows that the kernel tracks. The caller owns the
// socket.
#pragma once

#include "lib/net/address.h"

#include <linux/netlink.h>

struct conntrack_request {
	struct nlmsghdr header;
	uint8_t body[128];
};

struct conntrack_entry {
	bool source_translated, destination_translated;
	struct net_endpoint answers_to; // where reply packets go: the flow's source after NAT
};

struct conntrack_flow {
	uint8_t protocol;             // IPPROTO_TCP, for example
	struct net_endpoint from, to; // of its first packet
};

// Returns true if IPv4 or IPv6 forwarding is on in the kernel. A host that does NAT for containers
// has it on.
bool conntrack_is_forwarding(void);
// Returns true if the kernel tracks any connection. If it tracks none, send no ctnetlink request,
// because the request would make the kernel load the conntrack modules.
bool conntrack_in_use(void);

// Builds a request for the connection that a packet from `from` to `to` would belong to.
void conntrack_ask_one(struct conntrack_request *out, const struct net_endpoint *from,
	const struct net_endpoint *to);
// Builds a request that lists all connections with source NAT. A kernel before 5.15 lists the other
// connections, too.
void conntrack_ask_translated(struct conntrack_request *out);
// Builds a request that lists all connections.
void conntrack_ask_all(struct conntrack_request *out);

// Parses a ctnetlink message of nlmsg_len bytes. Malformed contents are safe. Returns false unless
// it describes a UDP connection.
[[nodiscard]] bool conntrack_parse(const struct nlmsghdr *message, struct conntrack_entry *out);
// Parses such a message, too. Returns false unless it describes a connection with ports and without
// NAT.
[[nodiscard]] bool conntrack_parse_untranslated(
	const struct nlmsghdr *message, struct conntrack_flow *out);
