// SPDX-License-Identifier: BSD-3-Clause
// See flow_learn.h.
#include "dataplane/stage/flow_learn.h"

#include "dataplane/stage/flow_relay.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/table/narrow.h"
#include "dataplane/table/receiver.h"
#include "lib/wire/channel_data.h"

// An allocation may have two entries for each channel and permission, and so many more. A client
// that goes on to name other ports then replaces its own entries, and leaves the others' room.
enum { SPARE_ENTRIES = 32 };

// How a packet leaves the allocation that takes it first.
struct leg {
	struct datagram packet; // its addresses and ports
	struct hop_cache cache;
	enum flow_framing framing;
	uint16_t middle; // as in struct flow_entry
	uint8_t listen;  // the index of its source
	bool to_own;     // the destination is an address of this machine
	uint32_t slot, session, deadline;
};

static void set_source(const struct worker *worker, struct leg *leg, unsigned listen, uint16_t port)
{
	leg->listen = (uint8_t)listen;
	leg->packet.source = worker->addresses->listen[listen].bytes;
	leg->packet.family = worker->addresses->listen[listen].family;
	leg->packet.source_port = port;
}

// Leads a leg to a client. channel: 0 for Data indications from the port `from`.
static void lead_to_client(const struct worker *worker, struct leg *leg, const uint8_t *client,
	uint16_t port, unsigned server, uint16_t channel, uint16_t from)
{
	set_source(worker, leg, server & SERVER_INDEX_MASK,
		own_server_port(worker->addresses, server));
	leg->packet.destination = client;
	leg->packet.destination_port = port;
	leg->packet.way = server_way(server);
	leg->framing = channel != 0 ? FLOW_CHANNEL : FLOW_INDICATION;
	leg->middle = channel != 0 ? datagram_be16(channel) : from;
}

// Leads a leg that ends at a relayed port on to that port's client. Returns false if that is left
// to the general path.
static bool lead_on(const struct pass *pass, const struct headers *received, struct leg *leg,
	struct receiver *to, struct flow_pair *pair)
{
	const struct worker *worker = pass->burst.worker;
	const struct datagram *d = &leg->packet;
	struct peer_key from;
	peer_key_set(&from, d->source, d->family, d->source_port, d->destination_port,
		own_address_find(worker->addresses, d->family, d->destination));
	// Between two clients of IPv4, relayed addresses of IPv6 change DF and the checksum.
	if (!receiver_find(worker->relay_ports, &from, d->family, pass->tick, to) ||
		watch_count_is_on(to->meters, to->slot) ||
		(d->family == NET_IPV6 && received->family == NET_IPV4 &&
			to->client_family == NET_IPV4))
		return false;
	pair->meters = to->meters;
	pair->receiver = to->slot | (uint32_t)leg->listen << FLOW_LISTEN_SHIFT;
	pair->stamp = to->stamp;
	lead_to_client(
		worker, leg, to->client, to->client_port, to->server, to->channel, d->source_port);
	to->hop = narrow_make_placeholder(narrow_learnt(worker->next_hops, to->hop, to->hop_epoch));
	to->hop_epoch = atomic_load_explicit(&worker->next_hops->epoch, memory_order_acquire);
	leg->cache = (struct hop_cache){&to->hop, NULL, &to->hop_epoch};
	leg->session = MAPPINGS_NONE;
	leg->deadline = ticks_earlier(leg->deadline, to->deadline);
	return true;
}

// An indication's length differs from packet to packet, so the entry leaves it out.
static unsigned header_length(enum flow_framing framing)
{
	return framing == FLOW_CHANNEL ? CHANNEL_DATA_HEADER_LENGTH : 0;
}

