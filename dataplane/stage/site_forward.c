// SPDX-License-Identifier: BSD-3-Clause
// See site_forward.h. An unwrapped packet counts as handed over, so it is never forwarded again.
#include "dataplane/stage/site_forward.h"

#include "dataplane/stage/fragment.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/source.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_budgets.h"
#include "lib/wire/channel_data.h"
#include "lib/wire/site_datagram.h"
#include "lib/wire/stun.h"

// A search counts as one request of a stranger, and as one more for each of these bytes that it
// sends. So forged sources cannot flood the site's network.
constexpr unsigned BYTES_OF_REQUEST = 2048;

static bool is_shared(const struct node_addresses *addresses, unsigned server)
{
	return (server & SERVER_INDEX_MASK) >= addresses->listen_count - addresses->shared_count;
}

static bool is_allocate(const uint8_t *payload)
{
	return headers_number(payload) == STUN_ALLOCATE;
}

static uint8_t first_of(uint32_t machines)
{
	return (uint8_t)__builtin_ctz(machines);
}

// ---- sending ----

// Sends the mbuf's bytes behind a header. Takes the mbuf.
static void send_to(const struct pass *pass, struct rte_mbuf *mbuf, unsigned machine,
	struct site_datagram header)
{
	struct worker *worker = pass->burst.worker;
	const struct node_addresses *addresses = worker->addresses;
	const struct net_address *to = &addresses->site.list[machine];
	const struct datagram out = {
		.source = addresses->listen[addresses->site.source[to->family == NET_IPV6]].bytes,
		.destination = to->bytes,
		// Several ports spread the clients over the other machine's workers.
		.source_port = addresses->stun_ports == 0
				       ? addresses->port
				       : (uint16_t)(stun_ports_first(addresses->port) +
						    header.tag % addresses->stun_ports),
		.destination_port = addresses->port,
		.family = to->family,
		.ttl = DATAGRAM_TTL,
		.identification = relay_identification(worker->mappings),
	};
	uint8_t *front = (uint8_t *)rte_pktmbuf_prepend(mbuf, SITE_DATAGRAM_HEADER);
	if (front != nullptr)
		site_datagram_write(front, header);
	if (front == nullptr || !datagram_wrap(mbuf, &out, DATAGRAM_COMPUTE)) {
		worker_drop(worker, mbuf, DROP_no_mbuf);
		return;
	}
	mbuf->port = FRAGMENT_FROM_SOCKET; // it begins here, so IPv6 may fragment it, too
	transmit_unrouted(worker, mbuf, pass->burst.now);
}

// Sends a copy of the bytes behind a header.
static void send_copy(const struct pass *pass, const uint8_t *bytes, uint16_t length,
	unsigned machine, struct site_datagram header)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(worker->pool);
	char *copy = mbuf != nullptr ? rte_pktmbuf_append(mbuf, length) : nullptr;
	if (copy == nullptr) {
		worker->stats.drop[mbuf != nullptr ? DROP_too_big : DROP_no_mbuf]++;
		rte_pktmbuf_free(mbuf);
		return;
	}
	memcpy(copy, bytes, length);
	send_to(pass, mbuf, machine, header);
}

// Sends the packet to each of the machines, which are at least one.
static void send_packet(
	const struct pass *pass, unsigned at, uint32_t machines, struct site_datagram header)
{
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	const unsigned offset = pass->burst.headers[at].l3_offset;
	datagram_cut(mbuf, offset, mbuf->data_len - offset);
	pass->burst.worker->stats.event[EVENT_site_forwarded]++;
	for (uint32_t rest = machines & (machines - 1); rest != 0; rest &= rest - 1)
		send_copy(pass, rte_pktmbuf_mtod(mbuf, const uint8_t *), mbuf->data_len,
			first_of(rest), header);
	send_to(pass, mbuf, first_of(machines), header);
}

