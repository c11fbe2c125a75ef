// SPDX-License-Identifier: BSD-3-Clause
// Next hops, MTU and Ethernet headers, see transmit.h. Owner worker; reads next_hops without
// waiting.
#include "dataplane/stage/transmit.h"

#include "dataplane/api/guard_table.h"
#include "dataplane/stage/cell.h"
#include "dataplane/stage/fragment.h"
#include "dataplane/stage/hold.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay.h"
#include "dataplane/table/held.h"
#include "dataplane/table/narrow.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/headers.h"

#include <netinet/in.h>

static __attribute__((noinline)) void leave_limited(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port, uint64_t now)
{
	count = meter_judge_exit(worker, mbufs, count, port, now);
	if (count > 0)
		worker_transmit(worker, mbufs, count, port);
}

// Out by a port, or to clients behind circuits.
static inline void leave(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port, uint64_t now)
{
	if (__builtin_expect(port == CIRCUITS_PORT, 0))
		cell_seal_frames(worker, mbufs, count, now);
	else if (__builtin_expect(meter_limits_node(worker->limits), 0))
		leave_limited(worker, mbufs, count, port, now);
	else
		worker_transmit(worker, mbufs, count, port);
}

static struct net_address address_of(const uint8_t *bytes, unsigned family)
{
	return family == NET_IPV4 ? net_address_v4(bytes) : net_address_v6(bytes);
}

// Prepares a session's other direction for a newer epoch, which the caller has read before. An
// outdated next hop would then seem valid, so only its path's MTU is kept.
static void review_other(const struct next_hops *n, struct session *s, bool to_peer)
{
	uint16_t *hop = to_peer ? &s->to_peer : &s->to_client;
	const bool ipv6 = s->relay & (to_peer ? SESSION_PEER_IPV6 : SESSION_CLIENT_IPV6);
	struct next_hop_view view;
	if (!next_hops_fresh(
		    n, ipv6 ? NET_IPV6 : NET_IPV4, to_peer ? s->peer : s->client, s->hop_epoch) ||
		!next_hop_read(n, *hop, s->hop_epoch, &view))
		*hop = narrow_make_placeholder(narrow_learnt(n, *hop, s->hop_epoch));
}

static void hop_keep(
	const struct next_hops *n, const struct hop_cache *cache, uint16_t hop, uint32_t epoch)
{
	if (*cache->epoch != epoch && cache->session != NULL)
		review_other(n, cache->session, cache->hop == &cache->session->to_client);
	*cache->hop = hop;
	*cache->epoch = epoch;
}

// Looks the next hop up and remembers it. A blocked address has none, so the fast path needs no
// check of the destination. If the route leads to no port, the next hop is the kernel.
static enum next_hop_verdict hop_refresh(struct worker *worker, const struct hop_cache *cache,
	const struct datagram *packet, uint32_t flow, struct api_neighbour_wanted *wanted)
{
	struct next_hops *n = worker->next_hops;
	uint16_t hop;
	uint32_t epoch;
	wanted->ifindex = 0;
	if (own_address_find(worker->addresses, packet->family, packet->destination) !=
		OWN_ADDRESS_NONE)
		return NEXT_HOP_LOCAL;
	if (__builtin_expect(circuit_is_placeholder(packet->family, packet->destination), 0) &&
		circuits_of(worker) != NULL) {
		hop_keep(n, cache, NEXT_HOP_CIRCUITS,
			atomic_load_explicit(&n->epoch, memory_order_acquire));
		return NEXT_HOP_FOUND;
	}
	if (worker->blocked != NULL &&
		guard_table_blocks(worker->blocked, packet->destination, packet->family)) {
		*cache->hop = NEXT_HOP_NONE;
		return NEXT_HOP_BLOCKED;
	}
	if (n->by_sockets)
		return NEXT_HOP_LOCAL;
	const struct net_address to = address_of(packet->destination, packet->family);
	const unsigned from = own_address_find(worker->addresses, packet->family, packet->source);
	unsigned learnt = narrow_learnt(n, *cache->hop, *cache->epoch);
	enum next_hop_verdict verdict =
		next_hops_resolve_path(n, from, &to, flow, learnt, &hop, &epoch, wanted);
	if (verdict == NEXT_HOP_LOCAL) {
		hop = NEXT_HOP_WAYS + WAY_KERNEL;
		verdict = NEXT_HOP_FOUND;
	}
	if (verdict == NEXT_HOP_FOUND)
		hop_keep(n, cache, hop, epoch);
	else if (verdict != NEXT_HOP_BUSY)
		*cache->hop = narrow_make_placeholder(learnt);
	return verdict;
}

void transmit_learn(
	struct worker *worker, const struct hop_cache *cache, unsigned family, unsigned mtu)
{
	const struct next_hops *n = worker->next_hops;
	unsigned before = narrow_learnt(n, *cache->hop, *cache->epoch);
	unsigned learnt = narrow_learn(n, family, mtu, before);
	if (learnt != before)
		hop_keep(n, cache, narrow_make_placeholder(learnt),
			atomic_load_explicit(&n->epoch, memory_order_acquire));
}

