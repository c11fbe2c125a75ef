// SPDX-License-Identifier: BSD-3-Clause
// The order of the stages: parse, the flow cache, classify, one of nine ways, transmit.
// Only a hairpinned packet goes through the peer's side in a second, shorter pass, which cannot
// make another. Owner worker; nothing here blocks, allocates or logs.
#include "dataplane/stage/pipeline.h"

#include "dataplane/stage/cell.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/hold.h"
#include "dataplane/stage/originate.h"
#include "dataplane/stage/pass.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/site_forward.h"
#include "dataplane/stage/trunk.h"
#include "dataplane/table/byte_budget.h"
#include "dataplane/table/cached_channels.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/held.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/meters.h"
#include "dataplane/table/native_settings.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "dataplane/table/tsc.h"
#include "lib/wire/headers_plain.h"

#include <errno.h>

void pass_begin(struct pass *pass, struct worker *worker, uint16_t port, uint64_t now)
{
	pass->burst.worker = worker;
	pass->burst.now = now;
	pass->burst.port = port;
	pass->burst.count = 0;
	pass->checksums_whole = port < PORTS_MAX && worker->port_checksums_whole[port];
	pass->tick = ticks_of(now);
	pass->routes_epoch =
		atomic_load_explicit(&worker->next_hops->routes_epoch, memory_order_acquire);
	pass->hops = worker->next_hops->hops;
	pass->flows.search.count = 0;
	pass->flows.sends = pass->flows.left = pass->flows.completed = 0;
	for (unsigned i = 0; i < PASS_FLOWS; i++)
		pass->flow[i].count = 0;
	pass->plain_handles = pass->plain_addresses = 0;
	pass->binding.count = pass->send.count = pass->punt.count = pass->icmp.count = 0;
	for (unsigned i = 0; i < PASS_NATIVES; i++)
		pass->native[i].count = 0;
	pass->later.count = pass->unbound.count = 0;
	pass->trunk.count = pass->transit.count = 0;
	pass->from_relay.count = pass->from_far.count = 0;
	pass->to_relay.count = pass->seal.count = 0;
	pass->cell.count = pass->datagram.count = pass->site.count = 0;
	pass->out_count = pass->hairpin_count = 0;
	pass->handed = pass->from_host = false;
	pass->way = 0;
	pass->meters = meter_limits_on(worker->limits) ? worker->mappings->meters : NULL;
}

static void pass_take(struct pass *pass, struct rte_mbuf **mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		pass->burst.mbufs[i] = mbufs[i];
	pass->burst.count = (uint16_t)count;
}

// Parses a burst, and relays what the flow cache knows.
static inline uint64_t parse_and_relay(struct pass *pass, unsigned counted)
{
	uint64_t start = tsc_now();
	stage_parse(pass, true);
	start = pass_count(pass->burst.worker, STAGE_parse, counted, start);
	return pass->flows.search.count != 0 ? stage_flows(pass, start) : start;
}

static uint64_t look_up(struct pass *pass, uint64_t start)
{
	unsigned count = pass->flow[PASS_CHANNEL_DATA].count + pass->flow[PASS_PEER].count;
	if (count == 0)
		return start;
	stage_look_up(pass);
	return pass_count(pass->burst.worker, STAGE_look_up, count, start);
}

// Offers the sessions that a stage has just served to the channel cache, if there is one.
static void offer(const struct pass *pass, enum pass_flow flow, enum cache_direction direction)
{
	if (pass_offers_channels(pass))
		cached_channels_offer(pass->burst.worker->mappings->cached, direction,
			pass->flow[flow].session, pass->flow[flow].count);
}

static uint64_t peers_and_transmit(struct pass *pass, bool hand_off, uint64_t start)
{
	struct worker *worker = pass->burst.worker;
	const unsigned peers = pass->flow[PASS_PEER].count + pass->unbound.count;
	if (peers) {
		stage_peer_to_client(pass);
		if (pass->unbound.count)
			stage_data_indication(pass, hand_off);
		offer(pass, PASS_PEER, CACHE_TO_CLIENT);
		start = pass_count(worker, STAGE_peer_to_client, peers, start);
	}
	if (pass->icmp.count) {
		stage_icmp_error(pass, hand_off);
		start = pass_count(worker, STAGE_peer_to_client, pass->icmp.count, start);
	}
	if (pass->out_count) {
		stage_transmit(pass);
		// The door out counts what was sent.
		start = pass_count(worker, STAGE_transmit, 0, start);
	}
	return start;
}

