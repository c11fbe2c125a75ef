// SPDX-License-Identifier: BSD-3-Clause
// Tells the dataplane to which machines it forwards the packets of their clients, and which of them
// get new clients while this machine is full. The event loop's thread.
#pragma once

#include "controlplane/service.h"
#include "dataplane/api/site_messages.h"

struct warnings;

struct forwarding {
	struct api_site told; // what the dataplane has, if is_told
	bool is_told;         // the caller clears it for each new connection
};

// Sends the list if the dataplane lacks it. A failed attempt is repeated by the next call.
void forwarding_update(struct forwarding *self, const struct service_context *context);
// Warns if calls by UDP would end with a change of routes, because no other machine is known.
void forwarding_warn(const struct config *config, struct warnings *warnings);
