// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// What DPDK's driver loads when a port is opened again. The port has its program already (keep.h),
// but the driver makes no socket without one of its own. This one needs no privilege to read
// packets, and is replaced at once.

#include "ebpf/sockets.h"

SEC("xdp")
int blindrelay_pass(struct xdp_md *context)
{
	(void)context;
	return XDP_PASS;
}

const char steer_license[] SEC("license") = "Dual BSD/GPL";
