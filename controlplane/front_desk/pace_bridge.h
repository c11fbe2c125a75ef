// SPDX-License-Identifier: BSD-3-Clause
// Counts the bytes that relay-services or relay-front has sent against the dataplane's bandwidth
// limit. Then tells that program how many more bytes it may send (front/pacer_messages.h). Only the
// event loop's thread calls these functions.
#pragma once

#include "controlplane/service.h"
#include "controlplane/front/pacer_messages.h"

// The pacing state of one connection to relay-services or relay-front. The caller sets `context`
// and `fd` for each new connection, and zeros the other members.
struct pace_bridge {
	const struct service_context *context; // NULL if no connected program supports pacing
	int fd;
	// The program's previous report, from which the newly sent bytes are computed. Its `type`
	// is 0 until the first report arrives.
	struct desk_sent charged;
	bool is_asking;
};

// Sends the configured bandwidth limit to the connected program, if that program supports pacing.
// Returns false if the socket fails.
bool pace_bridge_announce(const struct pace_bridge *bridge);
// Charges the bytes of a program's report to the dataplane's bandwidth limit. When the dataplane
// has answered, sends the program the number of bytes that it may send.
void pace_bridge_forward_report(struct pace_bridge *bridge, const struct desk_sent *sent);