// Works out the entry of the n-th of pass->flows. Returns false if it can have none now.
static bool make(struct pass *pass, unsigned n, struct leg *leg, struct flow_entry *flow,
	struct flow_pair *pair)
{
	struct worker *worker = pass->burst.worker;
	const struct flow_key *key = &pass->flows.search.packet[n].key;
	const struct headers *h = &pass->burst.headers[pass->flows.search.packet[n].at];
	const struct datagram *d = &leg->packet;
	struct receiver receiver;
	struct next_hop_view view;
	if ((leg->to_own && !lead_on(pass, h, leg, &receiver, pair)) ||
		!transmit_hop(
			worker, &leg->cache, d, relay_packet_flow(worker->mappings, d), &view))
		return false;
	const uint64_t goes = relay_side_sum(h->source, h->destination, h->family,
		(unsigned)h->source_port + h->destination_port,
		header_length(flow_key_framing(key)));
	const uint64_t comes = relay_side_sum(d->source, d->destination, d->family,
		(unsigned)d->source_port + d->destination_port, header_length(leg->framing));
	*flow = (struct flow_entry){
		.source = {key->source[0], key->source[1]},
		.rest = key->rest,
		.deadline = leg->deadline,
		.hop_epoch = *leg->cache.epoch,
		.ports = __builtin_bswap32((uint32_t)d->source_port << 16 | d->destination_port),
		.owner = leg->slot | (uint32_t)leg->listen << FLOW_LISTEN_SHIFT |
			 (d->family == NET_IPV6 ? FLOW_IPV6 : 0u) |
			 (leg->to_own ? 1u << FLOW_PAIR_SHIFT : 0) |
			 (uint32_t)leg->framing << FLOW_FRAMING_SHIFT,
		.hop = *leg->cache.hop,
		.delta = checksum_fold(goes + (uint16_t)~checksum_fold(comes)),
		.middle = leg->middle,
		.generation = worker->mappings->flows.generation,
	};
	if (d->family == NET_IPV4) {
		flow->out.ipv4.addresses = checksum_sum4(d->source) | checksum_sum4(d->destination)
									      << 32;
		flow->out.ipv4.sum = checksum_fold(flow->out.ipv4.addresses);
	} else {
		memcpy(flow->out.ipv6, d->destination, sizeof(flow->out.ipv6));
	}
	if (flow_key_framing(key) == FLOW_INDICATION)
		memcpy(pair->named, pass->flows.peer[n], sizeof(pair->named));
	return true;
}

// Finds the entry of the n-th of pass->flows, or returns NULL. An earlier packet of the burst may
// have made it, or another flow may share its signature.
static const struct flow_entry *find(const struct pass *pass, unsigned n)
{
	const struct flow_cache *cache = &pass->burst.worker->mappings->flows;
	const struct flow_key *key = &pass->flows.search.packet[n].key;
	uint32_t candidates[2 * FLOW_TABLE_SLOTS];
	for (unsigned i = flow_table_candidates(
		     &cache->table, pass->flows.search.hash[n], candidates);
		i-- > 0;) {
		const struct flow_entry *flow = &cache->flows[candidates[i] & FLOW_INDEX_MASK];
		if (flow_has_key(flow, key) &&
			(flow_key_framing(key) != FLOW_INDICATION ||
				flow_names_peer(cache, flow, pass->flows.peer[n])))
			return flow;
	}
	return NULL;
}

