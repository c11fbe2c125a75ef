// SPDX-License-Identifier: BSD-3-Clause
// A source nobody can answer to, or ours: not from the wire (RFC 1122 3.2.1.3, RFC 4291 2.5.5.2
// and 2.7). Answering one would make packets to groups, or to ourselves. Owner worker.
#pragma once

#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"

static __attribute__((noinline, unused)) bool source_bad_ipv6(
	const struct node_addresses *addresses, const uint8_t *source)
{
	// Multicast; and 0::/16, with what is unspecified, loopback, IPv4's in IPv6 form, and the
	// places of circuits (table/circuits.h).
	return source[0] == 0xFF || (source[0] | source[1]) == 0 ||
	       own_address_find_ipv6(addresses, source) != OWN_ADDRESS_NONE;
}

static inline bool source_bad_ipv4(const struct node_addresses *addresses, const uint8_t *source)
{
	// "This network", with the places of circuits; loopback, groups and what is reserved above
	// them.
	unsigned first = source[0];
	return (first == 0) | (first == 127) | (first >= 224) ||
	       own_address_find(addresses, NET_IPV4, source) != OWN_ADDRESS_NONE;
}

static inline bool source_bad(const struct node_addresses *addresses, unsigned family,
	const uint8_t *source, uint16_t port)
{
	if (__builtin_expect(port == 0, 0))
		return true;
	return __builtin_expect(family == NET_IPV4, 1) ? source_bad_ipv4(addresses, source)
						       : source_bad_ipv6(addresses, source);
}

// The same of what came by the kernel's door. There our own addresses are those of programs on this
// machine, but never with a listen port. A peer must not pose as an allocation either.
static __attribute__((noinline, unused)) bool source_bad_here(const struct worker *worker,
	unsigned family, const uint8_t *source, uint16_t port, bool is_peer)
{
	unsigned own = own_address_find(worker->addresses, family, source);
	// A program that sends to 127.0.0.2 has the source 127.0.0.1. The kernel takes no such
	// source from a wire.
	if (own == OWN_ADDRESS_NONE && family == NET_IPV4 && source[0] == 127 &&
		worker->next_hops->by_sockets)
		return port == 0;
	if (port == 0 || own == OWN_ADDRESS_NONE)
		return source_bad(worker->addresses, family, source, port);
	return is_peer ? own_port_relays(worker->addresses, worker->relay_ports, own, port)
		       : own_port_listens(worker->addresses, port);
}
