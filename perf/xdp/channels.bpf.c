// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// A baseline of scenarios/xdp: the least that an XDP program must do to relay a bound channel
// (RFC 8656 section 12). It makes one lookup, takes the ChannelData header off or puts it on,
// writes new headers and sends the frame. IPv4 only; no lifetimes, budgets or counters. Every other
// frame goes to the kernel, and so does ChannelData with padding.

#include "perf/xdp/channels.h"

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/udp.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

enum { DONT_FRAGMENT = 0x4000, FRAGMENT_BITS = 0x3FFF, HOPS = 64, CHANNEL_HEADER_LENGTH = 4 };

struct frame {
	struct ethhdr ethernet;
	struct iphdr ip;
	struct udphdr udp;
	__be16 channel, channel_length; // in a peer's datagram, the payload begins here
} __attribute__((packed, aligned(2)));

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 2 * CHANNELS_MAX);
	__type(key, struct channel_flow);
	__type(value, struct channel_rewrite);
} channels SEC(".maps");

// Returns NULL if the frame is too short.
static __always_inline struct frame *frame_of(const struct xdp_md *context)
{
	struct frame *frame = (struct frame *)(long)context->data;
	return (void *)(frame + 1) <= (void *)(long)context->data_end ? frame : NULL;
}

static __always_inline __u16 fold(__u64 sum)
{
	__u32 half = (__u32)((sum + (sum << 32 | sum >> 32)) >> 32);
	return (__u16)((half + (half << 16 | half >> 16)) >> 16);
}

static __always_inline __u16 udp_length(const struct channel_flow *flow, __u16 payload)
{
	return sizeof(struct udphdr) + (flow->channel ? CHANNEL_HEADER_LENGTH : 0) + payload;
}

// Sums the words under the UDP checksum that relaying changes. The UDP length counts twice, because
// the pseudo-header has it too (RFC 768).
static __always_inline __u16 flow_sum(const struct channel_flow *flow, __u16 payload)
{
	__u64 sum = (__u64)flow->source + flow->destination + flow->source_port +
		    flow->destination_port + 2 * bpf_htons(udp_length(flow, payload));
	return fold(flow->channel ? sum + flow->channel + bpf_htons(payload) : sum);
}

// Returns the length of the payload to relay, or -1 if the frame is not the plain case.
static __always_inline int parse(const struct xdp_md *context, struct channel_flow *flow)
{
	const struct frame *frame = frame_of(context);
	if (!frame || frame->ethernet.h_proto != bpf_htons(ETH_P_IP) || frame->ip.version != 4 ||
		frame->ip.ihl != 5 || frame->ip.protocol != IPPROTO_UDP ||
		(frame->ip.frag_off & bpf_htons(FRAGMENT_BITS)))
		return -1;
	int ip_length = bpf_ntohs(frame->ip.tot_len), length = bpf_ntohs(frame->udp.len);
	if (ip_length != length + (int)sizeof(struct iphdr) ||
		ETH_HLEN + ip_length > (int)(context->data_end - context->data))
		return -1;
	*flow = (struct channel_flow){.source = frame->ip.saddr,
		.destination = frame->ip.daddr,
		.source_port = frame->udp.source,
		.destination_port = frame->udp.dest};
	length -= (int)sizeof(struct udphdr);
	if (flow->destination_port != bpf_htons(CHANNELS_PORT))
		return length;
	flow->channel = frame->channel;
	length -= CHANNEL_HEADER_LENGTH;
	return length == bpf_ntohs(frame->channel_length) ? length : -1;
}

static __always_inline void write_headers(
	struct frame *frame, const struct channel_rewrite *to, __u16 payload, __u16 checksum)
{
	const struct channel_flow *flow = &to->flow;
	const __u16 length = udp_length(flow, payload);
	const __be16 ip_length = bpf_htons(sizeof(struct iphdr) + length);
	const __u64 ip_sum = (__u64)flow->source + flow->destination + ip_length +
			     bpf_htons(0x4500) + bpf_htons(DONT_FRAGMENT) +
			     bpf_htons(HOPS << 8 | IPPROTO_UDP);

	__builtin_memcpy(frame->ethernet.h_dest, to->destination_mac, ETH_ALEN);
	__builtin_memcpy(frame->ethernet.h_source, to->source_mac, ETH_ALEN);
	frame->ethernet.h_proto = bpf_htons(ETH_P_IP);
	frame->ip = (struct iphdr){.version = 4,
		.ihl = 5,
		.tot_len = ip_length,
		.frag_off = bpf_htons(DONT_FRAGMENT),
		.ttl = HOPS,
		.protocol = IPPROTO_UDP,
		.check = (__u16)~fold(ip_sum)};
	frame->ip.saddr = flow->source;
	frame->ip.daddr = flow->destination;
	frame->udp = (struct udphdr){.source = flow->source_port,
		.dest = flow->destination_port,
		.len = bpf_htons(length),
		.check = checksum};
	if (flow->channel) {
		frame->channel = flow->channel;
		frame->channel_length = bpf_htons(payload);
	}
}

SEC("xdp")
int channels_relay(struct xdp_md *context)
{
	struct channel_flow from;
	int payload = parse(context, &from);
	struct frame *frame = frame_of(context);
	// The new headers are written through struct frame, so a payload must fill its last bytes.
	if (payload < CHANNEL_HEADER_LENGTH || !frame)
		return XDP_PASS;
	const struct channel_rewrite *to = bpf_map_lookup_elem(&channels, &from);
	if (!to)
		return XDP_PASS;

	// RFC 1624 without the complements: HC' = HC + m - m', which is never 0. A datagram without
	// a checksum stays without one, as in the relay.
	__u16 checksum = frame->udp.check;
	if (checksum)
		checksum = fold((__u64)checksum + flow_sum(&from, payload) +
				(__u16)~flow_sum(&to->flow, payload));

	if (bpf_xdp_adjust_head(
		    context, from.channel ? CHANNEL_HEADER_LENGTH : -CHANNEL_HEADER_LENGTH))
		return XDP_DROP;
	frame = frame_of(context);
	if (!frame)
		return XDP_DROP;
	write_headers(frame, to, payload, checksum);
	// XDP_TX cannot serve: the lab has client and peer behind different interfaces.
	return (int)bpf_redirect(to->interface, 0);
}

const char channels_license[] SEC("license") = "Dual BSD/GPL";
