// SPDX-License-Identifier: BSD-3-Clause
// See icmp_copies.h.

#include "dataplane/server/host/icmp_copies.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/server/host/host.h"
#include "dataplane/stage/quoted.h"
#include "lib/wire/headers.h"

#include <rte_ether.h>
#include <rte_ip.h>
#include <rte_mbuf.h>

#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <sys/socket.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

enum {
	BATCH = 32,
	RAW_ICMP_FILTER = 1, // ICMP_FILTER of <linux/icmp.h>, which collides with glibc's headers
};

static int filter_ipv4(int fd)
{
	const uint32_t blocked =
		~(1u << ICMP_DEST_UNREACH | 1u << ICMP_TIME_EXCEEDED | 1u << ICMP_PARAMETERPROB);
	return setsockopt(fd, SOL_RAW, RAW_ICMP_FILTER, &blocked, sizeof(blocked));
}

static int filter_ipv6(int fd)
{
	struct icmp6_filter blocked;
	memset(&blocked, 0xFF, sizeof(blocked));
	for (unsigned type = ICMP6_DST_UNREACH; type <= ICMP6_PARAM_PROB; type++)
		blocked.icmp6_filt[0] &= ~(1u << type);
	return setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &blocked, sizeof(blocked)) ||
	       setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &(int){1}, sizeof(int));
}

int icmp_copies_open(int family)
{
	const int fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC,
		family == AF_INET ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	if (fd < 0)
		return -errno;
	if ((family == AF_INET ? filter_ipv4(fd) : filter_ipv6(fd)) == 0)
		return fd;
	const int error = -errno;
	close(fd);
	return error;
}

// Reads a message and writes the IPv6 header before it, which a raw socket leaves out (RFC 3542 3).
// Returns the packet's length, or -1.
static ssize_t read_ipv6(int fd, uint8_t *packet, size_t room)
{
	struct rte_ipv6_hdr header = {
		.vtc_flow = RTE_BE32(6u << 28), .proto = IPPROTO_ICMPV6, .hop_limits = 64};
	struct sockaddr_in6 source;
	alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))] = {0};
	struct iovec part = {packet + sizeof(header), room - sizeof(header)};
	struct msghdr message = {.msg_name = &source,
		.msg_namelen = sizeof(source),
		.msg_iov = &part,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = sizeof(control)};
	const ssize_t length = recvmsg(fd, &message, 0);
	if (length < 0)
		return -1;
	header.payload_len = rte_cpu_to_be_16((uint16_t)length);
	memcpy(&header.src_addr, &source.sin6_addr, sizeof(source.sin6_addr));
	memcpy(&header.dst_addr, control + CMSG_LEN(0), sizeof(source.sin6_addr)); // ipi6_addr
	memcpy(packet, &header, sizeof(header));
	return length + (ssize_t)sizeof(header);
}

// Returns false if no message waits.
static bool read_frame(int fd, int family, struct rte_mbuf *mbuf)
{
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *), *packet = frame + RTE_ETHER_HDR_LEN;
	const size_t room = rte_pktmbuf_tailroom(mbuf) - (size_t)RTE_ETHER_HDR_LEN;
	const struct rte_ether_hdr ethernet = {
		.ether_type = family == AF_INET ? RTE_BE16(RTE_ETHER_TYPE_IPV4)
						: RTE_BE16(RTE_ETHER_TYPE_IPV6)};
	const ssize_t length =
		family == AF_INET ? recv(fd, packet, room, 0) : read_ipv6(fd, packet, room);
	memcpy(frame, &ethernet, sizeof(ethernet));
	return length >= 0 && rte_pktmbuf_append(mbuf, (uint16_t)(RTE_ETHER_HDR_LEN + length));
}

static void pass_on(struct dataplane *dataplane, struct rte_mbuf *mbuf)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	struct headers headers;
	struct quoted quoted;
	if (headers_parse(frame, mbuf->data_len, &headers) != HEADERS_ICMP_ERROR ||
		!quoted_parse(frame, &headers, &quoted)) {
		rte_pktmbuf_free(mbuf);
		return;
	}
	const struct net_address source = headers.family == NET_IPV4
						  ? net_address_v4(headers.source)
						  : net_address_v6(headers.source);
	host_hand_frame(dataplane, &source, mbuf);
}

unsigned icmp_copies_receive(struct dataplane *dataplane, int fd, int family)
{
	unsigned count = 0;
	for (; count < BATCH; count++) {
		struct rte_mbuf *mbuf = rte_pktmbuf_alloc(host_buffers(dataplane->host));
		// Without a buffer, the message is dropped, or the socket would stay readable.
		if (mbuf ? !read_frame(fd, family, mbuf) : recv(fd, NULL, 0, 0) < 0) {
			rte_pktmbuf_free(mbuf);
			break;
		}
		if (mbuf)
			pass_on(dataplane, mbuf);
	}
	host_used(dataplane->host, dataplane_now_ms());
	return count;
}
