// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The kernel's door. XDP and packet sockets see frames; what reaches the kernel's own UDP is the
// rest: datagrams that came in fragments, merged ones, and those of programs on this machine. The
// first program gives all of it that is addressed to the relay to the dataplane's UDP sockets,
// whatever the port. The kernel asks it once per datagram, after connected sockets and before bound
// ones. It leaves relayed ports to other programs as host_sockets.h describes.
//
// The second program is their filter. A datagram from one of the relay's own addresses is
// from this machine, so it must have come over the loopback interface. The kernel checks that for
// IPv4 only. The filter also drops what was left to the kernel's NAT and was not for it.
//
// The third is the filter of AF_PACKET ports' sockets. A frame of several datagrams is taken apart
// by the kernel, for the door, and shall not come to them as one.

#include "ebpf/door_map.h"
#include "ebpf/host_sockets.h"

// The main thread's socket, then those of the workers, and the sink.
struct {
	__uint(type, BPF_MAP_TYPE_SOCKMAP);
	__uint(max_entries, STEER_DOOR_SINK + 1);
	__type(key, __u32);
	__type(value, __u64);
} steer_door SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct steer_door_workers);
} steer_workers SEC(".maps");

// For each port, the time until which another program's socket is known to have it.
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1 << 16);
	__type(key, __u32);
	__type(value, __u64);
} steer_announced SEC(".maps");

enum {
	ANNOUNCED_NS = 2000000000,
	LOOPBACK = 1, // the interface's index in every network namespace
	IPV4_SOURCE = 12,
	IPV6_SOURCE = 8,
	UDP_DESTINATION = 2,
	ACCEPT = -1, // the whole datagram
};

static __always_inline struct steer_address local_address(const struct bpf_sk_lookup *context)
{
	struct in6_addr v6;
	__be32 v4 = context->local_ip4;

	if (context->family == 2)
		return address_v4(&v4);
	v6.s6_addr32[0] = context->local_ip6[0];
	v6.s6_addr32[1] = context->local_ip6[1];
	v6.s6_addr32[2] = context->local_ip6[2];
	v6.s6_addr32[3] = context->local_ip6[3];
	return address_v6(&v6);
}

static __always_inline struct steer_address remote_address(const struct bpf_sk_lookup *context)
{
	struct in6_addr v6;
	__be32 v4 = context->remote_ip4;

	if (context->family == 2)
		return address_v4(&v4);
	v6.s6_addr32[0] = context->remote_ip6[0];
	v6.s6_addr32[1] = context->remote_ip6[1];
	v6.s6_addr32[2] = context->remote_ip6[2];
	v6.s6_addr32[3] = context->remote_ip6[3];
	return address_v6(&v6);
}

static __always_inline bool port_listens(const struct steer_settings *settings, __u16 port)
{
	return port == settings->listen_port || port == settings->alternate_port ||
	       (__u32)port - settings->stun_first < settings->stun_count;
}

static __always_inline bool is_on_loopback(const struct bpf_sk_lookup *context)
{
	if (context->family == 2)
		return bpf_ntohl(context->local_ip4) >> 24 == 127;
	return context->local_ip6[0] == 0;
}

// Tells if a lookup for a relayed port goes on to the sockets of other programs.
static __always_inline bool is_for_host(
	const struct bpf_sk_lookup *context, const struct steer_settings *settings, __u32 address)
{
	const struct steer_address remote = remote_address(context);
	const __u16 remote_port = bpf_ntohs(context->remote_port);
	const __u32 port = context->local_port;
	__u64 *until = bpf_map_lookup_elem(&steer_announced, &port);
	const bool is_local = address_find(&remote);
	__u32 first;

	if (is_local && port_listens(settings, remote_port)) // to a client on this machine
		return true;
	// With [address] loopback, programs go on talking to each other there, on any port.
	if (is_on_loopback(context) && !port_allocated(address, (__u16)port))
		return true;
	if (!until || settings->unallocated == STEER_UNALLOCATED_DROP)
		return false;
	__builtin_memcpy(&first, remote.bytes, sizeof(first));
	if (first == ~0u) {
		if (remote_port == HOST_ANNOUNCE)
			*until = bpf_ktime_get_ns() + ANNOUNCED_NS;
		return true;
	}
	if ((is_local || settings->unallocated == STEER_UNALLOCATED_KERNEL) &&
		!port_allocated(address, (__u16)port))
		return true;
	return *until && host_may_receive(address, (__u16)port, remote_port) &&
	       bpf_ktime_get_ns() < *until;
}

