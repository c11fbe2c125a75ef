// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The XDP program that is attached to an AF_XDP port (steer.h). DPDK's driver loads this object,
// takes the first program in it and the map called xsks_map; so there is one program here and the
// others live in objects of their own.

#include "ebpf/steer.h"

// Holds the program with the channel cache, if the port has one. The kernel empties this map when
// its last descriptor is closed. So the cache ends with the dataplane, even if that is killed.
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} steer_instead SEC(".maps");

SEC("xdp")
int blindrelay_xdp(struct xdp_md *context)
{
	bpf_tail_call(context, &steer_instead, 0);
	struct steer_datagram datagram = {0};
	return steer_act(context, steer_decide(context, &datagram));
}

const char steer_license[] SEC("license") = "Dual BSD/GPL";
