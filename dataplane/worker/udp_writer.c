// SPDX-License-Identifier: BSD-3-Clause
// See udp_writer.h.
#include "dataplane/worker/udp_writer.h"

#include "dataplane/port/kernel_socket.h"
#include "dataplane/stage/fragment.h"
#include "dataplane/stage/relay.h"
#include "lib/config/footprint.h"

#include <netinet/udp.h>
#include <sys/socket.h>

#include <errno.h>
#include <string.h>

enum {
	NARROWEST = 1280,  // MTU for which a raw socket's packets are cut
	RUN_BYTES = 65000, // a run is one IP packet until the kernel cuts it
	CONTROL_SIZE = 3 * CMSG_SPACE(sizeof(int)),
	AHEAD = 4, // packets
};

static_assert(BURST_MAX <= 64, "the kernel's UDP_MAX_SEGMENTS");
static_assert(UDP_WRITER_QUEUE + BURST_MAX <= FOOTPRINT_OTHER_QUEUE, "the pool has these buffers");

// What the datagrams of a run have in common.
struct envelope {
	union udp_name to;
	socklen_t to_length;
	int ttl, tos;
};

// The packets for one socket. parts[i] is what the kernel gets of mbufs[i].
struct batch {
	int fd;
	unsigned packets, count;
	struct rte_mbuf *mbufs[BURST_MAX];
	struct iovec parts[BURST_MAX];
	struct mmsghdr messages[BURST_MAX];
	struct envelope envelopes[BURST_MAX];
	alignas(struct cmsghdr) uint8_t controls[BURST_MAX][CONTROL_SIZE];
};

// ---- messages ----

static void add_control(struct msghdr *message, int level, int type, const void *data, size_t size)
{
	uint8_t *at = (uint8_t *)message->msg_control + message->msg_controllen;
	const struct cmsghdr head = {
		.cmsg_len = CMSG_LEN(size), .cmsg_level = level, .cmsg_type = type};

	memset(at, 0, CMSG_SPACE(size));
	memcpy(at, &head, sizeof(head));
	memcpy(at + CMSG_LEN(0), data, size);
	message->msg_controllen += CMSG_SPACE(size);
}

static struct msghdr *add_message(struct batch *batch)
{
	const unsigned at = batch->count++;

	batch->messages[at].msg_hdr = (struct msghdr){
		.msg_name = &batch->envelopes[at].to,
		.msg_namelen = batch->envelopes[at].to_length,
		.msg_iov = &batch->parts[batch->packets],
		.msg_iovlen = 1,
		.msg_control = batch->controls[at],
	};
	return &batch->messages[at].msg_hdr;
}

// Names the source beside the header's, because the kernel's routing rules go by that.
static void add_raw(struct batch *batch, uint8_t *ip, size_t length)
{
	struct envelope *envelope = &batch->envelopes[batch->count];

	batch->parts[batch->packets] = (struct iovec){ip, length};
	if (ip[0] >> 4 == 4) {
		struct in_pktinfo from = {0};
		memcpy(&from.ipi_spec_dst, ip + 12, 4);
		envelope->to_length = udp_name_set(&envelope->to, NET_IPV4, ip + 16, 0);
		add_control(add_message(batch), IPPROTO_IP, IP_PKTINFO, &from, sizeof(from));
	} else {
		struct in6_pktinfo from = {0};
		memcpy(&from.ipi6_addr, ip + 8, 16);
		envelope->to_length = udp_name_set(&envelope->to, NET_IPV6, ip + 24, 0);
		add_control(add_message(batch), IPPROTO_IPV6, IPV6_PKTINFO, &from, sizeof(from));
	}
}

// Appends the next payload to the last message. Only the last datagram of a run may be shorter.
static bool join_run(struct batch *batch, const struct envelope *envelope, size_t length)
{
	const struct envelope *last = &batch->envelopes[batch->count - 1];
	struct msghdr *run = &batch->messages[batch->count - 1].msg_hdr;
	const uint16_t size = (uint16_t)run->msg_iov[0].iov_len;

	if (length == 0 || length > size || run->msg_iov[run->msg_iovlen - 1].iov_len != size ||
		(run->msg_iovlen + 1) * size > RUN_BYTES || last->ttl != envelope->ttl ||
		last->tos != envelope->tos ||
		memcmp(run->msg_name, &envelope->to, envelope->to_length) != 0)
		return false;
	if (run->msg_iovlen++ == 1)
		add_control(run, IPPROTO_UDP, UDP_SEGMENT, &size, sizeof(size));
	return true;
}

