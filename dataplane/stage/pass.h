// SPDX-License-Identifier: BSD-3-Clause
// One pass of a burst through the stages: the packets, the lists that classify sorts them into, and
// what leaves. Every mbuf of the burst is in exactly one list, then in `out`, in `hairpin`, or gone
// through one of the doors out of worker.h. Lives on the stack of pipeline.c; owner worker.
#pragma once

#include "dataplane/stage/burst.h"
#include "dataplane/stage/flow_packet.h"
#include "dataplane/stage/worker.h"
#include "dataplane/table/handles.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/lookup.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/tsc.h"
#include "lib/wire/headers_plain.h"

#include <rte_mbuf.h>

// Positions in the burst.
struct pass_list {
	unsigned count;
	uint8_t at[BURST_MAX];
};

enum pass_flow {
	PASS_PEER = MAPPINGS_PEERS,
	PASS_CHANNEL_DATA = MAPPINGS_CHANNELS,
	PASS_FLOWS = MAPPINGS_SIDES
};
enum pass_native { PASS_CONTROL, PASS_BY_ADDRESS, PASS_BY_HANDLE, PASS_NATIVES };

struct pass {
	struct burst burst;
	uint32_t tick;             // burst.now in ticks
	uint8_t own[BURST_MAX];    // index of the listen address it was sent to
	uint8_t server[BURST_MAX]; // client side: struct allocation's `server`
	struct pass_list later;    // not told apart by parse: classify's
	struct flow_packets flows; // what may be TURN's data, for the flow cache
	// What has a mapping of its own: ChannelData from clients, datagrams from peers; with their
	// keys and sessions.
	struct mappings_wanted flow[PASS_FLOWS];
	// So many of these native lists come first that are plain IPv4 (lib/wire/headers_plain.h).
	// The stages read their headers from the frame (pass_plain).
	unsigned plain_handles, plain_addresses;
	uint8_t plain_offset[BURST_MAX]; // of a plain frame's payload
	bool handed;                     // by another worker: what is not ours now is nobody's
	bool from_host; // by the kernel's door or a front: programs on this machine are among the
			// senders
	uint8_t way;    // of a front, as in `server`; 0: none
	struct pass_list binding, punt, icmp;
	struct pass_list native[PASS_NATIVES]; // by first byte
	// Of trunks (stage/trunk.h): what came in them, and what goes into one.
	struct pass_list trunk, transit, from_relay, from_far, to_relay, seal;
	uint32_t trunk_slot[BURST_MAX];      // of `transit`, `from_far`, `seal`, `cell`
	struct lease_place place[BURST_MAX]; // of `from_relay`
	// Of circuits (stage/cell.h): cells, and what was in those as frames for this relay.
	struct pass_list cell, datagram;
	bool checksums_whole;        // of the port
	uint32_t routes_epoch;       // next_hops.routes_epoch, read once per burst
	const struct next_hop *hops; // next_hops.hops
	struct meters *meters;       // NULL: there is no bandwidth limit and no tenant
	// Finished frames, in the order in which they go out, each with its port.
	unsigned out_count;
	uint16_t out_port[BURST_MAX];
	struct rte_mbuf *out[BURST_MAX];
	// Rewritten as if the peer had sent them; peer_to_client takes them in a second pass.
	unsigned hairpin_count;
	struct rte_mbuf *hairpin[BURST_MAX];
	struct mappings_wanted send;    // Send indications, with the keys of their clients
	struct mappings_wanted unbound; // peers' datagrams without a live channel, with their keys
	struct pass_list room;          // data of members, within by_handle and from_far
	uint32_t room_place[BURST_MAX]; // their struct room_place
	struct pass_list site;          // from the site's other machines (stage/site_forward.h)
};

// An empty one. port: that the burst came from.
void pass_begin(struct pass *pass, struct worker *worker, uint16_t port, uint64_t now);

static inline void pass_list_add(struct pass_list *list, unsigned at)
{
	list->at[list->count++] = (uint8_t)at;
}

static inline uint8_t *pass_frame(const struct pass *pass, unsigned at)
{
	return rte_pktmbuf_mtod(pass->burst.mbufs[at], uint8_t *);
}

// Reads the headers of a plain frame of that family. Returns its payload.
static inline __attribute__((always_inline)) uint8_t *pass_plain(
	const struct pass *pass, unsigned at, unsigned family, struct headers *out)
{
	uint8_t *frame = pass_frame(pass, at);
	const size_t offset = pass->plain_offset[at];
	headers_plain_fields(frame, offset, family, out);
	return frame + offset;
}

// A datagram from a client with ChannelData, to the listen address and port that `server` says.
static inline void pass_add_channel_data(
	struct pass *pass, unsigned at, const struct headers *h, unsigned channel, unsigned server)
{
	struct mappings_wanted *flow = &pass->flow[PASS_CHANNEL_DATA];
	client_key_set(
		&flow->key[flow->count], h->source, h->family, h->source_port, channel, server);
	pass->server[at] = (uint8_t)server;
	flow->at[flow->count++] = (uint8_t)at;
}

