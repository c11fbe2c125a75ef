// SPDX-License-Identifier: BSD-3-Clause
// The kernel's routes of both families as the dataplane is to see them: per prefix the route that
// the kernel would use, its hops over interfaces the dataplane has, and what of it the dataplane
// was told. No I/O; a part of routes_mirror.
//
// - A prefix says in a reserved byte which of the dataplane's tables it is in (route_fields.h).
// - All routes of a prefix are kept in the kernel's order, so that an event never needs the whole
//   table to be read again. The kernel drops IPv4 routes silently when a link or an address goes:
//   then the caller has the table read, and what was not seen between dump_begin and dump_end is
//   gone.
// - The first route of the lowest metric counts. A route whose gateways do not answer is passed
//   over: IPv4 then takes the next one of that metric, IPv6 of any metric. If none answers, the
//   first one counts again.
// - A route over other interfaces only is told as a blackhole: the kernel would not send such
//   packets out of our ports either.
// - No call takes long, however large the table is: what one event changes for many prefixes is
//   looked at in parts, by several calls of flush.
#pragma once

#include "controlplane/routing/routes_codec.h"

struct routes_output {
	void *context;
	// False: no room now, the same will be offered again.
	bool (*emit)(void *context, enum api_type type, const void *payload, uint32_t size);
	// Whether the dataplane can send out of it.
	bool (*matters)(void *matters_context, uint32_t ifindex);
	void *matters_context;
};

enum { ROUTES_FLUSH_PART = 4096 }; // prefixes that one flush looks at

struct routes_prefixes;

struct routes_prefixes *routes_prefixes_create(void);
void routes_prefixes_free(struct routes_prefixes *prefixes);

// dumped: part of a dump, else an event. True when the family's table must be read again to know:
// there was no memory, or an event does not fit to what is known.
bool routes_prefixes_apply(
	struct routes_prefixes *prefixes, const struct routes_route *route, bool gone, bool dumped);
// False without memory: the nexthop objects have to be read again.
bool routes_prefixes_nexthop(
	struct routes_prefixes *prefixes, const struct routes_nexthop *nexthop, bool gone);
// The kernel could not reach this neighbour (failed), or can again.
void routes_prefixes_neighbour(struct routes_prefixes *prefixes, uint32_t ifindex,
	const struct net_address *address, bool failed);

// Around a dump of one family (enum net_family), and of the nexthop objects.
void routes_prefixes_dump_begin(struct routes_prefixes *prefixes, uint8_t family);
void routes_prefixes_dump_end(struct routes_prefixes *prefixes, uint8_t family);
void routes_prefixes_nexthops_dump_begin(struct routes_prefixes *prefixes);
void routes_prefixes_nexthops_dump_end(struct routes_prefixes *prefixes);

// Other interfaces matter now: everything is to be judged again.
void routes_prefixes_judge_all(struct routes_prefixes *prefixes);
// A new dataplane knows nothing.
void routes_prefixes_forget_sent(struct routes_prefixes *prefixes);
// Emits what differs from what was sent. False before the end: output had no room, or *part is set
// and the rest is for the next call.
bool routes_prefixes_flush(
	struct routes_prefixes *prefixes, const struct routes_output *output, bool *part);

// The dataplane had no room for this route: it is offered again by routes_prefixes_retry.
void routes_prefixes_refused(struct routes_prefixes *prefixes, const struct net_prefix *prefix);
// Offers up to `count` refused ones again, with the next flush.
void routes_prefixes_retry(struct routes_prefixes *prefixes, size_t count);

// Prefixes that the dataplane has been told, and that it refused.
size_t routes_prefixes_count(const struct routes_prefixes *prefixes);
size_t routes_prefixes_refused_count(const struct routes_prefixes *prefixes);
bool routes_prefixes_use_link(struct routes_prefixes *prefixes, uint32_t ifindex);
bool routes_prefixes_has_gateway(const struct routes_prefixes *prefixes, uint32_t ifindex,
	const struct net_address *address);
// Every gateway in use on links that matter, each once.
void routes_prefixes_for_each_gateway(struct routes_prefixes *prefixes,
	void (*callback)(void *context, uint32_t ifindex, const struct net_address *address),
	void *context);