static bool learn(struct pass *pass, unsigned at, struct leg *leg)
{
	// A hairpinned packet leaves after all others of its burst, so those behind it follow it.
	if (!(pass->flows.left >> at & 1) || (leg->to_own && pass->hairpin_count > 0))
		return false;
	struct mappings *m = pass->burst.worker->mappings;
	if (pass->burst.worker->watched != nullptr && watch_count_is_on(m->meters, leg->slot))
		return false;
	const unsigned n = pass->flows.place[at];
	const struct flow_entry *known = find(pass, n);
	if (known != NULL) {
		const struct flow_pair *its =
			flow_is_pair(known) ? flow_pair_of(&m->flows, known) : NULL;
		if (flow_is_usable(pass, known, its))
			return flow_relay_one(pass, n, known, its);
		flow_cache_remove(&m->flows, &m->allocations[flow_slot(known)].flows,
			(uint32_t)(known - m->flows.flows));
	}
	struct flow_entry flow;
	struct flow_pair second = {0};
	const struct flow_pair *pair = leg->to_own ? &second : NULL;
	if (!make(pass, n, leg, &flow, &second) || !flow_is_usable(pass, &flow, pair))
		return false;
	struct allocation *a = &m->allocations[leg->slot];
	if (a->flows.count >= 2u * (a->channels + a->permissions) + SPARE_ENTRIES)
		flow_cache_forget(&m->flows, &a->flows);
	// In a full cache, the entry serves only this packet.
	flow_cache_add(&m->flows, &a->flows, &flow, pair,
		&(struct flow_link){.hash = pass->flows.search.hash[n], .session = leg->session});
	return flow_relay_one(pass, n, &flow, pair);
}

bool flow_learn_channel(struct pass *pass, unsigned at, struct session *s)
{
	const struct worker *worker = pass->burst.worker;
	struct leg leg = {
		.to_own = s->relay & (SESSION_PEER_OURS | SESSION_PEER_HOST),
		.slot = mappings_slot(s->handle),
		.session = (uint32_t)(s - worker->mappings->sessions),
		.deadline = s->deadline,
	};
	if (!(pass->flows.left >> at & 1))
		return false;
	if (pass->flows.search.packet[pass->flows.place[at]].direction == API_TO_PEER) {
		set_source(worker, &leg, s->relay & SESSION_RELAY_MASK, s->relayed_port);
		leg.packet.destination = s->peer;
		leg.packet.destination_port = s->peer_port;
		leg.cache = (struct hop_cache){&s->to_peer, s, &s->hop_epoch};
		return learn(pass, at, &leg);
	}
	lead_to_client(worker, &leg, s->client, s->client_port, s->server, s->channel, 0);
	leg.cache = (struct hop_cache){&s->to_client, s, &s->hop_epoch};
	leg.deadline = ticks_earlier(s->deadline, s->permission_deadline);
	return !leg.to_own && learn(pass, at, &leg);
}

// Begins a leg under a permission.
static struct leg permitted_leg(const struct mappings *m, uint32_t permission)
{
	const uint32_t slot = mappings_slot(m->permissions[permission].handle);
	return (struct leg){
		.to_own = m->permissions[permission].peer_ours != 0,
		.slot = slot,
		.session = MAPPINGS_NONE,
		.deadline = ticks_earlier(
			m->allocations[slot].deadline, m->permission_pool.due[permission]),
	};
}

bool flow_learn_send(struct pass *pass, unsigned at, uint32_t permission, uint16_t peer_port)
{
	const struct worker *worker = pass->burst.worker;
	struct permission *p = &worker->mappings->permissions[permission];
	struct leg leg = permitted_leg(worker->mappings, permission);
	const struct allocation *a = &worker->mappings->allocations[leg.slot];
	const unsigned side = p->peer_family == NET_IPV6;
	set_source(worker, &leg, a->relayed_index[side], a->relayed_port[side]);
	leg.packet.destination = p->peer;
	leg.packet.destination_port = peer_port;
	leg.cache = (struct hop_cache){&p->to_peer, NULL, &p->hop_epoch};
	return learn(pass, at, &leg);
}

bool flow_learn_unbound(struct pass *pass, unsigned at, uint32_t permission)
{
	const struct worker *worker = pass->burst.worker;
	struct leg leg = permitted_leg(worker->mappings, permission);
	struct allocation *a = &worker->mappings->allocations[leg.slot];
	lead_to_client(worker, &leg, a->client, a->client_port, a->server, 0,
		pass->burst.headers[at].source_port);
	leg.cache = (struct hop_cache){&a->to_client, NULL, &a->hop_epoch};
	return !leg.to_own && learn(pass, at, &leg);
}