// Adds a Send indication.
static inline void pass_add_send(
	struct pass *pass, unsigned at, const struct headers *h, unsigned server)
{
	struct mappings_wanted *send = &pass->send;
	client_key_set(&send->key[send->count], h->source, h->family, h->source_port, 0, server);
	send->at[send->count++] = (uint8_t)at;
}

// Adds a datagram to a relayed port of the listen address `own` to flow[PASS_PEER] or unbound.
static inline void pass_key_peer(
	struct mappings_wanted *flow, unsigned at, const struct headers *h, unsigned own)
{
	const unsigned n = flow->count++;
	peer_key_set((struct peer_key *)&flow->key[n], h->source, h->family, h->source_port,
		h->destination_port, own);
	flow->at[n] = (uint8_t)at;
}

// Adds such a datagram, and spares it the search for a channel if its port has none.
static inline void pass_add_peer(
	struct pass *pass, unsigned at, const struct headers *h, unsigned own)
{
	const struct mappings *m = pass->burst.worker->mappings;
	if (__builtin_expect(mappings_port_is_bound(m, h->destination_port), 1))
		pass_key_peer(&pass->flow[PASS_PEER], at, h, own);
	else
		pass_key_peer(&pass->unbound, at, h, own);
	pass->own[at] = (uint8_t)own;
}

// A native datagram to the primary port, of 4 bytes or more. The end of an address is not in the
// line with the headers, so it is sent for now, while others are parsed. A shorter datagram has
// something else there, inside of its buffer.
static inline __attribute__((always_inline)) void pass_add_native(
	struct pass *pass, unsigned at, enum pass_native which, const uint8_t *payload)
{
	if (which == PASS_BY_ADDRESS)
		__builtin_prefetch(payload + NATIVE_BY_ADDRESS_HEADER - 1);
	pass_list_add(&pass->native[which], at);
}

// slot: of the trunk that has brought it; API_TRUNK_NEW: a client has sent it.
static inline void pass_add_cell(struct pass *pass, unsigned at, uint32_t slot)
{
	pass->trunk_slot[at] = slot;
	pass_list_add(&pass->cell, at);
}

static inline void pass_send(struct pass *pass, struct rte_mbuf *mbuf, uint16_t port)
{
	pass->out_port[pass->out_count] = port;
	pass->out[pass->out_count++] = mbuf;
}

static inline void pass_drop(struct pass *pass, unsigned at, enum stats_drop reason)
{
	worker_drop(pass->burst.worker, pass->burst.mbufs[at], reason);
}

// Tells if served channels are to be offered to the XDP programs, which apply no bandwidth limit.
static inline bool pass_offers_channels(const struct pass *pass)
{
	const struct worker *worker = pass->burst.worker;
	return worker->mappings->cached != NULL && pass->meters == NULL &&
	       !meter_limits_node(worker->limits);
}

// Counts what a stage did since `start` and returns the new start.
static inline uint64_t pass_count(
	struct worker *worker, enum stats_stage stage, unsigned packets, uint64_t start)
{
	uint64_t now = tsc_now();
	worker->stats.stage[stage].packets += packets;
	worker->stats.stage[stage].cycles += now - start;
	return now;
}

// ---- the stages, in their order ----

// early: plain data is put into pass->flows or its native list at once. The rest, or without it
// everything, is left to classify.
void stage_parse(struct pass *pass, bool early);
// Leaves a plain frame of pass->flows to classify, unless its source is blocked.
void parse_leave(struct pass *pass, unsigned at, unsigned family);
// Relays pass->flows by the flow cache, and counts as pass_count does.
uint64_t stage_flows(struct pass *pass, uint64_t start);
// Tells if a datagram is for the relay, and from a blocked source. Needs worker->blocked.
bool blocked_datagram(const struct worker *worker, const struct headers *h);
void stage_classify(struct pass *pass);
// Of packets that another worker handed over: a peer's, or a client's whose allocation is here.
void stage_classify_handed(struct pass *pass);
// Parses and classifies the hairpinned frames of an earlier pass.
void stage_classify_hairpins(struct pass *pass, struct rte_mbuf *const *mbufs, unsigned count);
void stage_binding_reply(struct pass *pass);
void stage_punt(struct pass *pass);
// Sends for the sessions of both flows; before the two stages that use them.
void stage_look_up(struct pass *pass);
void stage_client_to_peer(struct pass *pass);
void stage_send_indication(struct pass *pass);
void stage_peer_to_client(struct pass *pass);
void stage_data_indication(struct pass *pass, bool hand_off);
void stage_icmp_error(struct pass *pass, bool hand_off);
void stage_by_handle(struct pass *pass);
void stage_by_address(struct pass *pass);
void stage_control(struct pass *pass);
void stage_trunk_open(struct pass *pass);
void stage_from_relay(struct pass *pass);
// What is for this relay itself goes into the list of by_address once more.
void stage_transit(struct pass *pass);
void stage_from_far(struct pass *pass);
void stage_to_relay(struct pass *pass);
void stage_cell_open(struct pass *pass);
void stage_trunk_seal(struct pass *pass);
void stage_transmit(struct pass *pass);
