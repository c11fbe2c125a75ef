// SPDX-License-Identifier: BSD-3-Clause
// See peer_lists.h.
#include "lib/net/peer_lists.h"

#include "lib/net/ranges.h"
#include "lib/net/special_ranges.h"

bool peer_lists_hold(
	const struct peer_lists *lists, enum peer_list list, const struct net_address *peer)
{
	return net_ranges_cover(
		lists->ranges[list], lists->count[list], &(struct net_range){*peer, *peer});
}

bool peer_lists_deny(const struct peer_lists *lists, const struct net_address *peer)
{
	const struct net_address canonical = net_address_canonical(peer);
	return peer_lists_hold(lists, PEER_LIST_DENY, peer) ||
	       peer_lists_hold(lists, PEER_LIST_DENY, &canonical);
}

static bool is_open(const struct peer_lists *lists, const struct net_address *address)
{
	return peer_lists_hold(lists, PEER_LIST_ALLOW, address) ||
	       !special_range_denied(address, NULL);
}

bool peer_lists_allow(const struct peer_lists *lists, const struct net_address *peer)
{
	const struct net_address canonical = net_address_canonical(peer);
	return is_open(lists, peer) &&
	       (net_address_equal(peer, &canonical) || is_open(lists, &canonical));
}
