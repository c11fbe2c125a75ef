// SPDX-License-Identifier: BSD-3-Clause
// The operator's allow and deny lists for the IP addresses of TURN peers. The control plane checks
// each new peer. When the lists change, the dataplane checks the existing peers again.
//
// An address is checked in two forms: as written, and in canonical form. The two differ only for an
// IPv6 address that embeds an IPv4 address. Its canonical form is that IPv4 address.
//
// Each list holds sorted, disjoint address ranges (ranges.h). Any thread may call these functions.
#pragma once

#include "lib/net/address.h"

enum peer_list : uint32_t {
	PEER_LIST_DENY,
	PEER_LIST_ALLOW,
	// The allow list's entries that name exactly one address. A TURN client may reach other
	// programs on the relay's host only if the host's address is such an entry.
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
// Returns true if the address is globally reachable or on the allow list. If an IPv6 address embeds
// an IPv4 address, both must pass this test. Ignores the deny list, so call peer_lists_deny first.
bool peer_lists_allow(const struct peer_lists *lists, const struct net_address *peer);
