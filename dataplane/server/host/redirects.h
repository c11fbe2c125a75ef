// SPDX-License-Identifier: BSD-3-Clause
// Datagrams that the kernel's NAT has redirected to the relay, from port 443 say. Only the kernel
// can give the answers the port that the client has sent to. Main lcore; CAP_NET_ADMIN.
#pragma once

#include "lib/net/address.h"

struct redirects {
	int socket;       // ctnetlink; -1: not asked so far
	bool tracked;     // the kernel tracks connections, as far as is known
	uint64_t look_ms; // when to find that out again
};

// Tells if the kernel tracks connections and can be asked. The result may be 100 ms old.
bool redirects_possible(struct redirects *redirects, uint64_t now_ms);
// Asks the kernel whether it has changed the destination of a datagram that it delivered to `to`.
bool redirects_has(struct redirects *redirects, const struct net_endpoint *from,
	const struct net_endpoint *to, uint64_t now_ms);
void redirects_close(struct redirects *redirects);
