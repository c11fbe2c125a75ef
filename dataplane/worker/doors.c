// SPDX-License-Identifier: BSD-3-Clause
// The doors out of the packet stages (stage/worker.h): each takes an mbuf and either passes it on
// or counts and frees it. None ever waits: a full ring is a drop. Worker's lcore.

#include "dataplane/port/nic_stall.h"
#include "dataplane/port/scrub.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/stage/worker.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/spread_ports.h"
#include "dataplane/worker/front.h"
#include "dataplane/worker/handoff.h"
#include "dataplane/worker/punted.h"
#include "dataplane/worker/sockets.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_ethdev.h>
#include <rte_mbuf.h>
#include <rte_ring.h>

#include <netinet/in.h>
#include <string.h>

enum {
	TRANSMIT_TRIES = 3,
	// In the place of a port, with that port added: its exception TAP.
	PORT_TAPS = 2 * PORT_FRONT,
};

void worker_drop(struct worker *worker, struct rte_mbuf *mbuf, enum stats_drop reason)
{
	worker->stats.drop[reason]++;
	watch_count_dropped(worker, &mbuf, 1, reason);
	rte_pktmbuf_free(mbuf);
}

static void drop_all(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, enum stats_drop reason)
{
	if (count == 0)
		return;
	worker->stats.drop[reason] += count;
	watch_count_dropped(worker, mbufs, count, reason);
	rte_pktmbuf_free_bulk(mbufs, count);
}

// One enqueue for all that was gathered for that worker.
static void flush_handed(struct worker *worker, unsigned to)
{
	struct worker_machine *machine = worker->machine;
	struct handoff *handoff = machine->handed_out[to];
	struct handoff_result result;
	if (handoff == NULL || handoff->count == 0)
		return;
	handoff_flush(handoff, &result);
	machine->handed_out_count += result.sent;
	drop_all(worker, handoff->waiting + result.sent, result.full, DROP_handoff_ring_full);
	drop_all(worker, handoff->waiting + result.sent + result.full, result.unfair,
		DROP_handoff_share);
	doorbell_ring(handoff->bell);
}

static void hand(struct worker *worker, uint16_t to, struct rte_mbuf *mbuf, uint32_t flow)
{
	if (handoff_add(worker->machine->handed_out[to], mbuf, flow))
		flush_handed(worker, to);
}

// Where a finished frame goes: addresses and ports, as far as they stand where we put them.
static uint32_t frame_flow(const struct rte_mbuf *mbuf)
{
	const uint8_t *p = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	unsigned length = rte_pktmbuf_data_len(mbuf), at = 12;
	if (length < at + 2)
		return 0;
	if (p[at] == 0x81 && p[at + 1] == 0x00)
		at += 4;
	// Destination address (its last word, of IPv6) and ports.
	bool v6 = length > at + 1 && p[at] == 0x86;
	unsigned address = at + 2 + (v6 ? 36 : 16);
	if (length < address + 8)
		return 0;
	uint32_t words[2];
	memcpy(words, p + address, sizeof(words));
	return words[0] ^ words[1] * 0x9E3779B1u;
}

// A driver may take fewer than it has room for, while it frees what it has sent.
static __rte_always_inline uint16_t send_burst(struct machine_transmit *transmit, uint16_t count)
{
	uint16_t sent = 0;
	for (unsigned i = 0; i < TRANSMIT_TRIES && sent < count; i++)
		sent = (uint16_t)(sent + rte_eth_tx_burst(transmit->device, transmit->queue,
						 transmit->mbufs + sent, (uint16_t)(count - sent)));
	return sent;
}

