// SPDX-License-Identifier: BSD-3-Clause
// The UDP sockets with which a client finds its contacts on the local network (lan.h). No datagram
// passes a router. Call the functions on the event loop's thread.
//
// A link is one address of one network interface. Each link has two sockets: one does all sending,
// and the other receives multicast. A stateful firewall needs to admit only the multicast port,
// LAN_PORT.
#pragma once

#include "endpoint/io/core_io.h"
#include "endpoint/lan/lan.h"

enum { LAN_LINKS_MAX = 16 };

struct lan_link {
	struct endpoint_transport address; // our address on the link; family 0: unused entry
	uint32_t interface;
};

struct lan_sockets {
	struct core_io *io;
	// The links that have sockets. In core_io, links[n] sends on socket number 2n, and receives
	// multicast on socket number 2n + 1.
	struct lan_link links[LAN_LINKS_MAX];
	size_t count; // number of links in use
	// Rate limit for the multicast copies of our answers to other devices' queries. We send
	// such a copy because a firewall may drop the unicast answer.
	struct token_bucket copies;
};

// Opens sockets for the links in `wanted`, and closes the sockets of links that are not in it. Set
// `listens` if this device waits to be found: a new link then fails unless it can join the
// multicast group. Returns 0, or the negative errno of the last link that failed.
int lan_sockets_set(
	struct lan_sockets *sockets, const struct lan_link *wanted, size_t count, bool listens);
// Sets SO_DONTROUTE, so that a bound socket's datagrams stay on the local network. A routing rule
// for the socket's address could otherwise send them to a router, even if the destination is on the
// same link. Returns 0 or a negative errno.
int lan_sockets_stay_on_link(int fd);
// Sends a datagram from the socket of path->local. Implements lan_output.send.
//
// An answer to a query (HERE) is sent twice, to get through stateful firewalls:
// - By unicast. The peer's firewall may drop it, but our firewall now admits the peer's handshake
//   as a reply. That handshake in turn opens the peer's firewall for our replies.
// - By multicast. This copy reaches each program on LAN_PORT, and is rate-limited.
void lan_sockets_send(
	struct lan_sockets *sockets, const struct lan_path *path, const uint8_t *data, size_t size);
// Passes a datagram that core_io has received to lan_receive.
void lan_sockets_deliver(const struct lan_sockets *sockets, struct lan *lan, unsigned socket,
	const struct endpoint_transport *source, const uint8_t *data, size_t size);