bool transmit_refreshed(const struct worker *worker, const struct hop_cache *cache)
{
	uint32_t epoch = atomic_load_explicit(&worker->next_hops->epoch, memory_order_acquire);
	if (epoch - *cache->epoch <= NEXT_HOPS_EPOCHS_OLD)
		return false;
	*cache->hop = NEXT_HOP_NONE;
	if (cache->session != NULL)
		cache->session->to_peer = cache->session->to_client = NEXT_HOP_NONE;
	*cache->epoch = epoch;
	return true;
}

bool transmit_hop(struct worker *worker, const struct hop_cache *cache,
	const struct datagram *packet, uint32_t flow, struct next_hop_view *view)
{
	const struct next_hops *n = worker->next_hops;
	if (*cache->hop != NEXT_HOP_NONE &&
		next_hops_fresh(n, packet->family, packet->destination, *cache->epoch) &&
		next_hop_read(n, *cache->hop, *cache->epoch, view))
		return true;
	if (packet->way != 0) {
		hop_keep(n, cache, NEXT_HOP_WAYS + packet->way,
			atomic_load_explicit(&n->epoch, memory_order_acquire));
		return next_hop_read(n, *cache->hop, *cache->epoch, view);
	}
	struct api_neighbour_wanted wanted;
	enum next_hop_verdict verdict = hop_refresh(worker, cache, packet, flow, &wanted);
	// Busy: main is writing; the old next hop is better than none.
	if (verdict != NEXT_HOP_FOUND && verdict != NEXT_HOP_BUSY)
		return false;
	return *cache->hop != NEXT_HOP_NONE && next_hop_read(n, *cache->hop, *cache->epoch, view);
}

void transmit_prepare(struct worker *worker, const struct hop_cache *cache,
	const struct datagram *packet, uint64_t now)
{
	struct api_neighbour_wanted wanted;
	hop_refresh(worker, cache, packet, relay_packet_flow(worker->mappings, packet), &wanted);
	if (wanted.ifindex != 0)
		held_add(worker, &wanted, NULL, now);
}

