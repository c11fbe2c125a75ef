// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The XDP programs of an AF_XDP port: a small one that is attached, and the one that steers
// (steer.h).

#include "ebpf/steer.h"

// The kernel empties this map when its last descriptor is closed. So the programs in it and their
// maps end with the dataplane, even if that is killed.
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, STEER_SLOTS);
	__type(key, __u32);
	__type(value, __u32);
} steer_slots SEC(".maps");

// Stays attached between two dataplanes, and then passes everything.
SEC("xdp")
int blindrelay_xdp(struct xdp_md *context)
{
	bpf_tail_call(context, &steer_slots, STEER_SLOT_CACHE);
	bpf_tail_call(context, &steer_slots, STEER_SLOT_MAIN);
	return XDP_PASS;
}

SEC("xdp")
int blindrelay_main(struct xdp_md *context)
{
	struct steer_datagram datagram = {0};
	return steer_act(context, steer_decide(context, &datagram));
}

const char steer_license[] SEC("license") = "Dual BSD/GPL";
