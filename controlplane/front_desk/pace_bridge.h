// SPDX-License-Identifier: BSD-3-Clause
// Charges the output of relay-services or relay-front to the dataplane's bandwidth limit, and tells
// that program its remaining allowance (front/pacer_messages.h). The event loop's thread.
#pragma once

#include "controlplane/service.h"
#include "controlplane/front/pacer_messages.h"

// The pacing state of one connection to relay-services or relay-front. The caller sets `context`
// and `fd` for each new connection, and zeros the other members.
struct pace_bridge {
	const struct service_context *context; // NULL if no connected program supports pacing
	int fd;
	// The last report that was passed to the dataplane. Its type is 0 before the first report.
	struct desk_sent charged;
	bool is_asking;
};

// Sends the configured rate, if the program supports pacing. Returns false if the socket fails.
bool pace_bridge_announce(const struct pace_bridge *bridge);
// Charges the bytes of a program's report to the dataplane's bandwidth limit. When the dataplane
// has answered, sends the program its new allowance.
void pace_bridge_forward_report(struct pace_bridge *bridge, const struct desk_sent *sent);
