// SPDX-License-Identifier: BSD-3-Clause
// See interface_queues.h.

#include "lib/net/interface_queues.h"

#include <sys/param.h>

#include <string.h>

static unsigned channels_most(const struct interface_facts *facts)
{
	return facts->combined_queues ? facts->combined_queues_max
				      : MIN(facts->rx_queues_max, facts->tx_queues_max);
}

// The queues of a veth or a TAP depend on its other end.
bool interface_queues_adjustable(const struct interface_facts *facts)
{
	return interface_is_nic(facts) && channels_most(facts) > 0;
}

unsigned interface_queues_most(const struct interface_facts *facts)
{
	const unsigned there = interface_receive_queues(facts);
	// These drivers need the unused half for XDP (interface_predict_xdp).
	const bool halves = strcmp(facts->driver, "ena") == 0 || strcmp(facts->driver, "gve") == 0;
	if (!interface_queues_adjustable(facts))
		return there;
	return MAX(there, channels_most(facts) / (halves ? 2 : 1));
}

struct interface_queues interface_queues_plan(const struct interface_facts *facts, unsigned wanted)
{
	const unsigned there = interface_receive_queues(facts);
	if (!interface_queues_adjustable(facts))
		return (struct interface_queues){.served = there};
	const unsigned served = MIN(wanted, interface_queues_most(facts));
	const bool keeps = served == there || (served < there && facts->rss_entries >= served);
	return (struct interface_queues){.served = served, .channels = keeps ? 0 : served};
}
