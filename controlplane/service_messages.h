// SPDX-License-Identifier: BSD-3-Clause
// Looks the dataplane's messages up in the tables of all services. The event loop's thread only.
#pragma once

#include "controlplane/link/dataplane_message.h"
#include "controlplane/service.h"

// Gives an event to each service that takes its type, in the order of places. Returns false if no
// service takes the type, or if the size is wrong.
bool service_messages_deliver(const struct service_place *places, size_t count, uint32_t type,
	const void *message, uint32_t size);

// Returns what the answer to a request of this type holds, or NULL if no service has a row for it.
const struct dataplane_layout *service_messages_layout(
	const struct service_place *places, size_t count, uint32_t type);
