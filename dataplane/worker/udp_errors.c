// SPDX-License-Identifier: BSD-3-Clause
// See udp_errors.h.
#include "dataplane/worker/udp_errors.h"

#include "dataplane/port/kernel_socket.h"
#include "dataplane/stage/datagram.h"
#include "dataplane/worker/udp_reader.h"

#include <linux/errqueue.h>
#include <sys/socket.h>

#include <string.h>

enum { ICMP_HEADER = 8 };

// Puts the headers of an ICMP error between the Ethernet and the IP header of a frame.
static void quote(struct rte_mbuf *mbuf, const struct udp_arrival *sent,
	const struct sock_extended_err *error)
{
	const struct datagram back = {
		.source = sent->destination.address.bytes,
		.destination = sent->source.address.bytes,
		.family = sent->source.address.family,
		.ttl = DATAGRAM_TTL,
	};
	const bool v4 = back.family == NET_IPV4;
	const unsigned ip = v4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH;
	const unsigned length = ICMP_HEADER + ip + HEADERS_UDP_LENGTH;
	uint8_t *frame = (uint8_t *)rte_pktmbuf_prepend(mbuf, (uint16_t)(ip + ICMP_HEADER));
	uint8_t *icmp = frame + HEADERS_ETHERNET_LENGTH + ip;
	const uint32_t header[2] = {
		htonl((uint32_t)error->ee_type << 24 | (uint32_t)error->ee_code << 16),
		htonl(error->ee_info)};

	memcpy(frame, frame + ip + ICMP_HEADER, HEADERS_ETHERNET_LENGTH);
	datagram_write_ip(icmp - ip, &back, v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, ip + length);
	memcpy(icmp, header, sizeof(header));
	uint64_t sum = checksum_sum(icmp, length);
	if (!v4) // RFC 4443 2.3
		sum += checksum_sum(icmp - 32, 32) + datagram_be16(IPPROTO_ICMPV6 + length);
	const uint16_t checksum = (uint16_t)~checksum_fold(sum);
	memcpy(icmp + 2, &checksum, sizeof(checksum));
}

// Returns false if the error is the kernel's own. The writer has counted that one.
static bool find_icmp(struct msghdr *message, struct sock_extended_err *out)
{
	for (struct cmsghdr *c = CMSG_FIRSTHDR(message); c; c = CMSG_NXTHDR(message, c))
		if ((c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_RECVERR) ||
			(c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_RECVERR)) {
			memcpy(out, CMSG_DATA(c), sizeof(*out));
			return out->ee_origin != SO_EE_ORIGIN_LOCAL;
		}
	return false;
}

unsigned udp_errors_read(int fd, const struct net_endpoint *at, struct rte_mempool *pool,
	struct rte_mbuf **out, unsigned most)
{
	unsigned count = 0;

	for (unsigned i = 0; i < most; i++) {
		union udp_name peer = {0};
		alignas(struct cmsghdr) uint8_t control[256];
		struct msghdr message = {.msg_name = &peer,
			.msg_namelen = sizeof(peer),
			.msg_control = control,
			.msg_controllen = sizeof(control)};
		struct sock_extended_err error;
		if (recvmsg(fd, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0)
			break;
		const struct udp_arrival sent = {.source = *at,
			.destination = udp_name_endpoint(&peer),
			.payload = (const uint8_t *)""};
		if (!find_icmp(&message, &error) ||
			sent.destination.address.family != at->address.family)
			continue;
		out[count] = udp_arrival_frame(&sent, pool);
		if (out[count])
			quote(out[count++], &sent, &error);
	}
	return count;
}
