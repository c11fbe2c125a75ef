// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The XDP program with the channel cache (cache.h). It runs in the place of steer.bpf.c, with the
// same maps. If the guard lets a datagram through and the cache has its channel, this program
// relays it as a worker would (RFC 8656 sections 12.6, 12.7 and 14). It leaves each frame that is
// not the plain case untouched, and that goes to a worker.

#include "ebpf/cache.h"
#include "ebpf/steer.h"

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, CACHE_SETS);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct cache_set);
} cache_sets SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, CACHE_TALLIES);
	__type(key, __u32);
	__type(value, struct cache_tally);
} cache_tallies SEC(".maps");

enum {
	MISS = -1,
	CHANNEL_HEADER = 4,
	PADDING_MAX = 3,
	PAYLOAD_MAX = 0xFFF, // above a port's MTU; a bound for the verifier
	ADDRESS_WORDS = 4,   // of a flow
	DONT_FRAGMENT = 0x4000,
};

// What the program keeps of a frame, because it overwrites the headers.
struct received {
	union cache_flow flow;
	__u32 frame_length;
	__u32 length;      // of the application's bytes
	__u32 padding_sum; // of ChannelData's padding, which does not travel on
	__be16 udp_length, checksum;
	__be16 dont_fragment;
	__u8 ttl, tos;
};

// All functions with `ipv6` get a constant, so that each header has a fixed place.
static __always_inline __u32 ip_header(bool ipv6)
{
	return ipv6 ? sizeof(struct ipv6hdr) : sizeof(struct iphdr);
}

// Returns the frame, or NULL if it ends before a channel's header would.
static __always_inline __u8 *frame_of(const struct xdp_md *context, bool ipv6)
{
	__u8 *frame = (__u8 *)(long)context->data;
	const __u32 headers = ETH_HLEN + ip_header(ipv6) + sizeof(struct udphdr) + CHANNEL_HEADER;

	return frame + headers <= (__u8 *)(long)context->data_end ? frame : NULL;
}

// ---- checksums: sums of words as they are stored (RFC 1071) ----

static __always_inline __u16 fold(__u64 sum)
{
	const __u32 half = (__u32)((sum + (sum << 32 | sum >> 32)) >> 32);

	return (__u16)((half + (half << 16 | half >> 16)) >> 16);
}

static __always_inline __u64 flow_sum(const union cache_flow *flow, int words)
{
	__u64 sum = 0;

	for (int i = 0; i < words; i++)
		sum += (__u32)flow->words[i] + (flow->words[i] >> 32);
	return sum;
}

static __always_inline __u16 ipv4_sum(const struct iphdr *ip)
{
	const __u16 *words = (const __u16 *)ip;
	__u64 sum = 0;

	for (__u32 i = 0; i < sizeof(*ip) / 2; i++)
		sum += words[i];
	return fold(sum);
}

// Tells if a local sender has left the checksum to its card, so that it covers the pseudo-header
// alone. One whole checksum in 65,536 looks the same; computing it anew is right then too.
static __always_inline bool checksum_partial(const struct received *in)
{
	return in->checksum ==
	       fold(flow_sum(&in->flow, ADDRESS_WORDS) + bpf_htons(IPPROTO_UDP) + in->udp_length);
}

// Applies RFC 1624 without the complements: HC' = HC + m - m', which is never 0. The UDP length
// counts twice, because the pseudo-header has it too. The flows' families cancel each other.
static __always_inline __be16 checksum_of(
	const struct received *in, const union cache_flow *to, __be16 udp_length)
{
	__u64 goes = flow_sum(&in->flow, CACHE_FLOW_WORDS) + 2u * in->udp_length + in->padding_sum;
	__u64 comes = flow_sum(to, CACHE_FLOW_WORDS) + 2u * udp_length;

	if (in->flow.channel)
		goes += bpf_htons(in->length);
	else
		comes += bpf_htons(in->length);
	return in->checksum ? fold(in->checksum + goes + (__u16)~fold(comes)) : 0;
}