static __attribute__((noinline)) void hairpin_run(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	struct pass pass;
	pass_begin(&pass, worker, API_NO_PORT, now);
	uint64_t start = tsc_now();
	worker->stats.event[EVENT_hairpin] += count;
	stage_classify_hairpins(&pass, mbufs, count);
	start = pass_count(worker, STAGE_classify, count, start);
	peers_and_transmit(&pass, true, look_up(&pass, start));
}

// Answers go back the way their request came, and that was no port: the routes say where to.
static void route_answers(struct pass *pass)
{
	unsigned kept = 0;
	for (unsigned i = 0; i < pass->out_count; i++) {
		struct rte_mbuf *mbuf = pass->out[i];
		if (pass->out_port[i] == API_NO_PORT) {
			rte_pktmbuf_adj(mbuf, HEADERS_ETHERNET_LENGTH);
			transmit_unrouted(pass->burst.worker, mbuf, pass->burst.now);
			continue;
		}
		pass->out_port[kept] = pass->out_port[i];
		pass->out[kept++] = mbuf;
	}
	pass->out_count = kept;
}

static __attribute__((noinline)) void flush(struct pass *pass)
{
	route_answers(pass);
	stage_transmit(pass);
	pass->out_count = 0;
}

// Runs a stage that answers requests. Under the node's limit its frames leave apart from data,
// because they have priority.
static inline void run_answering(struct pass *pass, void (*stage)(struct pass *pass))
{
	struct worker *worker = pass->burst.worker;
	const bool is_limited = meter_limits_node(worker->limits);
	if (is_limited) {
		flush(pass);
		worker->sends_control = true;
	}
	stage(pass);
	if (is_limited) {
		flush(pass);
		worker->sends_control = false;
	}
}

static uint64_t native_side(struct pass *pass, uint64_t start);

// What clients behind circuits have sent: through the native stages, in a pass whose answers go
// back to them. It brings no cell, so it makes no other pass.
static __attribute__((noinline)) void from_circuits(const struct pass *before)
{
	struct worker *worker = before->burst.worker;
	const struct native_settings *native = worker->native;
	struct pass pass;
	pass_begin(&pass, worker, CIRCUITS_PORT, before->burst.now);
	for (unsigned i = 0; i < before->datagram.count; i++) {
		struct rte_mbuf *mbuf = before->burst.mbufs[before->datagram.at[i]];
		const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
		struct headers *h = &pass.burst.headers[i];
		pass.burst.mbufs[pass.burst.count++] = mbuf;
		if (!headers_parse_plain(frame, mbuf->data_len, h))
			headers_parse(frame, mbuf->data_len, h);
		const uint8_t *payload = frame + h->payload_offset;
		const unsigned own = own_address_find(worker->addresses, h->family, h->destination);
		pass.own[i] = pass.server[i] = (uint8_t)own;
		if (!native->served || own == OWN_ADDRESS_NONE)
			pass_drop(&pass, i, DROP_native_off);
		else if (h->payload_length < 4)
			pass_drop(&pass, i, DROP_truncated);
		else
			pass_add_native(&pass, i, payload[0] - NATIVE_FIRST_CONTROL, payload);
	}
	native_side(&pass, tsc_now());
	stage_transmit(&pass);
}

// What came from other relays, and what goes to them: after the clients' own stages.
static __attribute__((noinline)) uint64_t relays_side(struct pass *pass, uint64_t start)
{
	struct worker *worker = pass->burst.worker;
	if (pass->trunk.count) {
		stage_trunk_open(pass);
		start = pass_count(worker, STAGE_trunk_open, pass->trunk.count, start);
	}
	if (pass->transit.count) {
		stage_transit(pass);
		start = pass_count(worker, STAGE_transit, pass->transit.count, start);
	}
	if (pass->cell.count) {
		stage_cell_open(pass);
		start = pass_count(worker, STAGE_cell_open, pass->cell.count, start);
	}
	if (pass->from_relay.count) {
		stage_from_relay(pass);
		start = pass_count(worker, STAGE_from_relay, pass->from_relay.count, start);
	}
	if (pass->from_far.count) {
		stage_from_far(pass);
		start = pass_count(worker, STAGE_from_relay, pass->from_far.count, start);
	}
	if (pass->to_relay.count) {
		struct pass_list *own = &pass->native[PASS_BY_ADDRESS];
		own->count = pass->plain_addresses = 0;
		stage_to_relay(pass);
		start = pass_count(worker, STAGE_to_relay, pass->to_relay.count, start);
		if (own->count) {
			stage_by_address(pass);
			start = pass_count(worker, STAGE_by_address, own->count, start);
		}
	}
	if (pass->seal.count) {
		stage_trunk_seal(pass);
		start = pass_count(worker, STAGE_trunk_seal, pass->seal.count, start);
	}
	if (pass->datagram.count) {
		from_circuits(pass);
		start = tsc_now();
	}
	return start;
}

