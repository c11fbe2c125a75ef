// SPDX-License-Identifier: BSD-3-Clause
// Hides a phone's IP address from the contact's relays, by sending everything through circuits
// (endpoint/mesh). The phone must only make calls: it has relay_only, no own relays and no witness.
#pragma once

#include "endpoint/mesh/hidden.h"
#include "endpoint/phone/phone_driver.h"

// Limits handshake fragments to a cell's payload.
void phone_hide(struct phone *phone);

// Routes all of the phone's traffic through circuits. Call it right after phone_driver_create.
// Returns 0; -EINVAL: no address; -ENOMEM. HIDDEN_EVENT_READY tells when to call.
int phone_driver_hide(struct phone_driver *driver, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context);