// Returns the sum of the frame from `offset` to its end. The function is global, so that the
// verifier walks its loop only once.
__noinline __u32 cache_sum_rest(struct xdp_md *context, __u64 offset)
{
	const __u8 *end = (const __u8 *)(long)context->data_end;
	__u64 sum = 0;

	if (offset > PAYLOAD_MAX)
		return 0;
	const __u8 *position = (const __u8 *)(long)context->data + offset;
#pragma nounroll
	for (int i = 0; i <= PAYLOAD_MAX / 32 && position + 32 <= end; i++, position += 32)
		for (int word = 0; word < 8; word++)
			sum += ((const __u32 *)position)[word];
#pragma unroll
	for (int size = 16; size >= 2; size /= 2) {
		if (position + size > end)
			continue;
		for (int word = 0; word < size / 2; word++)
			sum += ((const __u16 *)position)[word];
		position += size;
	}
	return fold(position + 1 <= end ? sum + *position : sum);
}

// Computes the checksum of the outgoing datagram, which ends where the frame does.
static __always_inline void checksum_complete(
	struct xdp_md *context, __u8 *frame, bool ipv6, const union cache_flow *to)
{
	const __u32 offset = ETH_HLEN + ip_header(ipv6);
	struct udphdr *udp = (struct udphdr *)(frame + offset);

	udp->check = 0;
	const __u16 sum = fold(flow_sum(to, ADDRESS_WORDS) + bpf_htons(IPPROTO_UDP) + udp->len +
			       cache_sum_rest(context, offset));
	udp->check = sum == 0xFFFF ? sum : (__u16)~sum;
}

// ---- reading: steer_classify has checked that the lengths fit into the frame ----

static __always_inline bool read_ipv4(const struct iphdr *ip, struct received *in)
{
	__builtin_memcpy(in->flow.source, &ip->saddr, 4);
	__builtin_memcpy(in->flow.destination, &ip->daddr, 4);
	in->flow.family = 4;
	in->ttl = ip->ttl;
	in->tos = ip->tos;
	in->dont_fragment = ip->frag_off & bpf_htons(DONT_FRAGMENT);
	return bpf_ntohs(ip->tot_len) == sizeof(*ip) + bpf_ntohs(in->udp_length) &&
	       ipv4_sum(ip) == 0xFFFF;
}

static __always_inline bool read_ipv6(const struct ipv6hdr *ip, struct received *in)
{
	__builtin_memcpy(in->flow.source, &ip->saddr, 16);
	__builtin_memcpy(in->flow.destination, &ip->daddr, 16);
	in->flow.family = 6;
	in->ttl = ip->hop_limit;
	in->tos = (__u8)(bpf_ntohl(*(const __be32 *)ip) >> 20);
	return ip->payload_len == in->udp_length && in->checksum; // RFC 8200 section 8.1
}

static __always_inline bool read_channel_data(
	const __be16 *header, const __u8 *end, struct received *in)
{
	__u64 length = bpf_ntohs(header[1]);
	const __u32 padding = in->length - CHANNEL_HEADER - (__u32)length;

	if (*(const __u8 *)header < GUARD_CHANNEL_FIRST_BYTE || padding > PADDING_MAX ||
		length > PAYLOAD_MAX)
		return false;
	in->flow.channel = header[0];
	in->length = (__u32)length;
	// The verifier of Linux 6.1 learns the bound from a mask, but not from the comparison.
	barrier_var(length);
	length &= PAYLOAD_MAX;
	for (__u32 i = 0; i < PADDING_MAX && i < padding; i++) {
		const __u8 *byte = (const __u8 *)header + CHANNEL_HEADER + length + i;
		barrier_var(byte);
		if (byte + 1 > end)
			return false;
		in->padding_sum += (__u32)*byte << 8 * ((length + i) & 1);
	}
	return true;
}

