// SPDX-License-Identifier: (BSD-3-Clause OR GPL-2.0-only)
// The XDP program of an AF_XDP port, without and with the channel cache: the relay's frames go to
// the socket of their receive queue, unless the guard drops them. Everything else goes on to the
// kernel.
//
// A frame whose queue has no socket passes, whatever it is.
#pragma once

#include "ebpf/guard.h"
#include "ebpf/host_sockets.h"
#include "ebpf/sockets.h"

static __always_inline bool has_socket(__u32 queue)
{
	return bpf_map_lookup_elem(&xsks_map, &queue);
}

// Decides where the frame goes. Fills *datagram, which is zeroed, if the dataplane is to get it.
static __always_inline enum steer_counter steer_decide(
	struct xdp_md *context, struct steer_datagram *datagram)
{
	const void *data = (const void *)(long)context->data;
	const void *end = (const void *)(long)context->data_end;
	enum steer_counter counter = steer_classify(data, end, (__u32)(end - data), 0, datagram);

	if (host_receives(context, datagram))
		return STEER_PASS_UNALLOCATED;
	if (!steer_takes(counter) && !steer_drops(counter))
		return counter;
	if (!has_socket(context->rx_queue_index))
		return STEER_PASS_NO_SOCKET;
	return steer_takes(counter) ? guard_judge(counter, datagram) : counter;
}

// Counts the frame, and returns the XDP action.
static __always_inline int steer_act(const struct xdp_md *context, enum steer_counter counter)
{
	steer_count(counter);
	if (steer_takes(counter))
		return (int)bpf_redirect_map(&xsks_map, context->rx_queue_index, XDP_PASS);
	return steer_drops(counter) ? XDP_DROP : XDP_PASS;
}