void machine_flush_port(struct worker *worker, uint16_t port)
{
	struct worker_machine *machine = worker->machine;
	struct machine_transmit *transmit = &machine->transmit[port];
	uint16_t count = transmit->count, sent = 0;
	if (count == 0)
		return;
	transmit->count = 0;
	if (transmit->own) {
		if (transmit->keeps) {
			scrub_note_sent(transmit->mbufs, count, worker->id, port);
			sent = send_burst(transmit, count);
			nic_stall_note(transmit->device, transmit->queue, sent);
			transmit->lately += sent;
		} else if (transmit->xdp) {
			scrub_lend_begin(port, transmit->mbufs, count);
			sent = send_burst(transmit, count);
			scrub_lend_end();
		} else {
			sent = send_burst(transmit, count);
		}
		worker->stats.stage[STAGE_transmit].packets += sent;
		machine->transmitted += sent;
	} else if (transmit->away) {
		drop_all(worker, transmit->mbufs, count, DROP_link_down);
		return;
	} else {
		for (uint16_t i = 0; i < count; i++) {
			struct packet_private *private = rte_mbuf_to_priv(transmit->mbufs[i]);
			private->kind = PACKET_TRANSMIT;
			private->worker = (uint8_t)worker->id;
			private->port = port;
			hand(worker, transmit->owner, transmit->mbufs[i],
				frame_flow(transmit->mbufs[i]));
		}
		return;
	}
	drop_all(worker, transmit->mbufs + sent, (unsigned)(count - sent), DROP_transmit_full);
}

void machine_flush(struct worker *worker)
{
	for (uint16_t port = 0; port < worker->machine->port_count; port++)
		machine_flush_port(worker, port);
	for (unsigned to = 0; to < worker->machine->worker_count; to++)
		flush_handed(worker, to);
}

static void transmit_redirected(struct worker *worker, struct rte_mbuf **mbufs, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		rte_pktmbuf_adj(mbufs[i], HEADERS_ETHERNET_LENGTH);
		worker_to_kernel(worker, mbufs[i], API_NO_PORT);
	}
}

static void transmit_to_tap(
	struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port)
{
	for (unsigned i = 0; i < count; i++) {
		((struct packet_private *)rte_mbuf_to_priv(mbufs[i]))->port = port;
		if (rte_ring_sp_enqueue(worker->machine->kernel, mbufs[i]) != 0)
			worker_drop(worker, mbufs[i], DROP_kernel_ring_full);
	}
}

void worker_transmit(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port)
{
	struct worker_machine *machine = worker->machine;
	if (port >= machine->port_count) {
		if (port == PORT_REDIRECTED)
			transmit_redirected(worker, mbufs, count);
		else if (way_is_front(port_way(port)))
			front_transmit(worker, machine->fronts[way_front(port_way(port))], mbufs,
				count, port);
		else if (port >= PORT_TAPS && port < PORT_TAPS + PORTS_MAX)
			transmit_to_tap(worker, mbufs, count, (uint16_t)(port - PORT_TAPS));
		else
			drop_all(worker, mbufs, count, DROP_link_down);
		return;
	}
	struct machine_transmit *transmit = &machine->transmit[port];
	machine->sent_to = port;
	while (count > 0) {
		unsigned room = BURST_MAX - transmit->count;
		unsigned part = count < room ? count : room;
		memcpy(transmit->mbufs + transmit->count, mbufs, part * sizeof(void *));
		transmit->count = (uint16_t)(transmit->count + part);
		mbufs += part;
		count -= part;
		if (transmit->count == BURST_MAX)
			machine_flush_port(worker, port);
	}
}

static struct net_endpoint endpoint(uint8_t family, const uint8_t *bytes, uint16_t port)
{
	struct net_endpoint out = {.port = port};
	out.address = family == NET_IPV4 ? net_address_v4(bytes) : net_address_v6(bytes);
	return out;
}

void worker_punt(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_allocation_context *context)
{
	struct api_punt punt = {
		.source = endpoint(headers->family, headers->source, headers->source_port),
		.destination =
			endpoint(headers->family, headers->destination, headers->destination_port),
		.allocation = *context,
		.worker = worker->id,
		.port = port,
		.length = headers->payload_length,
	};
	punt.destination.reserved = port_way(port);
	punt.is_plain_tcp = way_is_front(port_way(port)) && mbuf->hash.usr != 0;
	static_assert(sizeof(punt) >= PUNTED_HEADERS,
		"written over all headers: whoever wipes what the mbuf holds wipes them too");
	punted_send(worker, mbuf, headers, PACKET_PUNT, port, &punt, sizeof(punt));
}