// Fills *in, which is zeroed. Returns false if the frame is not the plain case.
static __always_inline bool read_frame(
	const struct xdp_md *context, bool ipv6, bool from_client, struct received *in)
{
	const __u8 *frame = frame_of(context, ipv6), *end = (const __u8 *)(long)context->data_end;

	if (!frame || frame[0] & 1 ||
		((const struct ethhdr *)frame)->h_proto != bpf_htons(ipv6 ? ETH_P_IPV6 : ETH_P_IP))
		return false;
	const void *ip = frame + ETH_HLEN;
	const struct udphdr *udp = ip + ip_header(ipv6);
	in->frame_length = (__u32)(end - frame);
	in->flow.source_port = udp->source;
	in->flow.destination_port = udp->dest;
	in->udp_length = udp->len;
	in->checksum = udp->check;
	in->length = bpf_ntohs(udp->len) - (__u32)sizeof(*udp);
	if (from_client && !read_channel_data((const __be16 *)(udp + 1), end, in))
		return false;
	return (ipv6 ? read_ipv6(ip, in) : read_ipv4(ip, in)) && in->ttl > 1;
}

// ---- the cache ----

static __always_inline bool flows_equal(const union cache_flow *a, const union cache_flow *b)
{
	__u64 differs = 0;

	for (int i = 0; i < CACHE_FLOW_WORDS; i++)
		differs |= a->words[i] ^ b->words[i];
	return !differs;
}

// Keeps earlier loads before later ones, as x86-64 does by itself. BPF has no fence, but an atomic
// exchange is fully ordered. Linux has it on arm64 since 5.18.
static __always_inline void order_loads(void)
{
	barrier();
#ifndef MACHINE_x86_64
	volatile __u64 word = 0;
	__sync_lock_test_and_set(&word, 0);
	barrier();
#endif
}

// Copies the rewrite of the flow's entry. Returns the entry, or NULL if there is no live one or its
// owner is writing it.
static __always_inline struct cache_entry *look_up(
	const union cache_flow *flow, struct cache_rewrite *out)
{
	const __u32 key = cache_set_of(flow);
	struct cache_set *set = bpf_map_lookup_elem(&cache_sets, &key);

	for (int way = 0; set && way < CACHE_WAYS; way++) {
		struct cache_entry *entry = &set->ways[way];
		const __u32 sequence = *(volatile __u32 *)&entry->sequence;
		order_loads();
		if (!flows_equal(&entry->from, flow))
			continue;
		*out = entry->rewrite;
		const __u64 expires = *(volatile __u64 *)&entry->expires;
		order_loads();
		if (sequence & 1 || *(volatile __u32 *)&entry->sequence != sequence)
			return NULL;
		return bpf_ktime_get_coarse_ns() < expires ? entry : NULL;
	}
	return NULL;
}

// ---- writing ----

// RFC 6864 wants the identification unique while fragments live. An odd multiple of a counter is,
// as long as a flow's packets come to one CPU. The ports keep flows of different CPUs apart.
static __always_inline void write_ipv4(struct iphdr *ip, const struct received *in,
	const union cache_flow *to, __u32 udp_length, __u64 count)
{
	*ip = (struct iphdr){
		.version = 4,
		.ihl = 5,
		.tos = in->tos,
		.tot_len = bpf_htons(sizeof(*ip) + udp_length),
		.id = (__be16)(count * 0x9E37u + (to->source_port ^ to->destination_port)),
		.frag_off = in->dont_fragment,
		.ttl = in->ttl - 1,
		.protocol = IPPROTO_UDP,
	};
	ip->saddr = (__be32)to->words[0];
	ip->daddr = (__be32)to->words[2];
	ip->check = (__u16)~ipv4_sum(ip);
}

static __always_inline void write_ipv6(struct ipv6hdr *ip, const struct received *in,
	const struct cache_rewrite *rewrite, __u32 udp_length)
{
	*(__be32 *)ip = bpf_htonl(6u << 28 | (__u32)in->tos << 20 | rewrite->flow_label);
	ip->payload_len = bpf_htons(udp_length);
	ip->nexthdr = IPPROTO_UDP;
	ip->hop_limit = in->ttl - 1;
	__builtin_memcpy(&ip->saddr, rewrite->to.source, 16);
	__builtin_memcpy(&ip->daddr, rewrite->to.destination, 16);
}

