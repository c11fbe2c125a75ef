// SPDX-License-Identifier: BSD-3-Clause
// What the kernel's connection tracking knows of UDP (ctnetlink): the messages, and no socket.
#pragma once

#include "lib/net/address.h"

#include <linux/netlink.h>

struct conntrack_request {
	struct nlmsghdr header;
	uint8_t body[128];
};

struct conntrack_entry {
	bool source_translated, destination_translated;
	struct net_endpoint answers_to; // the destination of packets in the other direction
};

// Tells if the kernel forwards packets of either family, as containers behind its NAT need it.
bool conntrack_forwards(void);
// Tells if the kernel tracks any connection. While it does not, ask nothing: a question would load
// its modules.
bool conntrack_in_use(void);

// Asks for the connection that a packet from `from` to `to` would belong to.
void conntrack_ask_one(struct conntrack_request *out, const struct net_endpoint *from,
	const struct net_endpoint *to);
// Asks for all whose source is translated. A kernel before 5.15 lists the others, too.
void conntrack_ask_translated(struct conntrack_request *out);

// Reads a message of nlmsg_len bytes, which may be any. False: it tells of no UDP connection.
bool conntrack_parse(const struct nlmsghdr *message, struct conntrack_entry *out);