static void add_payload(struct batch *batch, uint8_t *ip, size_t length)
{
	const bool v4 = ip[0] >> 4 == 4;
	const int level = v4 ? IPPROTO_IP : IPPROTO_IPV6;
	uint8_t *udp = ip + (v4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	struct envelope *envelope = &batch->envelopes[batch->count];

	length -= (size_t)(udp - ip) + HEADERS_UDP_LENGTH;
	batch->parts[batch->packets] = (struct iovec){udp + HEADERS_UDP_LENGTH, length};
	envelope->to_length = udp_name_set(&envelope->to, v4 ? NET_IPV4 : NET_IPV6,
		ip + (v4 ? 16 : 24), (uint16_t)(udp[2] << 8 | udp[3]));
	envelope->ttl = ip[v4 ? 8 : 7];
	envelope->tos = v4 ? ip[1] : (ip[0] & 15) << 4 | ip[1] >> 4;
	if (batch->count > 0 && join_run(batch, envelope, length))
		return;
	struct msghdr *message = add_message(batch);
	add_control(message, level, v4 ? IP_TTL : IPV6_HOPLIMIT, &envelope->ttl, sizeof(int));
	if (envelope->tos)
		add_control(message, level, v4 ? IP_TOS : IPV6_TCLASS, &envelope->tos, sizeof(int));
}

// ---- sending ----

// Counts a packet. error: an errno, or 0 if the kernel has taken it.
static void account(
	struct worker *worker, struct udp_writer *writer, const struct rte_mbuf *mbuf, int error)
{
	if (error == 0) {
		writer->packets++;
		writer->bytes += HEADERS_ETHERNET_LENGTH + mbuf->pkt_len;
		return;
	}
	writer->failed++;
	if (error == EAGAIN || error == ENOBUFS)
		worker->stats.drop[DROP_transmit_full]++;
	else if (error == ENETUNREACH || error == EHOSTUNREACH)
		worker->stats.drop[DROP_no_route]++;
	else
		worker->stats.drop[error == EMSGSIZE ? DROP_too_big : DROP_socket_send]++;
}

// Sends other bytes with the address and the options of a message. Returns 0 or an errno.
static int send_part(int fd, const struct msghdr *like, struct iovec part)
{
	struct msghdr message = *like;

	if (message.msg_iovlen > 1)
		message.msg_controllen -= CMSG_SPACE(sizeof(uint16_t)); // UDP_SEGMENT
	message.msg_iov = &part;
	message.msg_iovlen = 1;
	return sendmsg(fd, &message, MSG_DONTWAIT) < 0 ? errno : 0;
}

// Cuts a packet without DF, because a raw socket takes nothing above the interface's MTU.
static int send_in_fragments(
	struct worker *worker, int fd, const struct msghdr *message, struct rte_mbuf *mbuf)
{
	struct rte_mbuf *fragments[FRAGMENTS_MAX];
	int error = 0;

	rte_mbuf_refcnt_update(mbuf, 1); // the caller frees it
	const int count = rte_pktmbuf_mtod(mbuf, const uint8_t *)[0] >> 4 == 4
				  ? fragment_ipv4(mbuf, NARROWEST, worker->pool, fragments)
				  : fragment_ipv6(mbuf, NARROWEST, relay_random(worker->mappings),
					    worker->pool, fragments);
	if (count < 0) {
		rte_mbuf_refcnt_update(mbuf, -1);
		return count == -ENOMEM ? ENOBUFS : EMSGSIZE;
	}
	for (int i = 0; i < count && error == 0; i++)
		error = send_part(fd, message,
			(struct iovec){
				rte_pktmbuf_mtod(fragments[i], void *), fragments[i]->data_len});
	rte_pktmbuf_free_bulk(fragments, (unsigned)count);
	return error;
}

// Counts the packets of a message. If the kernel has refused it, tries smaller pieces first: GSO
// fails above the path's MTU, and on some interfaces. A single datagram gets a second try, too:
// an ICMP error about any peer fails the socket's next call.
static void settle(struct worker *worker, struct udp_writer *writer, const struct batch *batch,
	const struct msghdr *message, int error)
{
	struct rte_mbuf *const *mbufs = &batch->mbufs[message->msg_iov - batch->parts];

	if (writer->raw && error == EMSGSIZE)
		error = send_in_fragments(worker, batch->fd, message, mbufs[0]);
	const bool one_by_one = error != 0 && error != EAGAIN && error != ENOBUFS && !writer->raw;
	for (size_t i = 0; i < message->msg_iovlen; i++)
		account(worker, writer, mbufs[i],
			one_by_one ? send_part(batch->fd, message, message->msg_iov[i]) : error);
}

static void send_batch(struct worker *worker, struct udp_writer *writer, struct batch *batch)
{
	for (unsigned done = 0; done < batch->count;) {
		const int sent = sendmmsg(
			batch->fd, batch->messages + done, batch->count - done, MSG_DONTWAIT);
		if (sent <= 0)
			settle(worker, writer, batch, &batch->messages[done++].msg_hdr, errno);
		for (int i = 0; i < sent; i++)
			settle(worker, writer, batch, &batch->messages[done++].msg_hdr, 0);
	}
	rte_pktmbuf_free_bulk(batch->mbufs, batch->packets);
}

// ---- the queue ----

// Counts the packets up to and including those with the socket and the port of `key`.
static unsigned count_up_to(const struct udp_writer *writer, uint64_t key)
{
	unsigned at = 0;

	key |= UINT16_MAX;
	for (unsigned left = writer->count; left > 0; left /= 2)
		at += writer->order[at + left / 2] <= key ? left - left / 2 : 0;
	return at;
}

// Returns a queued packet, and prefetches later ones: a long queue does not fit the cache.
static struct rte_mbuf *fetch(const struct udp_writer *writer, unsigned at)
{
	if (at + 2 * AHEAD < writer->count) {
		const struct rte_mbuf *soon = writer->mbufs[(uint16_t)writer->order[at + AHEAD]];
		rte_prefetch0(writer->mbufs[(uint16_t)writer->order[at + 2 * AHEAD]]);
		for (size_t line = 0; line < 4; line++)
			rte_prefetch0(rte_pktmbuf_mtod_offset(
				soon, void *, line *RTE_CACHE_LINE_MIN_SIZE));
	}
	return writer->mbufs[(uint16_t)writer->order[at]];
}

static void send_range(
	struct worker *worker, struct udp_writer *writer, unsigned first, unsigned end)
{
	uint64_t *order = writer->order;
	struct batch batch;

	for (unsigned i = first; i < end;) {
		batch.fd = (int)(order[i] >> 32);
		batch.packets = batch.count = 0;
		do {
			struct rte_mbuf *mbuf = fetch(writer, i);
			(writer->raw ? add_raw : add_payload)(
				&batch, rte_pktmbuf_mtod(mbuf, uint8_t *), mbuf->data_len);
			batch.mbufs[batch.packets++] = mbuf;
			writer->holes[writer->hole_count++] = (uint16_t)order[i++];
		} while (i < end && batch.packets < BURST_MAX && (int)(order[i] >> 32) == batch.fd);
		send_batch(worker, writer, &batch);
	}
	memmove(order + first, order + end, (writer->count - end) * sizeof(*order));
	writer->count -= end - first;
	memset(order + writer->count, 0, (end - first) * sizeof(*order));
	if (writer->count == 0)
		writer->sweep = writer->hole_count = 0;
}

void udp_writer_send(struct worker *worker, struct udp_writer *writer, unsigned count)
{
	while (count > 0 && writer->count > 0) {
		const unsigned first = count_up_to(writer, writer->sweep) % writer->count;
		writer->sweep = writer->order[RTE_MIN(first + count, writer->count) - 1];
		const unsigned end = count_up_to(writer, writer->sweep);
		send_range(worker, writer, first, end);
		count -= RTE_MIN(count, end - first);
	}
}

void udp_writer_flush(struct worker *worker, struct udp_writer *writer, int fd)
{
	const uint64_t key = (uint64_t)fd << 32;

	send_range(worker, writer, count_up_to(writer, key - 1),
		count_up_to(writer, key | UINT32_MAX));
}

// Queues a packet behind those with the same socket and receiver's port, so that they form runs.
static void enqueue(struct udp_writer *writer, int fd, struct rte_mbuf *mbuf)
{
	const uint8_t *ip = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const uint8_t *udp = ip + (ip[0] >> 4 == 4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH);
	const uint64_t port = writer->raw ? 0 : (uint64_t)udp[2] << 8 | udp[3];
	const unsigned index =
		writer->hole_count ? writer->holes[--writer->hole_count] : writer->count;
	const uint64_t key = (uint64_t)fd << 32 | port << 16 | index;
	const unsigned at = count_up_to(writer, key);

	memmove(writer->order + at + 1, writer->order + at, (writer->count - at) * sizeof(key));
	writer->order[at] = key;
	writer->mbufs[index] = mbuf;
	writer->count++;
}

// Sends what is queued, then changes DF. A UDP socket has no such option for a single message.
static void flush_and_set_df(struct worker *worker, struct udp_writer *writer, int fd, int mode)
{
	udp_writer_flush(worker, writer, fd);
	setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &mode, sizeof(mode));
}

void udp_writer_add(struct worker *worker, struct udp_writer *writer, int fd, struct rte_mbuf *mbuf)
{
	const uint8_t *ip = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const bool needs_df = !writer->raw && ip[0] >> 4 == 4 && ip[6] & 0x40;
	// Raw sockets take no runs, and buffers for large datagrams are few.
	const bool may_wait = !writer->raw && mbuf->pool == worker->pool;

	if (needs_df)
		flush_and_set_df(worker, writer, fd, IP_PMTUDISC_DO);
	enqueue(writer, fd, mbuf);
	// OMIT sends without DF as DONT does, but the socket still reports "fragmentation needed".
	if (needs_df)
		flush_and_set_df(worker, writer, fd, IP_PMTUDISC_OMIT);
	else if (!may_wait && writer->count >= BURST_MAX)
		udp_writer_flush(worker, writer, fd);
	else if (writer->count == UDP_WRITER_QUEUE)
		udp_writer_send(worker, writer, BURST_MAX);
}