static uint64_t native_side(struct pass *pass, uint64_t start)
{
	struct worker *worker = pass->burst.worker;
	if (pass->native[PASS_BY_HANDLE].count) {
		stage_by_handle(pass);
		start = pass_count(
			worker, STAGE_by_handle, pass->native[PASS_BY_HANDLE].count, start);
	}
	if (pass->native[PASS_BY_ADDRESS].count) {
		stage_by_address(pass);
		start = pass_count(
			worker, STAGE_by_address, pass->native[PASS_BY_ADDRESS].count, start);
	}
	if (pass->native[PASS_CONTROL].count) {
		run_answering(pass, stage_control);
		start = pass_count(worker, STAGE_control, pass->native[PASS_CONTROL].count, start);
	}
	if (__builtin_expect(
		    pass->trunk.count | pass->cell.count | pass->to_relay.count | pass->seal.count,
		    0))
		start = relays_side(pass, start);
	return start;
}

static uint64_t clients_side(struct pass *pass, uint64_t start)
{
	struct worker *worker = pass->burst.worker;
	worker->mappings->held->asked_count = 0;
	// First: what comes behind a request may need what that asks for.
	if (pass->punt.count) {
		stage_punt(pass);
		start = pass_count(worker, STAGE_punt, pass->punt.count, start);
	}
	// A client begins with Send indications, and goes on with its channel.
	if (pass->send.count) {
		stage_send_indication(pass);
		start = pass_count(worker, STAGE_client_to_peer, pass->send.count, start);
	}
	if (pass->flow[PASS_CHANNEL_DATA].count) {
		stage_client_to_peer(pass);
		offer(pass, PASS_CHANNEL_DATA, CACHE_TO_PEER);
		start = pass_count(
			worker, STAGE_client_to_peer, pass->flow[PASS_CHANNEL_DATA].count, start);
	}
	if (pass->binding.count) {
		run_answering(pass, stage_binding_reply);
		start = pass_count(worker, STAGE_binding_reply, pass->binding.count, start);
	}
	return native_side(pass, start);
}

// Runs the packets that other machines of the site have forwarded. They bring no further ones.
static __attribute__((noinline)) void site_run(struct pass *pass)
{
	struct rte_mbuf *frames[BURST_MAX];
	const unsigned count = site_receive(pass, frames);
	pipeline_handed(pass->burst.worker, frames, (uint16_t)count, pass->burst.now);
}

static void burst_run(
	struct worker *worker, uint16_t port, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	struct pass pass;
	pass_begin(&pass, worker, port, now);
	pass_take(&pass, mbufs, count);
	uint64_t start = parse_and_relay(&pass, count);
	stage_classify(&pass);
	start = pass_count(worker, STAGE_classify, pass.burst.count, start);
	start = clients_side(&pass, look_up(&pass, start));
	peers_and_transmit(&pass, true, start);
	if (pass.hairpin_count)
		hairpin_run(worker, pass.hairpin, pass.hairpin_count, now);
	if (pass.site.count)
		site_run(&pass);
}

void pipeline_run(
	struct worker *worker, uint16_t port, struct rte_mbuf **mbufs, uint16_t count, uint64_t now)
{
	for (unsigned done = 0; done < count; done += BURST_MAX) {
		unsigned part = count - done < BURST_MAX ? count - done : BURST_MAX;
		burst_run(worker, port, mbufs + done, part, now);
	}
}

// What came by no port, but by the kernel's door or from a front: as from a port, but for the few
// things that a port knows.
static __attribute__((noinline)) void aside_run(
	struct worker *worker, uint16_t port, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	struct pass pass;
	pass_begin(&pass, worker, port, now);
	pass_take(&pass, mbufs, count);
	pass.from_host = true;
	pass.way = (uint8_t)(port_way(port) << SERVER_WAY_SHIFT);
	uint64_t start = parse_and_relay(&pass, 0);
	stage_classify(&pass);
	start = pass_count(worker, STAGE_classify, pass.burst.count, start);
	start = clients_side(&pass, look_up(&pass, start));
	route_answers(&pass);
	peers_and_transmit(&pass, true, start);
	if (pass.hairpin_count)
		hairpin_run(worker, pass.hairpin, pass.hairpin_count, now);
	if (pass.site.count)
		site_run(&pass);
}

