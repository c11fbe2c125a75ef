// SPDX-License-Identifier: BSD-3-Clause
// See interface_queues.h.

#include "lib/net/interface_queues.h"

#include <sys/param.h>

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
	if (!interface_queues_adjustable(facts))
		return there;
	if (!interface_xdp_rules(facts)->half_queues)
		return MAX(there, channels_most(facts));
	const unsigned half = (facts->combined_queues_max + facts->tx_queues_max) / 2;
	return MAX(1u, MIN(half, channels_most(facts)));
}

static bool suits_driver(const struct interface_facts *facts)
{
	return !interface_xdp_rules(facts)->half_queues ||
	       (interface_receive_queues(facts) <= interface_queues_most(facts) &&
		       facts->rx_queues == facts->tx_queues);
}

struct interface_queues interface_queues_plan(const struct interface_facts *facts, unsigned wanted)
{
	const unsigned there = interface_receive_queues(facts);
	if (!interface_queues_adjustable(facts))
		return (struct interface_queues){.served = there};
	const unsigned served = MIN(wanted, interface_queues_most(facts));
	const bool reaches = served == there || (served < there && facts->rss_entries >= served);
	const unsigned channels = reaches && suits_driver(facts) ? 0 : served;
	return (struct interface_queues){.served = served, .channels = channels};
}
