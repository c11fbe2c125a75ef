// SPDX-License-Identifier: BSD-3-Clause
// The warnings of routes_warnings.h.
#include "controlplane/routing/routes_warnings.h"

#include "lib/net/address_text.h"

void routes_warn(struct routes_mirror *mirror, const struct net_address *listen, unsigned count,
	struct warnings *warnings)
{
	for (unsigned i = 0; i < count; i++) {
		char text[NET_ADDRESS_TEXT_SIZE];
		struct routes_lookup lookup = routes_mirror_lookup(mirror, i);
		net_address_format(&listen[i], text);
		if (lookup.other)
			// told: a listen address
			status_warn(warnings,
				"the relay does not follow the routing rule with priority %u for "
				"packets from %s: see \"ip rule\", and put \"ip rule add from %s "
				"lookup TABLE priority %u\" before it",
				lookup.other_priority, text, text,
				lookup.other_priority - (lookup.other_priority != 0));
		if (routes_mirror_in_vrf(mirror, &listen[i]))
			status_warn(warnings,
				"[address] listen %s is on an interface of a VRF, whose routes the "
				"relay does not follow: remove the interface from the VRF (ip link "
				"set INTERFACE nomaster), or run the relay in a network namespace "
				"of its own",
				text);
	}
}
