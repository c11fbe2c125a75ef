// SPDX-License-Identifier: BSD-3-Clause
// What the files of the core share. One file, one job:
//
//     netcheck.c  entering and leaving; what is begun, and what follows from what
//     binding.c   single questions: their repetition and their answers
//     hops.c      the first routers on the way
//     others.c    whether the relay reaches others
//     result.c    what the answers say together
//     nat64.c     IPv4 addresses within IPv6 ones
//
// The NATs are a matter of endpoint/behaviour: one discovery for each family.
#pragma once

#include "endpoint/behaviour/discover.h"
#include "endpoint/netcheck/netcheck.h"
#include "endpoint/core/transport.h"

#include "lib/wire/native.h"
#include "lib/wire/stun.h"

#include <string.h>

enum probe_kind {
	PROBE_ROUND_TRIP, // to an address of a relay
	PROBE_SIZE,       // a datagram of that size to the relay
	PROBE_NAT64,      // to the relay's IPv4 address behind a prefix
	PROBE_HAIRPIN,    // from one of our sockets to the outside address of another
	// Those behind are answered by ICMP.
	PROBE_HOP,       // on the way to the relay
	PROBE_ELSEWHERE, // on the way to its neighbour, where one to the relay has ended before
};

enum probe_state { PROBE_PENDING, PROBE_ANSWERED, PROBE_REFUSED, PROBE_SILENT };

enum {
	PROBE_TRIES_MAX = 4,
	PROBES_MAX = 128,
	HOPS = 4, // that are looked at
};

struct probe {
	uint8_t kind, state;
	uint8_t tries, most; // sent; at most
	uint8_t again;       // further round trips that are taken after an answer
	uint8_t ttl;         // PROBE_HOP, PROBE_ELSEWHERE
	uint8_t length;      // PROBE_NAT64: of the prefix
	uint8_t socket;
	uint16_t size; // PROBE_SIZE: of the IP packet
	uint16_t wait_ms;
	struct endpoint_transport destination;
	struct endpoint_transport seen; // our mapping, or who has sent the ICMP error
	uint8_t transaction[STUN_TRANSACTION_LENGTH - 1]; // and the try
	uint64_t due, sent_at[PROBE_TRIES_MAX];
	bool rtt_known;
	uint32_t rtt;
};

// What a discovery is told as its context.
struct discovery_way {
	struct netcheck *netcheck;
	unsigned socket; // the first one of the family
};

// What the relay is asked about others.
struct others {
	bool begun, pending;
	uint8_t socket, tries;
	enum netcheck_answer reached;
	struct endpoint_transport relay;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE], cookie[NATIVE_COOKIE_SIZE];
	uint64_t wait_ms, due;
};

struct netcheck {
	struct netcheck_config config;
	struct netcheck_output output;
	uint64_t now, until;
	uint32_t slowest_ms; // of all answers
	bool begun, done;
	struct discovery_way ways[2];
	struct discover *discoveries[2]; // IPv4, IPv6; NULL: there is no way
	bool hairpinned[2];              // that test was begun
	bool refused[2];                 // by ICMP on the way to the relay
	bool absent[2], by_tcp[2];       // by the relay's host itself; it has answered TCP
	struct others others;
	unsigned count;
	struct probe probes[PROBES_MAX];
};

// The relay's first address of a family (0: IPv4, 1: IPv6); NULL: it has none.
const struct endpoint_transport *netcheck_relay_address(
	const struct netcheck *netcheck, unsigned family);

// ---- binding.c ----

// One more question, to be sent at the next tick. NULL: there is no room.
struct probe *probe_add(struct netcheck *netcheck, enum probe_kind kind, unsigned socket,
	const struct endpoint_transport *destination);
// Sends what is due; returns the next deadline, ENDPOINT_NEVER: none is pending.
uint64_t probe_tick(struct netcheck *netcheck);
void probe_receive(struct netcheck *netcheck, unsigned socket,
	const struct endpoint_transport *source, const struct stun_message *message);

// ---- others.c ----

// The relay has answered that question, so it is asked there.
void others_begin(struct netcheck *netcheck, const struct probe *answered);
// As probe_tick.
uint64_t others_tick(struct netcheck *netcheck);
void others_receive(struct netcheck *netcheck, unsigned socket,
	const struct endpoint_transport *source, const uint8_t *data, size_t size);

// ---- hops.c ----

// Asks what follows from the hops that were found.
void hops_follow(struct netcheck *netcheck);
enum netcheck_way hops_elsewhere(const struct netcheck *netcheck);
enum netcheck_answer hops_double_nat(const struct netcheck *netcheck);
