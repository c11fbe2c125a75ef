// SPDX-License-Identifier: BSD-3-Clause
// The node's own addresses, and finding one of them by its bytes. A hash tells where the
// search begins. So an own address takes one comparison, and nearly every other takes none.
// Any worker.
#pragma once

#include "dataplane/table/mappings.h"
#include "dataplane/table/relay_ports.h"
#include "dataplane/table/site_clients.h"
#include "lib/wire/stun_ports.h"

#include <errno.h>
#include <string.h>

enum { OWN_ADDRESS_NONE = 0xFF, OWN_HASH_BITS = 10 };

// What all workers know of the node's addresses. It is a part of their settings
// (stage/worker_settings.h), so it never changes while a worker reads it. Only the relayed ports,
// channel_last, the external addresses, the switches of STUN and the site's machines ever differ.
struct node_addresses {
	struct net_address listen[16];
	unsigned listen_count;
	uint16_t shared_count;         // the last ones are a site's: home addresses and entrances
	uint16_t entrance_count;       // the very last ones
	uint16_t turn_only;            // bit i: listen[i] serves no native protocol and no trunks
	uint16_t unlisted;             // bit i: listen[i] serves no client on the network
	uint16_t port, alternate_port; // host order
	uint16_t stun_ports;           // how many: lib/wire/stun_ports.h
	uint16_t relay_first, relay_last;
	uint16_t channel_last;    // highest channel number served
	bool behaviour_discovery; // RFC 5780: two addresses of a family
	bool second_port;         // the alternate port is served without it, too
	bool translated;          // some listen address has an external one
	// What the world sees instead of listen[i], behind 1:1 NAT. NET_UNSPECIFIED: the same.
	struct net_address external[16];
	// By hash: no earlier listen address has it. Zeros are right, own_addresses_index is
	// faster.
	uint8_t search_from[1 << OWN_HASH_BITS];
	bool no_stun_by_udp, no_stun_by_front; // struct api_stun
	struct site_machines site;
};

static inline __attribute__((always_inline)) uint64_t own_address_hash(
	unsigned family, const uint8_t *bytes)
{
	uint32_t word;
	uint64_t halves[2];
	if (family == NET_IPV4) {
		memcpy(&word, bytes, sizeof(word));
		return word * 0x9E3779B1u >> (32 - OWN_HASH_BITS);
	}
	memcpy(halves, bytes, sizeof(halves));
	return (halves[0] + halves[1]) * 0x9E3779B97F4A7C15u >> (64 - OWN_HASH_BITS);
}

// Fills in search_from. The listen addresses must not change afterwards.
static inline void own_addresses_index(struct node_addresses *addresses)
{
	memset(addresses->search_from, OWN_ADDRESS_NONE, sizeof(addresses->search_from));
	for (unsigned i = addresses->listen_count; i-- > 0;) {
		const struct net_address *own = &addresses->listen[i];
		addresses->search_from[own_address_hash(own->family, own->bytes)] = (uint8_t)i;
	}
}

// Does what own_address_find does, for a constant family.
static inline __attribute__((always_inline)) unsigned own_address_search(
	const struct node_addresses *addresses, unsigned family, const uint8_t *bytes)
{
	for (unsigned i = addresses->search_from[own_address_hash(family, bytes)];
		i < addresses->listen_count; i++) {
		const struct net_address *own = &addresses->listen[i];
		const bool is_equal = family == NET_IPV4
					      ? memcmp(own->bytes, bytes, 4) == 0
					      : mappings_address_equal(own->bytes, bytes);
		if (__builtin_expect(is_equal && own->family == family, 1))
			return i;
	}
	return OWN_ADDRESS_NONE;
}

// noinline: it would take registers from IPv4's search in the same loop.
static __attribute__((noinline, unused)) unsigned own_address_find_ipv6(
	const struct node_addresses *addresses, const uint8_t *bytes)
{
	return own_address_search(addresses, NET_IPV6, bytes);
}

// Index into addresses->listen, or OWN_ADDRESS_NONE. bytes: 4 or 16 as the family says.
static inline unsigned own_address_find(
	const struct node_addresses *addresses, unsigned family, const uint8_t *bytes)
{
	return __builtin_expect(family == NET_IPV4, 1)
		       ? own_address_search(addresses, NET_IPV4, bytes)
		       : own_address_find_ipv6(addresses, bytes);
}

static inline bool own_has_alternate(const struct node_addresses *addresses)
{
	return addresses->behaviour_discovery || addresses->second_port;
}

// Whether we listen on a port of our own addresses.
static inline bool own_port_listens(const struct node_addresses *addresses, uint16_t port)
{
	return port == addresses->port ||
	       (own_has_alternate(addresses) && port == addresses->alternate_port) ||
	       stun_ports_contain(addresses->port, addresses->stun_ports, port);
}

