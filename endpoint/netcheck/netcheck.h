// SPDX-License-Identifier: BSD-3-Clause
// What this network does to calls, within a second: asks a relay, its own router on the way there,
// and itself. No I/O: datagrams, ICMP errors and time go in, datagrams come out. netcheck_run.h
// runs it with sockets, and adds what others find out (the router's port mapping, DNS).
//
//     netcheck_create -> netcheck_tick -> send... -> netcheck_receive, netcheck_unreachable
//     -> netcheck_done -> netcheck_result
//
// One thread at a time. now: monotonic ms. Failures are 0 or a negative errno. What is sent goes to
// the relay, or ends after a few hops on the way to them: some 80 small datagrams
// and 5 large ones for each family.
#pragma once

#include "endpoint/behaviour/behaviour.h"
#include "endpoint/io/relay_stream.h"

enum { NETCHECK_LIMIT_MS = 1500 }; // it is done by then, whatever is missing

// Sockets of the owner, three of each family: IPv4's, then IPv6's.
enum {
	NETCHECK_MAPPING,
	NETCHECK_FILTERING, // sends to nobody but the relay, once
	NETCHECK_PROBING,
	NETCHECK_FAMILY_SOCKETS,
	NETCHECK_SOCKETS = 2 * NETCHECK_FAMILY_SOCKETS,
};

struct netcheck_config {
	struct endpoint_transport relay[ENDPOINT_RELAYS_MAX]; // all of its addresses
	size_t address_count;
	// IPv4, IPv6: what NETCHECK_MAPPING sends from, with its port. family 0: there is no way
	// out with it.
	struct endpoint_transport own[2];
	// Random bytes. NULL: libsodium's.
	void (*random)(void *context, void *out, size_t size);
	void *random_context;
};

struct netcheck_packet {
	unsigned socket;
	struct endpoint_transport destination;
	const uint8_t *data;
	size_t size;
	uint8_t ttl; // hops; 0: as usual
};

struct netcheck_output {
	void *context;
	// Never in fragments. 0; -EMSGSIZE: longer than the interface takes; other errors are as
	// good as a loss. Must not call back.
	int (*send)(void *context, const struct netcheck_packet *packet);
};

enum netcheck_answer { NETCHECK_UNKNOWN, NETCHECK_NO, NETCHECK_YES };

enum netcheck_way {
	NETCHECK_UNSEEN, // nothing can be said
	NETCHECK_OPEN,
	NETCHECK_DROPPED, // without a word
	NETCHECK_REFUSED, // by ICMP
	NETCHECK_ABSENT,  // UDP gets to the host, and no relay is there
};

struct netcheck_family {
	struct endpoint_transport own; // family 0: there is no way out with it
	bool asked;                    // the relay has an address of it, too
	enum netcheck_way relay;       // UDP to the relay
	enum netcheck_answer nat;
	struct behaviour behaviour;
	enum netcheck_answer hairpin; // whether the outside address leads back in
	uint16_t mtu;                 // bytes of IP packet that get to the relay; 0: unknown
	bool too_narrow;              // the relay answers, but to no packet of 576 bytes or more
};

// The relay by TLS, which is asked if UDP does not reach it.
struct netcheck_tls {
	enum netcheck_answer reached;
	uint16_t port; // where it answers
	bool by_proxy;
	struct relay_stream_failure failure; // if it is not reached
};

struct netcheck_result {
	struct netcheck_family families[2]; // IPv4, IPv6
	// Whether UDP goes to others than the relay (IPv4).
	enum netcheck_way elsewhere;
	enum netcheck_answer double_nat;
	struct endpoint_transport nat64; // the prefix; family 0: none was found
	uint8_t nat64_length;            // bits
	struct endpoint_transport relay; // the address that answers first, or the one behind
					 // NAT64; family 0: none does
	uint32_t rtt_ms;
	struct netcheck_tls tls; // reached: relay and rtt_ms are those by TLS
	// Whether that relay passes calls on to others. Unknown: an older one, or another kind.
	enum netcheck_answer other_relays;
};

struct netcheck;

// -EINVAL: no address of a relay, or too many; -ENOMEM.
int netcheck_create(struct netcheck **out, const struct netcheck_config *config,
	const struct netcheck_output *output);
// NULL is fine.
void netcheck_free(struct netcheck *netcheck);

// Returns the next deadline; ENDPOINT_NEVER: done.
uint64_t netcheck_tick(struct netcheck *netcheck, uint64_t now);
// A datagram came to a socket. It may be anything.
void netcheck_receive(struct netcheck *netcheck, unsigned socket,
	const struct endpoint_transport *source, const uint8_t *data, size_t size, uint64_t now);

struct netcheck_error {
	unsigned socket;
	struct endpoint_transport destination; // of the datagram that did not arrive
	struct endpoint_transport from;        // who says so; port 0
	bool expired;                          // its hops were used up
	bool no_route;                         // rather than refused
};
// ICMP says that a datagram did not arrive.
void netcheck_unreachable(
	struct netcheck *netcheck, const struct netcheck_error *error, uint64_t now);
// DNS has shown a NAT64 prefix (nat64_find): it is tried.
void netcheck_nat64_prefix(struct netcheck *netcheck, const struct endpoint_transport *prefix,
	uint8_t length, uint64_t now);
// The relay's host has answered a TCP connection, in whatever way: it is there.
void netcheck_reached_by_tcp(struct netcheck *netcheck, uint8_t family);

bool netcheck_done(const struct netcheck *netcheck);
// Whether any relay has answered.
bool netcheck_heard(const struct netcheck *netcheck);
// Returns the ms that the slowest answer has taken. Answers count also after the check is done.
uint32_t netcheck_slowest(const struct netcheck *netcheck);
// What is known by now.
void netcheck_result(const struct netcheck *netcheck, struct netcheck_result *out);
