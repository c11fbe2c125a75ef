// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// Finds the datagrams to relayed ports that belong to a socket of another program. The kernel does
// not know the relay's range, and gives its ports to DNS lookups, for example.
//
// The XDP and tc programs can look up sockets. The door (door.bpf.c) cannot, but it runs inside
// each lookup, and hides all sockets that are not connected. So these programs signal to the door
// by lookups from the all-ones address, from which the kernel accepts no datagram:
//
//     from HOST_QUERY       the door selects nothing, so the lookup finds a bound socket
//     from HOST_ANNOUNCE    the door leaves the port's next datagrams to that socket
//
// The door keeps all other ports, because ICMP errors would show which ports are free.
#pragma once

#include "ebpf/classify.h"

enum { HOST_QUERY = 1, HOST_ANNOUNCE = 2 }; // source ports

// Tells if another program may get a datagram to this relayed port. It can have an allocated
// port only if the dataplane could not hold that (dataplane/port/udp_holds.h). There only DNS and
// NTP replies count, so that relayed media needs no lookup.
static __always_inline bool host_may_receive(__u32 address, __u16 port, __u16 source_port)
{
	return steer_is_host_service(source_port) || !port_allocated(address, port);
}

// Returns the state of the socket that would receive the datagram, or 0 if there is none. Looks up
// from the all-ones address if `signal` is not 0.
static __always_inline __u32 host_lookup(
	void *context, const struct steer_datagram *datagram, __u16 signal)
{
	const __be16 source_port = signal ? bpf_htons(signal) : datagram->source_port;
	struct bpf_sock_tuple tuple;
	struct bpf_sock *socket;

	__builtin_memset(&tuple, 0xff, sizeof(tuple));
	if (datagram->destination.family == 4) {
		if (!signal)
			__builtin_memcpy(&tuple.ipv4.saddr, datagram->source.bytes, 4);
		__builtin_memcpy(&tuple.ipv4.daddr, datagram->destination.bytes, 4);
		tuple.ipv4.sport = source_port;
		tuple.ipv4.dport = bpf_htons(datagram->port);
		socket = bpf_sk_lookup_udp(
			context, &tuple, sizeof(tuple.ipv4), BPF_F_CURRENT_NETNS, 0);
	} else {
		if (!signal)
			__builtin_memcpy(tuple.ipv6.saddr, datagram->source.bytes, 16);
		__builtin_memcpy(tuple.ipv6.daddr, datagram->destination.bytes, 16);
		tuple.ipv6.sport = source_port;
		tuple.ipv6.dport = bpf_htons(datagram->port);
		socket = bpf_sk_lookup_udp(
			context, &tuple, sizeof(tuple.ipv6), BPF_F_CURRENT_NETNS, 0);
	}
	if (!socket)
		return 0;
	const __u32 state = socket->state;
	bpf_sk_release(socket);
	return state;
}

// Tells if the classified datagram or ICMP error is for a socket of another program.
static __always_inline bool host_receives(void *context, const struct steer_datagram *datagram)
{
	// A forged source must not pass for a signal.
	if (!datagram->shared || datagram->source.bytes[0] == 0xff ||
		!host_may_receive(
			datagram->address, datagram->port, bpf_ntohs(datagram->source_port)))
		return false;
	if (host_lookup(context, datagram, 0) == BPF_TCP_ESTABLISHED) // connected
		return true;
	return host_lookup(context, datagram, HOST_QUERY) &&
	       host_lookup(context, datagram, HOST_ANNOUNCE);
}