// Tells if the relay uses a port of an own address. Programs on this machine may use all others,
// also relayed ports without an allocation.
static inline bool own_port_relays(const struct node_addresses *addresses,
	const struct relay_ports *relay_ports, unsigned own, uint16_t port)
{
	struct relay_port_owner owner;
	return (relay_ports_contains(relay_ports, own, port) &&
		       relay_ports_find(relay_ports, own, port, &owner)) ||
	       own_port_listens(addresses, port);
}

// What the world calls a listen address.
static inline const struct net_address *own_address_public(
	const struct node_addresses *addresses, unsigned index)
{
	const struct net_address *external = &addresses->external[index];
	return external->family != NET_UNSPECIFIED ? external : &addresses->listen[index];
}

// An address as it is told to clients: of one of ours, what the world calls it.
static inline void own_address_tell(
	const struct node_addresses *addresses, struct net_address *address)
{
	if (__builtin_expect(!addresses->translated, 1))
		return;
	unsigned own = own_address_find(addresses, address->family, address->bytes);
	if (own != OWN_ADDRESS_NONE)
		*address = *own_address_public(addresses, own);
}

// The other way: an address as a client names it.
static inline void own_address_take(
	const struct node_addresses *addresses, struct net_address *address)
{
	if (__builtin_expect(!addresses->translated, 1))
		return;
	for (unsigned i = 0; i < addresses->listen_count; i++)
		if (net_address_equal(&addresses->external[i], address)) {
			*address = addresses->listen[i];
			return;
		}
}

// As own_address_find, by either name: the listen address or what the world calls it.
static inline unsigned own_address_find_named(
	const struct node_addresses *addresses, const struct net_address *address)
{
	struct net_address listen = *address;
	own_address_take(addresses, &listen);
	return own_address_find(addresses, listen.family, listen.bytes);
}

// The RFC 5780 alternate of a listen address: the next other one of its family. A site's addresses
// have none and are none, because a request to one may reach another machine. The same holds for
// unlisted addresses.
static inline unsigned own_address_other(const struct node_addresses *addresses, unsigned index)
{
	const unsigned count = addresses->listen_count - addresses->shared_count;
	for (unsigned i = 1; index < count && i < count; i++) {
		unsigned other = (index + i) % count;
		if (addresses->listen[other].family == addresses->listen[index].family &&
			!(addresses->unlisted & (1u << index | 1u << other)))
			return other;
	}
	return OWN_ADDRESS_NONE;
}

// Where a client talks to: as struct allocation's server, or -EINVAL. server->reserved: the way.
static inline int own_server_find(
	const struct node_addresses *addresses, const struct net_endpoint *server)
{
	unsigned own = own_address_find(addresses, server->address.family, server->address.bytes);
	if (own == OWN_ADDRESS_NONE || server->reserved >= WAYS_MAX)
		return -EINVAL;
	if (server->port == addresses->port)
		return (int)own | server->reserved << SERVER_WAY_SHIFT;
	if (server->reserved != 0)
		return -EINVAL;
	if (own_has_alternate(addresses) && server->port == addresses->alternate_port)
		return (int)(own | SERVER_ALTERNATE_PORT);
	return -EINVAL;
}

// Tells if packets to this client could come back to the relay and go in circles. A program on this
// machine may have the number of a relayed port: the relay takes no datagram from its own listen
// ports. A NAT on the way would hide that source.
static inline bool own_client_loops(
	const struct node_addresses *addresses, const struct net_endpoint *client, unsigned way)
{
	const unsigned own = own_address_find_named(addresses, &client->address);
	if (own == OWN_ADDRESS_NONE)
		return false;
	const bool by_nat =
		way == WAY_KERNEL ||
		(way == WAY_UDP && !net_address_equal(&client->address, &addresses->listen[own]));
	return own_port_listens(addresses, client->port) ||
	       (by_nat && client->port >= addresses->relay_first &&
		       client->port <= addresses->relay_last);
}

// Does what own_server_find does, if the client has the server's family and a port, and is not the
// relay itself.
static inline int own_server_of_client(const struct node_addresses *addresses,
	const struct net_endpoint *client, const struct net_endpoint *server)
{
	unsigned family = client->address.family;
	if ((family != NET_IPV4 && family != NET_IPV6) || family != server->address.family ||
		client->port == 0 || own_client_loops(addresses, client, server->reserved))
		return -EINVAL;
	return own_server_find(addresses, server);
}

static inline uint16_t own_server_port(const struct node_addresses *addresses, unsigned server)
{
	return server & SERVER_ALTERNATE_PORT ? addresses->alternate_port : addresses->port;
}
