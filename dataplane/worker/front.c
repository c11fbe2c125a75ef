// SPDX-License-Identifier: BSD-3-Clause
// See front.h. Worker's lcore.

#include "dataplane/worker/front.h"

#include "dataplane/port/scrub.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/install.h"
#include "dataplane/stage/pipeline.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/stage/worker.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/worker/worker_machine.h"

#include <rte_mbuf.h>

#include <netinet/in.h>

enum {
	FIRST_CHANNEL = 0x40,
	FIRST_NATIVE_DATA = 5, // and 6, and cells
	LAST_NATIVE_DATA = 7,
	DATA_INDICATION = 0x17,
	HEADERS_ROOM = HEADERS_ETHERNET_LENGTH + HEADERS_IPV6_LENGTH + HEADERS_UDP_LENGTH,
};

static struct client_key key_of(const struct front_message *m)
{
	struct client_key key;
	client_key_set(&key, m->client.bytes, m->client.family, m->client_port, 0,
		m->listen | (unsigned)m->way << SERVER_WAY_SHIFT);
	return key;
}

// ---- in ----

// Whether the message can be one of a client at a listen address of ours.
static bool plausible(
	const struct node_addresses *addresses, const struct front_message *m, unsigned ways)
{
	return m->way > ways && m->way <= ways + FRONT_WAYS &&
	       m->listen < addresses->listen_count &&
	       m->client.family == addresses->listen[m->listen].family && m->client_port != 0;
}

static struct rte_mbuf *copy_in(struct worker *worker, struct worker_front *front,
	const struct front_message *m, const uint8_t *bytes)
{
	struct rte_mempool *pool = m->length > FRONT_USUAL ? front->large : worker->pool;
	struct rte_mbuf *mbuf = pool != NULL ? rte_pktmbuf_alloc(pool) : NULL;
	if (mbuf == NULL)
		return NULL;
	if (pool != worker->pool)
		atomic_store_explicit(&front->large_used, true, memory_order_relaxed);
	const struct datagram d = {
		.source = m->client.bytes,
		.destination = worker->addresses->listen[m->listen].bytes,
		.source_port = m->client_port,
		.destination_port = worker->addresses->port,
		.family = m->client.family,
		.ttl = DATAGRAM_TTL,
	};
	mbuf->hash.usr = m->is_plain; // for worker_punt
	mbuf->data_off = HEADERS_ROOM + RTE_PKTMBUF_HEADROOM;
	void *p = m->length <= rte_pktmbuf_tailroom(mbuf) ? rte_pktmbuf_append(mbuf, m->length)
							  : NULL;
	if (p != NULL) {
		memcpy(p, bytes, m->length);
		if (datagram_frame(mbuf, &d)) {
			if (scrub_is_attached(pool))
				scrub_note(&mbuf, 1);
			return mbuf;
		}
	}
	rte_pktmbuf_free(mbuf);
	return NULL;
}

// Takes a message that is no datagram.
static void take_notice(struct worker *worker, struct front_ring_pair *pair, struct front_message m,
	const uint8_t *bytes, uint64_t now)
{
	struct front_ring *back = &pair->rings.ring[FRONT_TO_CLIENT];
	const struct client_key key = key_of(&m);
	struct front_losses losses;
	if (worker->watched != nullptr && m.length >= sizeof(losses)) {
		memcpy(&losses, bytes, sizeof(losses));
		watch_count_front(worker, &key, &losses);
	}
	if (m.kind == FRONT_CLOSED) {
		install_end_client(worker, &key);
	} else if (m.kind == FRONT_KEPT && !install_keep_client(worker, &key, now) &&
		   front_room(back) >= front_padded(0)) {
		m.kind = FRONT_LOST;
		m.length = 0;
		m.latency_us = worker->machine->rest.latency_us;
		front_put(back, &m);
		pair->told = true;
	}
}

struct gathered {
	unsigned count;
	struct rte_mbuf *mbufs[BURST_MAX];
};