void worker_punt_native(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_native_punt *from)
{
	struct api_native_punt punt = *from;
	punt.source = endpoint(headers->family, headers->source, headers->source_port);
	punt.destination =
		endpoint(headers->family, headers->destination, headers->destination_port);
	punt.destination.reserved = port_way(port);
	punt.worker = worker->id;
	punt.port = port;
	punt.length = headers->payload_length;
	static_assert(sizeof(punt) >= PUNTED_HEADERS, "as above");
	punted_send(worker, mbuf, headers, PACKET_PUNT_NATIVE, port, &punt, sizeof(punt));
}

// Tells if the frame is TCP that the port's NIC does not spread over the workers.
static bool is_unspread_tcp(const struct spread_ports *spread, const struct rte_mbuf *mbuf)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *), *type = frame + 12;
	if (mbuf->data_len < HEADERS_ETHERNET_LENGTH + HEADERS_IPV4_LENGTH)
		return false;
	if (type[0] == 0x81 && type[1] == 0x00)
		type += 4;
	const bool v4 = type[0] == 0x08 && type[1] == 0x00, v6 = type[0] == 0x86 && type[1] == 0xDD;
	const uint8_t *ip = type + 2, *tcp = ip + (v4 ? (ip[0] & 0xF) * 4 : HEADERS_IPV6_LENGTH);
	if (!(v4 || v6) || ip[v4 ? 9 : 6] != IPPROTO_TCP || tcp + 4 > frame + mbuf->data_len)
		return false;
	return !spread || !spread_ports_has(spread, v6, (uint16_t)(tcp[2] << 8 | tcp[3]));
}

void worker_to_kernel(struct worker *worker, struct rte_mbuf *mbuf, uint16_t port)
{
	struct worker_machine *machine = worker->machine;
	if (port == API_NO_PORT) {
		sockets_send(worker, mbuf);
		return;
	}
	if (port >= machine->port_count || worker->port_has_kernel[port]) {
		worker_drop(worker, mbuf, DROP_no_kernel_path);
		return;
	}
	const uint32_t flow = frame_flow(mbuf);
	// The kernel answers a connection on the queue of the TAP on which it has got it.
	const uint16_t to = is_unspread_tcp(machine->spread_tcp[port], mbuf)
				    ? (uint16_t)((uint64_t)flow * machine->worker_count >> 32)
				    : worker->id;
	if (to == worker->id) {
		transmit_to_tap(worker, &mbuf, 1, port);
		return;
	}
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	private->kind = PACKET_TRANSMIT;
	private->worker = (uint8_t)worker->id;
	private->port = (uint16_t)(PORT_TAPS + port);
	hand(worker, to, mbuf, flow);
}

void worker_hand_off(struct worker *worker, uint16_t owner, struct rte_mbuf *mbuf, uint16_t port)
{
	struct worker_machine *machine = worker->machine;
	if (owner >= WORKERS_MAX || !machine->handed_out[owner]) {
		worker_drop(worker, mbuf, DROP_not_owner);
		return;
	}
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	private->kind = PACKET_HANDED_TO_OWNER;
	private->worker = (uint8_t)worker->id;
	private->port = port;
	worker->stats.event[EVENT_handoff_out]++;
	hand(worker, owner, mbuf, private->flow);
}

void worker_want_neighbour(struct worker *worker, const struct api_neighbour_wanted *wanted)
{
	struct event event = {.type = API_NEIGHBOUR_WANTED, .neighbour = *wanted};
	event_ring_put(&worker->machine->events, &event);
	worker->machine->ring_doorbell = true;
}

void worker_expired(struct worker *worker, uint64_t allocation_id)
{
	struct event event = {
		.type = API_EXPIRED,
		.expired = {.allocation_id = allocation_id, .worker = worker->id},
	};
	event_ring_put(&worker->machine->events, &event);
	worker->machine->ring_doorbell = true;
}
