// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// Gives the datagrams for relayload's own UDP ports to the AF_XDP socket of their queue. All other
// frames go on to the kernel. xdp_program.c sets the sizes of the maps.
#include "perf/relayload/xdp_maps.h"

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/udp.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

enum { FRAGMENT_BITS = 0x3FFF, TAG_LENGTH = 4 };

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__type(key, struct xdp_maps_address);
	__type(value, __u32);
} addresses SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(key_size, sizeof(__u32));
	__uint(value_size, sizeof(struct xdp_maps_ports));
} ports SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_XSKMAP);
	__type(key, __u32);
	__type(value, __u32);
} sockets SEC(".maps");

// Returns the place of the UDP header and the destination address, or NULL for any other frame.
static __always_inline const struct udphdr *find_udp(
	const void *at, const void *end, struct xdp_maps_address *to)
{
	const __be16 *type = at + 2 * ETH_ALEN;
	if (at + ETH_HLEN + TAG_LENGTH > end)
		return NULL;
	if (*type == bpf_htons(ETH_P_8021Q))
		type += TAG_LENGTH / sizeof(*type);
	const struct iphdr *four = (const void *)(type + 1);
	const struct ipv6hdr *six = (const void *)(type + 1);
	if (*type == bpf_htons(ETH_P_IP)) {
		if ((const void *)(four + 1) > end || four->ihl != 5 ||
			four->protocol != IPPROTO_UDP || four->frag_off & bpf_htons(FRAGMENT_BITS))
			return NULL;
		__builtin_memcpy(to->bytes, &four->daddr, 4);
		return (const void *)(four + 1);
	}
	if (*type != bpf_htons(ETH_P_IPV6) || (const void *)(six + 1) > end ||
		six->nexthdr != IPPROTO_UDP)
		return NULL;
	__builtin_memcpy(to->bytes, &six->daddr, 16);
	to->ipv6 = 1;
	return (const void *)(six + 1);
}

SEC("xdp")
int relayload(struct xdp_md *context)
{
	const void *end = (const void *)(long)context->data_end;
	struct xdp_maps_address to = {0};
	const struct udphdr *udp = find_udp((const void *)(long)context->data, end, &to);
	if (!udp || (const void *)(udp + 1) > end)
		return XDP_PASS;
	// The verifier of Linux 6.1 knows no bounds after a byte swap, and clang would omit the
	// mask.
	__u32 port = bpf_ntohs(udp->dest);
	barrier_var(port);
	port &= XDP_MAPS_PORTS - 1;
	const __u32 *index = bpf_map_lookup_elem(&addresses, &to);
	const struct xdp_maps_ports *its = index ? bpf_map_lookup_elem(&ports, index) : NULL;
	if (!its || !its->owner[port])
		return XDP_PASS;
	return (int)bpf_redirect_map(&sockets, context->rx_queue_index, XDP_PASS);
}

const char relayload_license[] SEC("license") = "Dual BSD/GPL";
