// SPDX-License-Identifier: BSD-3-Clause
// The operator's rules about TURN peers, as merged lists of address ranges (ranges.h). The control
// plane checks each new peer against the lists. After the lists have changed, the dataplane checks
// the existing peers again. An address is checked both as written and in canonical form. The
// canonical form of an IPv6 address that embeds an IPv4 address is that IPv4 address. Any thread.
#pragma once

#include "lib/net/address.h"

enum peer_list {
	PEER_LIST_DENY,
	PEER_LIST_ALLOW,
	// The entries of the allow list that are single addresses. If such an address belongs to
	// the relay's own machine, TURN clients may reach that machine's other programs at it.
	PEER_LIST_HOST,
	PEER_LISTS,
};
enum { PEER_LIST_MAX = 1040 };

struct peer_lists {
	uint32_t count[PEER_LISTS];
	struct net_range ranges[PEER_LISTS][PEER_LIST_MAX];
};

// Returns true if the list contains the address as it is written, without converting it to
// canonical form.
bool peer_lists_hold(
	const struct peer_lists *lists, enum peer_list list, const struct net_address *peer);
// Returns true if the deny list contains the address, as written or in canonical form.
bool peer_lists_deny(const struct peer_lists *lists, const struct net_address *peer);
// Returns true if the address is globally reachable or on the allow list, both as written and in
// canonical form. This ignores the deny list, so call peer_lists_deny first.
bool peer_lists_allow(const struct peer_lists *lists, const struct net_address *peer);
