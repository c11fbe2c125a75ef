// SPDX-License-Identifier: BSD-3-Clause
// The operator's rules about peers, as merged lists
// (ranges.h). The control plane checks new peers against them. After a change, the dataplane checks
// the existing peers. An address is judged both as written and in its canonical form. Any thread.
#pragma once

#include "lib/net/address.h"

enum peer_list {
	PEER_LIST_DENY,
	PEER_LIST_ALLOW,
	PEER_LIST_HOST, // if such an address is this machine's, its programs may be reached
	PEER_LISTS,
};
enum { PEER_LIST_MAX = 1040 };

struct peer_lists {
	uint32_t count[PEER_LISTS];
	struct net_range ranges[PEER_LISTS][PEER_LIST_MAX];
};

// Tells if a list holds the address as it is written.
bool peer_lists_hold(
	const struct peer_lists *lists, enum peer_list list, const struct net_address *peer);
// Tells if either form of the address is denied.
bool peer_lists_deny(const struct peer_lists *lists, const struct net_address *peer);
// Tells if each form of the address is globally reachable or allowed. Ask peer_lists_deny first.
bool peer_lists_open(const struct peer_lists *lists, const struct net_address *peer);