// Reads the addresses and ports of an IP packet that the relay has written, so without options.
static struct datagram datagram_of(const struct rte_mbuf *mbuf)
{
	const uint8_t *ip = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const bool v4 = ip[0] >> 4 == 4;
	struct datagram packet = {
		.source = ip + (v4 ? 12 : 8),
		.destination = ip + (v4 ? 16 : 24),
		.family = v4 ? NET_IPV4 : NET_IPV6,
	};
	if (ip[v4 ? 9 : 6] == IPPROTO_UDP) {
		const uint8_t *udp = ip + (v4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
		packet.source_port = (uint16_t)(udp[0] << 8 | udp[1]);
		packet.destination_port = (uint16_t)(udp[2] << 8 | udp[3]);
	}
	return packet;
}

void transmit_unrouted(struct worker *worker, struct rte_mbuf *mbuf, uint64_t now)
{
	const struct datagram packet = datagram_of(mbuf);
	const uint32_t flow = relay_packet_flow(worker->mappings, &packet);
	uint16_t hop = NEXT_HOP_NONE;
	uint32_t epoch = 0;
	struct hop_cache cache = {&hop, NULL, &epoch};
	struct api_neighbour_wanted wanted = {.ifindex = 0};
	struct next_hop_view view;
	switch (hop_refresh(worker, &cache, &packet, flow, &wanted)) {
	case NEXT_HOP_FOUND:
		if (next_hop_read(worker->next_hops, hop, epoch, &view)) {
			transmit_routed(worker, mbuf, &view, now);
			return;
		}
		// The neighbour changed this instant: as busy.
		// fallthrough
	case NEXT_HOP_BUSY:
		wanted = (struct api_neighbour_wanted){.ifindex = HELD_ANY_NEIGHBOUR};
		held_add(worker, &wanted, mbuf, now);
		return;
	case NEXT_HOP_UNRESOLVED:
		held_add(worker, &wanted, mbuf, now);
		return;
	case NEXT_HOP_NO_ROUTE:
		worker_drop(worker, mbuf, DROP_no_route);
		return;
	case NEXT_HOP_BLACKHOLE:
		worker_drop(worker, mbuf, DROP_blackhole);
		return;
	case NEXT_HOP_BLOCKED:
		worker_drop(worker, mbuf, DROP_to_blocked);
		return;
	case NEXT_HOP_LINK_DOWN:
		worker_drop(worker, mbuf, DROP_link_down);
		return;
	case NEXT_HOP_LOCAL:
		// The kernel may send it on by another interface. The relay's probe stays here.
		if (own_address_find(worker->addresses, packet.family, packet.destination) !=
				OWN_ADDRESS_NONE ||
			!meter_limits_node(worker->limits) ||
			meter_judge_exit(worker, &mbuf, 1, API_NO_PORT, now) > 0)
			worker_to_kernel(worker, mbuf, API_NO_PORT);
		return;
	}
}

static void transmit_framed(
	struct worker *worker, struct rte_mbuf *mbuf, const struct next_hop_view *hop, uint64_t now)
{
	bool ipv4 = rte_pktmbuf_mtod(mbuf, const uint8_t *)[0] >> 4 == 4;
	uint8_t *p = (uint8_t *)rte_pktmbuf_prepend(mbuf, (uint16_t)(hop->header_length + 2u));
	if (p == NULL) {
		worker_drop(worker, mbuf, DROP_no_mbuf);
		return;
	}
	transmit_write_ethernet(p, hop, ipv4);
	leave(worker, &mbuf, 1, hop->port, now);
}

void transmit_by_way(struct worker *worker, struct rte_mbuf *mbuf, unsigned way, uint64_t now)
{
	const struct next_hop_view view = {
		.port = (uint16_t)(PORT_FRONT + way), .header_length = 12};
	transmit_framed(worker, mbuf, &view, now);
}

void transmit_fragments(
	struct worker *worker, struct rte_mbuf *mbuf, const struct next_hop_view *hop, uint64_t now)
{
	struct rte_mbuf *fragments[FRAGMENTS_MAX];
	bool ipv4 = rte_pktmbuf_mtod(mbuf, const uint8_t *)[0] >> 4 == 4;
	int count = ipv4 ? fragment_ipv4(mbuf, hop->mtu, worker->pool, fragments)
			 : fragment_ipv6(mbuf, hop->mtu, relay_random(worker->mappings),
				   worker->pool, fragments);
	if (count < 0) {
		worker_drop(worker, mbuf, count == -ENOMEM ? DROP_no_mbuf : DROP_too_big);
		return;
	}
	for (int i = 0; i < count; i++)
		transmit_framed(worker, fragments[i], hop, now);
}

void transmit_routed(
	struct worker *worker, struct rte_mbuf *mbuf, const struct next_hop_view *hop, uint64_t now)
{
	if (__builtin_expect(!hop->up, 0)) {
		worker_drop(worker, mbuf, DROP_link_down);
		return;
	}
	if (__builtin_expect(mbuf->pkt_len > hop->mtu, 0)) {
		const uint8_t *ip = rte_pktmbuf_mtod(mbuf, const uint8_t *);
		// RFC 791, RFC 8200: only IPv4 without DF may be cut on the way. RFC 8656 13.2:
		// what was put together for us may be cut again.
		if (ip[0] >> 4 == 4 ? !(ip[6] & 0x40) : fragment_came_cut(worker, mbuf))
			transmit_fragments(worker, mbuf, hop, now);
		else
			worker_drop(worker, mbuf, DROP_too_big);
		return;
	}
	transmit_framed(worker, mbuf, hop, now);
}

void transmit_queued(struct pass *pass, uint16_t port)
{
	unsigned kept = 0;
	if (port == CIRCUITS_PORT)
		return;
	for (unsigned i = 0; i < pass->out_count; i++) {
		if (pass->out_port[i] == port) {
			leave(pass->burst.worker, &pass->out[i], 1, port, pass->burst.now);
		} else {
			pass->out_port[kept] = pass->out_port[i];
			pass->out[kept++] = pass->out[i];
		}
	}
	pass->out_count = kept;
}

// Sends the frames for the first frame's port, and moves the others to the front. Returns their
// number. Equal uplinks alternate at random, so no branch asks for a frame's port.
static __attribute__((noinline)) size_t leave_first_port(struct pass *pass, size_t count)
{
	struct rte_mbuf *mbufs[BURST_MAX];
	const uint16_t first = pass->out_port[0];
	size_t kept = 0;
#pragma GCC unroll 4
	for (size_t i = 0; i < count; i++) {
		const uint16_t port = pass->out_port[i];
		mbufs[i - kept] = pass->out[kept] = pass->out[i];
		pass->out_port[kept] = port;
		kept += port != first;
	}
	leave(pass->burst.worker, mbufs, (unsigned)(count - kept), first, pass->burst.now);
	return kept;
}

static bool has_one_port(const struct pass *pass, size_t count)
{
	uint16_t different = 0;
	for (size_t i = 0; i < count; i++)
		different |= pass->out_port[i] ^ pass->out_port[0];
	return different == 0;
}

// Gives each port its frames in one call, in their order.
void stage_transmit(struct pass *pass)
{
	size_t count = pass->out_count;
	while (count > 1 && !has_one_port(pass, count))
		count = leave_first_port(pass, count);
	if (count > 0)
		leave(pass->burst.worker, pass->out, (unsigned)count, pass->out_port[0],
			pass->burst.now);
}