// From workers without a sequence space in the trunk that it is for.
static __attribute__((noinline)) void seal_run(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	struct pass pass;
	pass_begin(&pass, worker, API_NO_PORT, now);
	pass_take(&pass, mbufs, count);
	pass.handed = true;
	const uint64_t start = tsc_now();
	trunk_seal_handed(&pass);
	peers_and_transmit(&pass, false, pass_count(worker, STAGE_trunk_seal, count, start));
}

static bool is_for_mapping(struct rte_mbuf *mbuf)
{
	const struct packet_private *private = rte_mbuf_to_priv(mbuf);
	return private->kind == PACKET_HANDED_TO_OWNER && private->port != PACKET_INTO_TRUNK;
}

static void handed_run(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	struct pass pass;
	struct rte_mbuf *from_host[BURST_MAX], *to_seal[BURST_MAX];
	unsigned from_host_count = 0, to_seal_count = 0;
	pass_begin(&pass, worker, API_NO_PORT, now);
	unsigned usual = 0;
	while (usual < count && is_for_mapping(mbufs[usual]))
		usual++;
	pass_take(&pass, mbufs, usual);
	for (unsigned i = usual; i < count; i++) {
		const struct packet_private *private = rte_mbuf_to_priv(mbufs[i]);
		switch (private->kind) {
		case PACKET_TRANSMIT:
			worker_transmit(worker, &mbufs[i], 1, private->port);
			break;
		case PACKET_ROUTE:
			transmit_unrouted(worker, mbufs[i], now);
			break;
		case PACKET_FROM_HOST:
			if (private->port == PORT_REDIRECTED)
				aside_run(worker, PORT_REDIRECTED, &mbufs[i], 1, now);
			else
				from_host[from_host_count++] = mbufs[i];
			break;
		default:
			if (private->port == PACKET_INTO_TRUNK)
				to_seal[to_seal_count++] = mbufs[i];
			else
				pass.burst.mbufs[pass.burst.count++] = mbufs[i];
		}
	}
	worker->stats.stage[STAGE_handed_in].packets += count;
	if (to_seal_count)
		seal_run(worker, to_seal, to_seal_count, now);
	if (from_host_count)
		aside_run(worker, API_NO_PORT, from_host, from_host_count, now);
	if (pass.burst.count == 0)
		return;
	// A packet is handed over once at most. If this worker does not own it either, it drops it.
	pass.handed = true;
	uint64_t start = parse_and_relay(&pass, 0);
	stage_classify_handed(&pass);
	start = pass_count(worker, STAGE_classify, pass.burst.count, start);
	peers_and_transmit(&pass, false, clients_side(&pass, look_up(&pass, start)));
	if (pass.hairpin_count)
		hairpin_run(worker, pass.hairpin, pass.hairpin_count, now);
}

void pipeline_front(
	struct worker *worker, unsigned way, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	aside_run(worker, (uint16_t)(PORT_FRONT + way), mbufs, count, now);
}

void pipeline_sockets(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint64_t now)
{
	aside_run(worker, API_NO_PORT, mbufs, count, now);
}

void pipeline_handed(struct worker *worker, struct rte_mbuf **mbufs, uint16_t count, uint64_t now)
{
	for (unsigned done = 0; done < count; done += BURST_MAX) {
		unsigned part = count - done < BURST_MAX ? count - done : BURST_MAX;
		handed_run(worker, mbufs + done, part, now);
	}
}

int pipeline_send(struct worker *worker, const struct api_packet_send *send, const uint8_t *payload,
	uint64_t now)
{
	unsigned family = send->source.address.family;
	if ((family != NET_IPV4 && family != NET_IPV6) ||
		family != send->destination.address.family || send->destination.port == 0 ||
		send->source.reserved >= WAYS_MAX ||
		own_address_find(worker->addresses, family, send->source.address.bytes) ==
			OWN_ADDRESS_NONE)
		return -EINVAL;
	unsigned headers = (family == NET_IPV4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH) +
			   HEADERS_UDP_LENGTH;
	if (send->flags & API_SEND_UNAUTHENTICATED &&
		!guard_reply(worker->guard, send->destination.address.bytes, family,
			headers + send->length, ticks_of(now))) {
		worker->stats.drop[DROP_reply_budget]++;
		return -EAGAIN;
	}
	struct datagram out = {
		.source = send->source.address.bytes,
		.destination = send->destination.address.bytes,
		.source_port = send->source.port,
		.destination_port = send->destination.port,
		.family = (uint8_t)family,
		.way = (uint8_t)send->source.reserved,
	};
	held_answered(worker, send, payload);
	return originate(worker, &out, payload, send->length, now);
}

