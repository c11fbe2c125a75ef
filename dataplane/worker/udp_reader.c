// SPDX-License-Identifier: BSD-3-Clause
// See udp_reader.h.
#include "dataplane/worker/udp_reader.h"

#include "dataplane/port/scrub.h"
#include "dataplane/port/kernel_socket.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/stage/fragment.h"

#include <linux/sock_diag.h>
#include <netinet/udp.h>
#include <sys/socket.h>

#include <stdlib.h>
#include <string.h>

enum {
	PAYLOAD = RTE_PKTMBUF_HEADROOM + UDP_HEADERS_ROOM,
	TAIL = 128,               // padding, or the tags of a trunk
	BACKLOG_BYTES = 32 << 10, // after a batch of this size, the socket may have been full
};

struct slot {
	struct iovec part;
	union udp_name name;
	alignas(struct cmsghdr) uint8_t control[256];
	uint8_t bytes[1 << 16]; // pages that no datagram reaches take no memory
};

struct udp_reader {
	struct mmsghdr messages[UDP_READER_BATCH];
	struct slot slots[UDP_READER_BATCH];
};

static void arm(struct udp_reader *reader, int index)
{
	struct slot *slot = &reader->slots[index];

	slot->part = (struct iovec){slot->bytes, sizeof(slot->bytes)};
	reader->messages[index].msg_len = 0;
	reader->messages[index].msg_hdr = (struct msghdr){
		.msg_name = &slot->name,
		.msg_namelen = sizeof(slot->name),
		.msg_iov = &slot->part,
		.msg_iovlen = 1,
		.msg_control = slot->control,
		.msg_controllen = sizeof(slot->control),
	};
}

struct udp_reader *udp_reader_create(void)
{
	struct udp_reader *reader = calloc(1, sizeof(*reader));

	for (int i = 0; reader && i < UDP_READER_BATCH; i++)
		arm(reader, i);
	return reader;
}

static bool is(const struct cmsghdr *c, int level, int type)
{
	return c->cmsg_level == level && c->cmsg_type == type;
}

// Reads what the kernel tells beside the payload. out->length: of each merged datagram, else 0.
static void describe(struct msghdr *message, struct udp_arrival *out, uint32_t *drops)
{
	*out = (struct udp_arrival){
		.source = udp_name_endpoint(message->msg_name), .ttl = DATAGRAM_TTL};
	for (struct cmsghdr *c = CMSG_FIRSTHDR(message); c; c = CMSG_NXTHDR(message, c)) {
		const uint8_t *data = CMSG_DATA(c);
		if (is(c, IPPROTO_IP, IP_ORIGDSTADDR) || is(c, IPPROTO_IPV6, IPV6_ORIGDSTADDR))
			out->destination = udp_name_endpoint((const void *)data);
		else if (is(c, IPPROTO_IP, IP_TTL) || is(c, IPPROTO_IPV6, IPV6_HOPLIMIT))
			out->ttl = data[0];
		else if (is(c, IPPROTO_IP, IP_TOS) || is(c, IPPROTO_IPV6, IPV6_TCLASS))
			out->tos = data[0];
		else if (is(c, IPPROTO_UDP, UDP_GRO))
			memcpy(&out->length, data, sizeof(out->length));
		else if (is(c, SOL_SOCKET, SO_RXQ_OVFL))
			memcpy(drops, data, sizeof(*drops));
	}
}

// Ignores an older total: a datagram carries the one from when it was queued.
static void note_drops(struct udp_source *source, uint32_t total, uint64_t *drops)
{
	if ((int32_t)(total - source->drops) <= 0)
		return;
	*drops += total - source->drops;
	source->drops = total;
}

void udp_source_count_drops(struct udp_source *source, uint64_t *drops)
{
	uint32_t memory[SK_MEMINFO_VARS] = {0};
	socklen_t size = sizeof(memory);

	if (getsockopt(source->fd, SOL_SOCKET, SO_MEMINFO, memory, &size) == 0)
		note_drops(source, memory[SK_MEMINFO_DROPS], drops);
}

unsigned udp_reader_read(struct udp_reader *reader, struct udp_source *source, uint64_t *drops,
	void (*take)(void *context, const struct udp_arrival *arrival), void *context)
{
	const int count =
		recvmmsg(source->fd, reader->messages, UDP_READER_BATCH, MSG_DONTWAIT, NULL);
	unsigned datagrams = 0, bytes = 0;
	uint32_t total = source->drops;

	for (int i = 0; i < count; i++) {
		struct slot *slot = &reader->slots[i];
		const unsigned length = reader->messages[i].msg_len;
		struct udp_arrival arrival;
		describe(&reader->messages[i].msg_hdr, &arrival, &total);
		// An IPv6 packet may forge an IPv4-mapped source. The stages drop port 0.
		if (arrival.source.address.family != arrival.destination.address.family)
			arrival.source =
				(struct net_endpoint){.address = arrival.destination.address};
		const unsigned step = arrival.length ? arrival.length : length;
		unsigned at = 0;
		do {
			arrival.payload = slot->bytes + at;
			arrival.length = RTE_MIN(step, length - at);
			take(context, &arrival);
			datagrams++;
			at += step;
		} while (at < length);
		bytes += length;
		explicit_bzero(slot, offsetof(struct slot, bytes) + length);
		arm(reader, i);
	}
	note_drops(source, total, drops);
	// No later datagram may come to tell of drops at the end of a burst.
	if (count == UDP_READER_BATCH || bytes >= BACKLOG_BYTES)
		udp_source_count_drops(source, drops);
	return datagrams;
}

bool udp_arrival_fits(const struct udp_arrival *arrival, struct rte_mempool *pool)
{
	return PAYLOAD + arrival->length + TAIL <= rte_pktmbuf_data_room_size(pool);
}

struct rte_mbuf *udp_arrival_frame(const struct udp_arrival *arrival, struct rte_mempool *pool)
{
	const struct datagram d = {
		.source = arrival->source.address.bytes,
		.destination = arrival->destination.address.bytes,
		.source_port = arrival->source.port,
		.destination_port = arrival->destination.port,
		.family = arrival->source.address.family,
		.ttl = arrival->ttl,
		.tos = arrival->tos,
	};
	struct rte_mbuf *mbuf = rte_pktmbuf_alloc(pool);

	if (mbuf == NULL)
		return NULL;
	struct packet_private *private = rte_mbuf_to_priv(mbuf);
	private->kind = PACKET_FROM_HOST;
	private->port = API_NO_PORT;
	mbuf->port = FRAGMENT_FROM_SOCKET;
	datagram_cut(mbuf, UDP_HEADERS_ROOM, arrival->length);
	memcpy(rte_pktmbuf_mtod(mbuf, void *), arrival->payload, arrival->length);
	datagram_frame(mbuf, &d);
	if (scrub_is_attached(pool))
		scrub_note(&mbuf, 1);
	return mbuf;
}
