// SPDX-License-Identifier: BSD-3-Clause
// Lets relay-services and relay-front share one bandwidth limit with the dataplane. Each of these
// programs reports how many bytes it has sent. This module passes that number to the dataplane, and
// tells the program how many more bytes it may send. Only the event loop's thread calls it.
#pragma once

#include "controlplane/service.h"
#include "front/api/pacer_messages.h"

// The pacing state of one connection to relay-services or relay-front. The caller sets `context`
// and `fd` for each new connection, and zeros the other members.
struct pace_bridge {
	// The control plane's shared state, through which this module reaches the configuration and
	// the dataplane. NULL unless a program that supports bandwidth limits is connected.
	const struct service_context *context;
	int fd;
	// The program's previous report, from which the newly sent bytes are computed. Its `type`
	// is 0 until the first report arrives.
	struct control_sent charged;
	bool is_asking;
};

// Sends the configured bandwidth limit to the connected program, if that program supports pacing.
// Returns false if the socket fails.
bool pace_bridge_announce(const struct pace_bridge *bridge);
// Tells the dataplane how many bytes the program has sent since its previous report. The dataplane
// later answers with the number of bytes that the program may send, and this module forwards it.
void pace_bridge_forward_report(struct pace_bridge *bridge, const struct control_sent *sent);