// Charged to the budget of data for the address, once however many devices it goes to, as data is.
static bool deliver_affords(struct worker *worker, const struct api_native_deliver *deliver,
	unsigned family, uint32_t tick)
{
	unsigned headers = (family == NET_IPV4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH) +
			   HEADERS_UDP_LENGTH;
	if (worker->native != NULL &&
		byte_budget_spend(guard_addresses(worker->guard),
			leases_hash(worker->leases, deliver->address), headers + deliver->length,
			worker->native->address_bytes, tick))
		return true;
	worker->stats.drop[DROP_address_budget]++;
	return false;
}

int pipeline_deliver(struct worker *worker, const struct api_native_deliver *deliver,
	const uint8_t *payload, uint64_t now)
{
	const struct node_addresses *addresses = worker->addresses;
	struct lease_view devices[NATIVE_DEVICES_MAX];
	int found = leases_look_up(worker->leases, deliver->address, ticks_of(now), devices);
	int sent = 0, result = found == 0 ? -ENOENT : found;
	if (found > 0 && !deliver_affords(worker, deliver, devices[0].family, ticks_of(now)))
		return -EAGAIN;
	for (int i = 0; i < found; i++) {
		const struct lease_view *device = &devices[i];
		struct api_packet_send send = {
			.source = {.address = addresses->listen[device->server & SERVER_INDEX_MASK],
				.port = own_server_port(addresses, device->server),
				.reserved = server_way(device->server)},
			.destination = {.address.family = device->family,
				.port = device->client_port},
			.worker = worker->id,
			.length = deliver->length,
		};
		memcpy(send.destination.address.bytes, device->client, 16);
		result = pipeline_send(worker, &send, payload, now);
		sent += result == 0;
	}
	return sent > 0 ? sent : result;
}

static void place_free(struct worker *worker, struct held_neighbour *place)
{
	worker->mappings->held->used--;
	explicit_bzero(place, sizeof(*place));
}

// A place whose neighbour may be known now is emptied through transmit_unrouted, which sends, or
// holds again what is still unknown (in the same place: it is freed last).
static void place_retry(
	struct worker *worker, struct held_neighbour *place, bool expired, uint64_t now)
{
	struct rte_mbuf *mbufs[HELD_PER_NEIGHBOUR];
	unsigned count = place->count;
	for (unsigned i = 0; i < count; i++)
		mbufs[i] = place->mbufs[i];
	place->count = 0;
	if (expired)
		place_free(worker, place);
	for (unsigned i = 0; i < count; i++) {
		if (expired)
			worker_drop(worker, mbufs[i], DROP_neighbour_unresolved);
		else
			transmit_unrouted(worker, mbufs[i], now);
	}
	if (place->wanted.ifindex != 0 && place->count == 0)
		place_free(worker, place);
}

// Each goes through the stages once more. If it has no permission or channel yet, it is held again,
// or dropped behind its deadline.
static __attribute__((noinline)) void sends_retry(struct worker *worker, uint64_t now)
{
	struct held_packets *held = worker->mappings->held;
	struct held_send sends[HELD_SENDS];
	const unsigned count = held->sends;
	memcpy(sends, held->send, count * sizeof(*sends));
	held->sends = 0;
	for (unsigned i = 0; i < count; i++)
		aside_run(worker, sends[i].port, &sends[i].mbuf, 1, now);
}

void pipeline_held(struct worker *worker, uint64_t now)
{
	struct held_packets *held = worker->mappings->held;
	if (held->sends > 0 &&
		(held->permitted || ticks_passed(held->send[0].deadline, ticks_of(now))))
		sends_retry(worker, now);
	if (held->used == 0)
		return;
	uint32_t epoch =
		atomic_load_explicit(&worker->next_hops->neighbours_epoch, memory_order_acquire);
	bool changed = epoch != held->tried_epoch;
	held->tried_epoch = epoch;
	for (unsigned i = 0; i < HELD_NEIGHBOURS; i++) {
		struct held_neighbour *place = &held->neighbours[i];
		if (place->wanted.ifindex == 0)
			continue;
		bool expired = ticks_passed(place->deadline, ticks_of(now));
		bool any = place->wanted.ifindex == HELD_ANY_NEIGHBOUR;
		if (expired || changed || any)
			place_retry(worker, place, expired, now);
	}
}