// Charges a packet of an unknown client to the guard's limits. Drops it if they refuse.
static bool admit(struct pass *pass, unsigned at, uint32_t machines)
{
	const struct headers *h = &pass->burst.headers[at];
	const unsigned bytes =
		(unsigned)__builtin_popcount(machines) * pass->burst.mbufs[at]->data_len;
	for (unsigned i = 0; i <= bytes / BYTES_OF_REQUEST; i++) {
		const enum guard_verdict verdict = guard_punt(
			pass->burst.worker->guard, h->source, h->family, false, pass->tick);
		if (verdict != GUARD_ADMITS) {
			pass_drop(pass, at,
				verdict == GUARD_PREFIX_SPENT ? DROP_punt_budget : DROP_punt_total);
			return false;
		}
	}
	return true;
}

// Returns the machine that the tag chooses from the set, which is not empty.
static unsigned choose(uint32_t machines, uint64_t tag)
{
	for (uint64_t skip = (tag >> 32) % (unsigned)__builtin_popcount(machines); skip > 0; skip--)
		machines &= machines - 1;
	return first_of(machines);
}

static bool forward_allocate(struct pass *pass, unsigned at, uint32_t machines, uint64_t tag)
{
	const struct site_machines *site = &pass->burst.worker->addresses->site;
	const int known = site_clients_machine(site->clients, tag, pass->tick);
	const bool is_known = known >= 0 && (machines >> known & 1);
	if (!is_known && (site->overflow & machines) == 0)
		return false;
	const unsigned machine =
		is_known ? (unsigned)known : choose(site->overflow & machines, tag);
	if (!admit(pass, at, 1u << machine))
		return true;
	if (!is_known)
		site_clients_assign(site->clients, tag, machine, pass->tick);
	send_packet(pass, at, 1u << machine, (struct site_datagram){SITE_PACKET, tag});
	return true;
}

bool site_forward(struct pass *pass, unsigned at, const struct client_key *client)
{
	struct worker *worker = pass->burst.worker;
	const struct site_machines *site = &worker->addresses->site;
	const struct headers *h = &pass->burst.headers[at];
	// A large site has room for only one family in its list.
	const bool ipv6 = h->family == NET_IPV6;
	const uint32_t machines = site->of_family[site->of_family[ipv6] != 0 ? ipv6 : !ipv6];
	if (machines == 0 || pass->burst.verdict[at] != HEADERS_UDP ||
		!is_shared(worker->addresses, pass->own[at]) ||
		own_address_find(worker->addresses, h->family, h->source) != OWN_ADDRESS_NONE)
		return false;
	const uint64_t tag = site_clients_tag(site->clients, client);
	if (is_allocate(pass_frame(pass, at) + h->payload_offset))
		return forward_allocate(pass, at, machines, tag);
	const struct site_route route = site_clients_route(site->clients, tag, pass->tick);
	const uint32_t owner = machines & 1u << route.machine; // 0: it has left the list
	if (route.action == SITE_ROUTE_NOBODY) {
		pass_drop(pass, at, DROP_no_allocation);
	} else if (route.action == SITE_ROUTE_SEARCH || owner == 0) {
		if (!admit(pass, at, machines))
			return true;
		worker->stats.event[EVENT_site_searches]++;
		site_clients_search(site->clients, tag, pass->tick);
		send_packet(pass, at, machines, (struct site_datagram){SITE_QUESTION, tag});
	} else {
		send_packet(pass, at, owner,
			(struct site_datagram){
				route.action == SITE_ROUTE_OWNER ? SITE_PACKET : SITE_QUESTION,
				tag});
	}
	return true;
}

// ---- receiving ----

// Returns the machine that has sent a datagram, or -1. A client can make a machine send any bytes,
// but only from a relayed port.
static int sender_of(const struct node_addresses *addresses, const struct headers *h)
{
	if (!own_port_listens(addresses, h->source_port))
		return -1;
	for (uint32_t rest = addresses->site.of_family[h->family == NET_IPV6]; rest != 0;
		rest &= rest - 1)
		if (memcmp(addresses->site.list[first_of(rest)].bytes, h->source,
			    datagram_address_length(h->family)) == 0)
			return first_of(rest);
	return -1;
}

