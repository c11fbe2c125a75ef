// SPDX-License-Identifier: BSD-3-Clause
// Passes parcels between the trunks and relay-services, over a socket pair. It keeps none: the
// senders repeat what a full socket drops. It refuses requests that cannot arrive, so that the
// client need not wait. On the event loop's thread.
#pragma once

struct service_context;

struct parcel_bridge {
	struct service_context *context;
	struct parcel_socket *socket; // NULL: relay-services takes no parcels
};

// Registers the bridge in context->parcels.
void parcel_bridge_begin(struct parcel_bridge *bridge, struct service_context *context);
// Replaces the socket pair. Returns the end for relay-services, which the caller closes, or -1.
int parcel_bridge_open(struct parcel_bridge *bridge);
void parcel_bridge_close(struct parcel_bridge *bridge);