static void run(struct worker *worker, unsigned way, struct gathered *gathered, uint64_t now)
{
	if (gathered->count)
		pipeline_front(worker, way, gathered->mbufs, gathered->count, now);
	gathered->count = 0;
}

static bool pair_waits(const struct front_ring_pair *pair)
{
	return !pair->broken && !front_empty(&pair->rings.ring[FRONT_TO_WORKER]);
}

static unsigned receive(struct worker *worker, struct worker_front *front,
	struct front_ring_pair *pair, uint64_t now)
{
	struct front_ring *ring = &pair->rings.ring[FRONT_TO_WORKER];
	struct gathered of[FRONT_WAYS]; // by way
	const unsigned first = front->ways + 1u;
	struct front_message message;
	const uint8_t *bytes;
	unsigned count = 0;
	int found = 0;
	for (unsigned i = 0; i < FRONT_WAYS; i++)
		of[i].count = 0;
	while (count < BURST_MAX && !pair->broken &&
		(found = front_peek(ring, &message, &bytes)) > 0) {
		count++;
		if (!plausible(worker->addresses, &message, front->ways)) {
			worker->stats.drop[DROP_front_malformed]++;
		} else if (message.kind != FRONT_DATAGRAM) {
			// What it has sent before comes first.
			run(worker, message.way, &of[message.way - first], now);
			take_notice(worker, pair, message, bytes, now);
		} else {
			struct gathered *gathered = &of[message.way - first];
			struct rte_mbuf *mbuf = copy_in(worker, front, &message, bytes);
			if (mbuf != NULL)
				gathered->mbufs[gathered->count++] = mbuf;
			else
				worker->stats.drop[DROP_no_mbuf]++;
		}
		front_release(ring, &message);
	}
	if (found < 0) {
		pair->broken = true;
		worker->stats.drop[DROP_front_malformed]++;
	}
	for (unsigned i = 0; i < FRONT_WAYS; i++)
		run(worker, first + i, &of[i], now);
	worker->stats.event[EVENT_front_received] += count;
	explicit_bzero(&message, sizeof(message));
	return count;
}

static unsigned threads_of(const struct worker_front *front)
{
	return atomic_load_explicit(&front->threads, memory_order_acquire);
}

unsigned front_receive(struct worker *worker, struct worker_front *front, uint64_t now)
{
	unsigned count = 0;
	for (unsigned i = 0; i < threads_of(front); i++)
		if (pair_waits(&front->pairs[i]))
			count += receive(worker, front, &front->pairs[i], now);
	return count;
}

bool front_has_messages(const struct worker_front *front)
{
	for (unsigned i = 0; i < threads_of(front); i++)
		if (pair_waits(&front->pairs[i]))
			return true;
	return false;
}

void front_mark_worker_asleep(struct worker_front *front)
{
	for (unsigned i = 0; i < threads_of(front); i++)
		front_announce_sleep(&front->pairs[i].rings.ring[FRONT_TO_WORKER]);
}

void front_mark_worker_awake(struct worker_front *front, bool rung)
{
	for (unsigned i = 0; i < threads_of(front); i++)
		front_awake(
			&front->pairs[i].rings.ring[FRONT_TO_WORKER], front->wake, rung && i == 0);
}

// ---- out ----

// Returns true for relayed data, which is dropped before answers are.
static bool is_data(const uint8_t *payload, unsigned length)
{
	return length >= 2 &&
	       (payload[0] >= FIRST_CHANNEL ||
		       (payload[0] >= FIRST_NATIVE_DATA && payload[0] <= LAST_NATIVE_DATA) ||
		       (payload[0] == 0 && payload[1] == DATA_INDICATION));
}

