// SPDX-License-Identifier: BSD-3-Clause
// Takes the UDP ports that the relay listens on, so that it never starts on the port of another
// server. Main lcore.
#pragma once

#include "dataplane/server/dataplane.h"
#include "lib/net/address.h"

struct config;

// What the keeper tells of the previous dataplane.
struct restart_outlook {
	bool keeper_hangs; // so it cannot give up the previous dataplane's sockets
	struct net_endpoint
		server; // where the client of a waiting call sends; zeros: no call waits
};

// Tells if the relay has to start even if a listen port is taken. That is so if the keeper's
// sockets may be the cause, or if waiting calls use a port that is taken: the previous dataplane
// has then served beside the other program, and a refusal would only end those calls.
bool listen_ports_may_be_taken(const struct config *config, const struct restart_outlook *outlook);

// Holds each listen port (port/udp_holds.h). For a socket port, it only checks that they are free.
// Call it before any port is opened, because that takes the other server's packets. It may be
// called again after a failure. Returns 0, or a negative errno and a message.
[[nodiscard]] int listen_ports_take(
	const struct config *config, bool may_be_taken, char error[static DATAPLANE_ERROR_SIZE]);

// Writes the message for a listen port whose bind has failed with `result`. Returns `result`.
int listen_ports_explain(
	const struct net_endpoint *at, int result, char error[static DATAPLANE_ERROR_SIZE]);
