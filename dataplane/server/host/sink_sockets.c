// SPDX-License-Identifier: BSD-3-Clause
// See sink_sockets.h.
#include "dataplane/server/host/sink_sockets.h"

#include "dataplane/port/udp_holds.h"
#include "lib/net/special_ranges.h"

#include <errno.h>

static uint16_t covered_first, covered_last = UINT16_MAX;

int sink_sockets_open(const struct steer_config *config)
{
	covered_first = config->relay_first;
	covered_last = config->relay_last;
	for (unsigned i = 0; i < config->address_count; i++) {
		if (special_range_loopback(&config->addresses[i])) // has no relayed ports
			continue;
		for (unsigned port = covered_first; port <= covered_last; port++) {
			const struct net_endpoint at = {
				.address = config->addresses[i], .port = (uint16_t)port};
			const int result = udp_holds_pin(i, &at);
			if (result && result != -EADDRINUSE)
				return result;
		}
	}
	return 0;
}

bool sink_sockets_have_port(uint16_t first, uint16_t last)
{
	return first >= covered_first && last <= covered_last;
}
