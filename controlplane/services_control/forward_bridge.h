// SPDX-License-Identifier: BSD-3-Clause
// Passes FORWARD messages between the trunks and relay-services, over a socket pair. It keeps none:
// the senders repeat what a full socket drops. It refuses requests that cannot arrive, so that the
// client need not wait. On the event loop's thread.
#pragma once

struct service_context;

struct forward_bridge {
	struct service_context *context;
	struct forward_socket *socket; // NULL: relay-services takes no FORWARD messages
};

// Registers the bridge in context->forwarding.
void forward_bridge_begin(struct forward_bridge *bridge, struct service_context *context);
// Replaces the socket pair. Returns the end for relay-services, which the caller closes, or -1.
[[nodiscard]] int forward_bridge_open(struct forward_bridge *bridge);
void forward_bridge_close(struct forward_bridge *bridge);