static __always_inline __u32 socket_of_flow(
	struct steer_door_workers *workers, struct steer_door_hash hash)
{
	struct steer_door_flow *flow = steer_door_find(workers, hash);

	if (!flow)
		return 0;
	if (flow->idle)
		flow->idle = 0;
	return flow->socket;
}

// Returns the index in steer_door. The main thread gets new flows of clients with another address
// than the relay's, and packets of an allocation that a NAT rule has led back to the listen port.
static __always_inline __u32 choose_socket(const struct bpf_sk_lookup *context,
	const struct steer_settings *settings, const struct steer_address *local, __u16 port)
{
	const __u32 key = 0;
	struct steer_door_workers *workers = bpf_map_lookup_elem(&steer_workers, &key);
	const struct steer_address remote = remote_address(context);
	const __u16 remote_port = bpf_ntohs(context->remote_port);

	if (!workers)
		return 0;
	if (port_relayed(settings, port))
		return 1u + workers->owners[port];
	const __u8 *own = address_find(&remote);
	if (!own)
		return socket_of_flow(workers,
			steer_door_hash_of(workers, remote.bytes, remote_port, local->bytes, port));
	if (port_relayed(settings, remote_port) &&
		(settings->unallocated == STEER_UNALLOCATED_DROP ||
			port_allocated(*own, remote_port)))
		return 0;
	return 1 + remote_port / 2u % workers->count; // RTP uses even ports
}

SEC("sk_lookup")
int blindrelay_door(struct bpf_sk_lookup *context)
{
	__u32 key = 0;
	const struct steer_settings *settings = bpf_map_lookup_elem(&steer_settings, &key);
	__u16 port = (__u16)context->local_port;

	if (context->protocol != IPPROTO_UDP || !settings || !settings->enabled)
		return SK_PASS;
	if (!port_listens(settings, port) && !port_relayed(settings, port))
		return SK_PASS;
	struct steer_address address = local_address(context);
	const __u8 *own = address_find(&address);
	if (!own || (port_relayed(settings, port) && is_for_host(context, settings, *own)))
		return SK_PASS;
	key = choose_socket(context, settings, &address, port);
	struct bpf_sock *socket = bpf_map_lookup_elem(&steer_door, &key);
	// A running dataplane overrides the sink of an ended one.
	__u64 flags = BPF_SK_LOOKUP_F_REPLACE;
	if (!socket) {
		key = STEER_DOOR_SINK;
		flags = 0;
		socket = bpf_map_lookup_elem(&steer_door, &key);
	}
	if (!socket)
		return SK_PASS;
	bpf_sk_assign(context, socket, flags);
	bpf_sk_release(socket);
	return SK_PASS;
}

// Reads the source (0) or the destination (1). 0 or a negative errno.
static __always_inline long load_address(
	struct __sk_buff *datagram, __u32 which, struct steer_address *out)
{
	__builtin_memset(out, 0, sizeof(*out));
	if (datagram->protocol == bpf_htons(ETH_P_IP)) {
		out->family = 4;
		return bpf_skb_load_bytes_relative(
			datagram, IPV4_SOURCE + 4 * which, out->bytes, 4, BPF_HDR_START_NET);
	}
	out->family = 6;
	return bpf_skb_load_bytes_relative(
		datagram, IPV6_SOURCE + 16 * which, out->bytes, 16, BPF_HDR_START_NET);
}

static __always_inline bool is_left(struct __sk_buff *datagram)
{
	__u32 key = 0;
	const struct steer_settings *settings = bpf_map_lookup_elem(&steer_settings, &key);
	struct steer_address destination;
	__be16 port;

	if (!settings || bpf_skb_load_bytes(datagram, UDP_DESTINATION, &port, sizeof(port)) ||
		!port_relayed(settings, bpf_ntohs(port)) || load_address(datagram, 1, &destination))
		return false;
	const __u8 *own = address_find(&destination);
	return own && port_left(settings, *own, bpf_ntohs(port));
}

SEC("socket")
int blindrelay_wire(struct __sk_buff *datagram)
{
	struct steer_address source;

	if (datagram->ingress_ifindex == LOOPBACK)
		return ACCEPT;
	return load_address(datagram, 0, &source) || address_find(&source) || is_left(datagram)
		       ? 0
		       : ACCEPT;
}

SEC("socket")
int blindrelay_one(struct __sk_buff *frame)
{
	return frame->gso_size ? 0 : ACCEPT;
}

const char steer_license[] SEC("license") = "Dual BSD/GPL";
