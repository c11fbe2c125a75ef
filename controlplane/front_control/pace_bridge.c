// SPDX-License-Identifier: BSD-3-Clause
// See pace_bridge.h.
#include "controlplane/front_control/pace_bridge.h"

#include "controlplane/link/dataplane_link.h"

#include <string.h>
#include <sys/socket.h>

static uint64_t rate_of(const struct pace_bridge *bridge)
{
	return bridge->context->config->node.bandwidth / 8;
}

static bool allow(const struct pace_bridge *bridge, uint64_t bytes)
{
	const struct control_pace pace = {.type = CONTROL_PACE,
		.rate = rate_of(bridge),
		.until = bridge->charged.bytes + bytes};
	return send(bridge->fd, &pace, sizeof(pace), MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

bool pace_bridge_announce(const struct pace_bridge *bridge)
{
	return !bridge->context || allow(bridge, 0);
}

static void answered(void *context, const struct dataplane_answer *answer)
{
	struct pace_bridge *bridge = context;
	struct api_bandwidth_bytes spare;
	if (bridge->is_asking && answer->size == sizeof(spare)) {
		memcpy(&spare, answer->payload, sizeof(spare));
		(void)allow(bridge, spare.bytes);
	}
	bridge->is_asking = false;
}

void pace_bridge_forward_report(struct pace_bridge *bridge, const struct control_sent *sent)
{
	if (!bridge->context || bridge->is_asking)
		return;
	struct dataplane_link *link = bridge->context->link;
	// The bytes in a connection's first report may be days old.
	const struct api_bandwidth_bytes charge = {
		bridge->charged.type ? sent->bytes - bridge->charged.bytes : 0};
	bridge->is_asking = dataplane_link_request(link, API_BANDWIDTH_CHARGE, &charge,
				    sizeof(charge), answered, bridge) != 0;
	bridge->charged = *sent;
}