// Turns the datagram into the client's frame, and parses that. Returns struct allocation's
// `server`, or -1 if no machine forwards such a packet.
static int unwrap(const struct pass *pass, unsigned at, struct headers *inner)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const struct headers *outer = &pass->burst.headers[at];
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	const unsigned start = outer->payload_offset + (unsigned)SITE_DATAGRAM_HEADER;
	datagram_cut(mbuf, start - HEADERS_ETHERNET_LENGTH,
		outer->payload_offset + outer->payload_length - start + HEADERS_ETHERNET_LENGTH);
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	const uint16_t type =
		datagram_be16(frame[HEADERS_ETHERNET_LENGTH] >> 4 == 4 ? HEADERS_ETHERTYPE_IPV4
								       : HEADERS_ETHERTYPE_IPV6);
	memset(frame, 0, HEADERS_ETHERNET_LENGTH);
	memcpy(frame + HEADERS_ETHERNET_LENGTH - sizeof(type), &type, sizeof(type));
	if (headers_parse(frame, mbuf->data_len, inner) != HEADERS_UDP ||
		inner->payload_length < CHANNEL_DATA_HEADER_LENGTH ||
		source_bad(addresses, inner->family, inner->source, inner->source_port))
		return -1;
	const struct net_endpoint to = {.address = inner->family == NET_IPV4
							   ? net_address_v4(inner->destination)
							   : net_address_v6(inner->destination),
		.port = inner->destination_port};
	const int server = own_server_find(addresses, &to);
	const uint8_t first = frame[inner->payload_offset];
	const bool is_turn = first == 0 || first >= CHANNEL_NUMBER_FIRST >> 8;
	return server >= 0 && is_shared(addresses, (unsigned)server) && is_turn ? server : -1;
}

// Returns the worker with the client's allocation, or -1. *flow: as client_index_find sets it.
static int worker_of(const struct worker *worker, const struct client_key *client, uint32_t *flow)
{
	const struct mappings *m = worker->mappings;
	if (mappings_find_client(m, client_key_hash(m, client), client) != MAPPINGS_NONE)
		return worker->id;
	return worker->client_index != nullptr
		       ? client_index_find(worker->client_index, client, flow)
		       : -1;
}

// Returns true if this worker has to process the client's frame. Otherwise the packet is gone.
static bool take_packet(
	struct pass *pass, unsigned at, unsigned machine, struct site_datagram header)
{
	struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	struct headers h;
	struct client_key client;
	const int server = unwrap(pass, at, &h);
	if (server < 0 || (worker->blocked != nullptr && blocked_datagram(worker, &h))) {
		pass_drop(pass, at, server < 0 ? DROP_site_refused : DROP_blocked);
		return false;
	}
	const uint8_t *payload = pass_frame(pass, at) + h.payload_offset;
	client_key_set(&client, h.source, h.family, h.source_port, 0, (unsigned)server);
	const int owner = worker_of(worker, &client, &private->flow);
	if (owner < 0 && !is_allocate(payload)) {
		pass_drop(pass, at, DROP_no_allocation);
		return false;
	}
	worker->stats.event[EVENT_site_received]++;
	if (owner >= 0 && header.kind == SITE_QUESTION)
		send_copy(
			pass, payload, 0, machine, (struct site_datagram){SITE_CLAIM, header.tag});
	if (owner >= 0 && owner != worker->id) {
		worker_hand_off(worker, (uint16_t)owner, mbuf, API_NO_PORT);
		return false;
	}
	private->kind = PACKET_HANDED_TO_OWNER;
	private->port = API_NO_PORT;
	return true;
}

unsigned site_receive(struct pass *pass, struct rte_mbuf *frames[static BURST_MAX])
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	unsigned count = 0;
	for (unsigned i = 0; i < pass->site.count; i++) {
		const unsigned at = pass->site.at[i];
		const struct headers *h = &pass->burst.headers[at];
		const int machine = sender_of(addresses, h);
		struct site_datagram header;
		if (machine < 0 || site_datagram_parse(pass_frame(pass, at) + h->payload_offset,
					   h->payload_length, &header) != 0) {
			pass_drop(pass, at, DROP_site_refused);
		} else if (header.kind == SITE_CLAIM) {
			site_clients_claim(
				addresses->site.clients, header.tag, (unsigned)machine, pass->tick);
			rte_pktmbuf_free(pass->burst.mbufs[at]);
		} else if (take_packet(pass, at, (unsigned)machine, header)) {
			frames[count++] = pass->burst.mbufs[at];
		}
	}
	return count;
}