static __always_inline void write_headers(__u8 *frame, bool ipv6, const struct received *in,
	const struct cache_rewrite *rewrite, __u32 udp_length, __u64 count)
{
	const union cache_flow *to = &rewrite->to;
	void *ip = frame + ETH_HLEN;
	struct udphdr *udp = ip + ip_header(ipv6);
	__be16 *channel = (__be16 *)(udp + 1);

	__builtin_memcpy((__u16 *)frame, rewrite->macs, sizeof(rewrite->macs));
	((struct ethhdr *)frame)->h_proto = bpf_htons(ipv6 ? ETH_P_IPV6 : ETH_P_IP);
	if (ipv6)
		write_ipv6(ip, in, rewrite, udp_length);
	else
		write_ipv4(ip, in, to, udp_length, count);
	udp->source = to->source_port;
	udp->dest = to->destination_port;
	udp->len = bpf_htons(udp_length);
	udp->check = checksum_of(in, to, bpf_htons(udp_length));
	if (!in->flow.channel) {
		channel[0] = to->channel;
		channel[1] = bpf_htons(in->length);
	}
}

// Counts a packet. Returns how many the tally has on this CPU.
static __always_inline __u64 tally_add(__u32 key, __u32 bytes)
{
	struct cache_tally *tally = bpf_map_lookup_elem(&cache_tallies, &key);

	if (!tally)
		return 0;
	tally->bytes += bytes;
	return ++tally->packets;
}

// Returns the XDP action, or MISS with the frame as it was.
static __always_inline int relay(struct xdp_md *context, bool ipv6, bool from_client)
{
	struct received in = {0};
	struct cache_rewrite rewrite;

	if (!read_frame(context, ipv6, from_client, &in))
		return MISS;
	struct cache_entry *entry = look_up(&in.flow, &rewrite);
	if (!entry)
		return MISS;
	const bool turns = rewrite.ifindex == context->ingress_ifindex;
	const int moves = from_client ? CHANNEL_HEADER : -CHANNEL_HEADER;
	const __u32 udp_length =
		(__u32)sizeof(struct udphdr) + (from_client ? 0 : CHANNEL_HEADER) + in.length;
	const __u32 frame_length = ETH_HLEN + ip_header(ipv6) + udp_length;
	// Not every driver pads the short frames of an XDP program.
	if ((!turns && !rewrite.redirects) || frame_length < ETH_ZLEN ||
		udp_length < sizeof(struct udphdr) + CHANNEL_HEADER ||
		frame_length - ETH_HLEN > rewrite.mtu || bpf_xdp_adjust_head(context, moves))
		return MISS;

	const int surplus = (int)(in.frame_length - frame_length) - moves;
	if (surplus && bpf_xdp_adjust_tail(context, -surplus))
		return steer_act(context, STEER_DROP_LENGTH);
	__u8 *frame = frame_of(context, ipv6);
	if (!frame)
		return steer_act(context, STEER_DROP_LENGTH);
	write_headers(frame, ipv6, &in, &rewrite, udp_length,
		tally_add(CACHE_TALLY_RECEIVED, in.frame_length));
	tally_add(CACHE_TALLY_SENT + rewrite.exit, frame_length);
	tally_add(
		cache_tally_relayed(rewrite.worker, from_client ? CACHE_TO_PEER : CACHE_TO_CLIENT),
		in.length);
	steer_count(STEER_CACHED);
	if (!entry->used)
		entry->used = 1;
	if (checksum_partial(&in))
		checksum_complete(context, frame, ipv6, &rewrite.to);
	return turns ? XDP_TX : (int)bpf_redirect(rewrite.ifindex, 0);
}

SEC("xdp")
int blindrelay_fast(struct xdp_md *context)
{
	struct steer_datagram datagram = {0};
	const enum steer_counter counter = steer_decide(context, &datagram);
	const bool from_client = counter == STEER_TAKE_CLIENT;
	int action = MISS;

	if (from_client || counter == STEER_TAKE_PEER)
		action = datagram.source.family == 6 ? relay(context, true, from_client)
						     : relay(context, false, from_client);
	return action == MISS ? steer_act(context, counter) : action;
}

const char cache_license[] SEC("license") = "Dual BSD/GPL";