// False: it is no datagram of ours to a client.
static bool describe(const struct worker *worker, const struct rte_mbuf *mbuf, uint16_t port,
	struct front_message *m, const uint8_t **payload)
{
	const uint8_t *ip = rte_pktmbuf_mtod(mbuf, const uint8_t *) + HEADERS_ETHERNET_LENGTH;
	const bool v4 = ip[0] >> 4 == 4;
	const unsigned headers = HEADERS_ETHERNET_LENGTH + HEADERS_UDP_LENGTH +
				 (v4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	if (mbuf->data_len < headers || (v4 ? ip[9] : ip[6]) != IPPROTO_UDP)
		return false;
	const unsigned own = own_address_find(
		worker->addresses, v4 ? NET_IPV4 : NET_IPV6, v4 ? ip + 12 : ip + 8);
	const uint8_t *udp = ip + (v4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	*m = (struct front_message){
		.client = v4 ? net_address_v4(ip + 16) : net_address_v6(ip + 24),
		.client_port = (uint16_t)(udp[2] << 8 | udp[3]),
		.listen = (uint8_t)own,
		.way = port_way(port),
		.length = (uint16_t)(mbuf->data_len - headers),
		.latency_us = worker->machine->rest.latency_us,
	};
	*payload = udp + HEADERS_UDP_LENGTH;
	return own != OWN_ADDRESS_NONE;
}

// Whether the client has its share of a ring that fills up.
static bool has_share(const struct worker *worker, struct front_ring_pair *pair,
	const struct front_message *m, uint32_t size)
{
	const struct front_ring *ring = &pair->rings.ring[FRONT_TO_CLIENT];
	if (FRONT_RING - front_room(ring) <= FRONT_CONTENDED)
		return true;
	if (ring->own - pair->shares_from >= FRONT_CONTENDED) {
		memset(pair->shares, 0, sizeof(pair->shares));
		pair->shares_from = ring->own;
	}
	const struct client_key key = key_of(m);
	const uint64_t hash = client_key_hash(worker->mappings, &key);
	uint32_t *first = &pair->shares[0][hash % FRONT_BUCKETS];
	uint32_t *second = &pair->shares[1][(hash >> 32) % FRONT_BUCKETS];
	const uint32_t used = RTE_MIN(*first, *second) + size;
	if (used > FRONT_SHARE)
		return false;
	*first = RTE_MAX(*first, used);
	*second = RTE_MAX(*second, used);
	return true;
}

static enum stats_drop send_one(struct worker *worker, struct worker_front *front,
	const struct rte_mbuf *mbuf, uint16_t port)
{
	struct front_message message;
	const uint8_t *payload;
	if (front == NULL)
		return DROP_front_gone;
	if (!describe(worker, mbuf, port, &message, &payload))
		return DROP_front_malformed;
	struct front_ring_pair *pair = &front->pairs[front_thread(
		front->key, threads_of(front), &message.client, message.client_port)];
	struct front_ring *ring = &pair->rings.ring[FRONT_TO_CLIENT];
	const uint32_t size = front_padded(message.length);
	const bool data = is_data(payload, message.length);
	if (front_room(ring) < size + (data ? FRONT_RESERVE : 0) ||
		(data && !has_share(worker, pair, &message, size)))
		return DROP_front_ring_full;
	memcpy(front_next(ring), payload, message.length);
	front_put(ring, &message);
	pair->told = true;
	return STATS_DROP_COUNT;
}

void front_transmit(struct worker *worker, struct worker_front *front, struct rte_mbuf **mbufs,
	unsigned count, uint16_t port)
{
	for (unsigned i = 0; i < count; i++) {
		enum stats_drop reason = send_one(worker, front, mbufs[i], port);
		if (reason == STATS_DROP_COUNT) {
			worker->stats.event[EVENT_front_sent]++;
		} else {
			worker->stats.drop[reason]++;
			watch_count_dropped(worker, &mbufs[i], 1, reason);
		}
	}
	rte_pktmbuf_free_bulk(mbufs, count);
}

void front_flush(struct worker_front *front)
{
	for (unsigned i = 0; i < threads_of(front); i++) {
		struct front_ring_pair *pair = &front->pairs[i];
		if (pair->told)
			front_ring_bell(&pair->rings.ring[FRONT_TO_CLIENT], pair->wake_front);
		pair->told = false;
	}
}
