// SPDX-License-Identifier: BSD-3-Clause
// Hides the caller's IP address from the contact's relays. The phone (the state machine for a
// user's calls) then sends everything through circuits, which are onion-routed paths
// (endpoint/mesh). Such a phone can only make outgoing calls. Its phone_config must set
// `relay_only`, and leave `relays` and `witness` empty.
#pragma once

#include "endpoint/mesh/hidden.h"
#include "endpoint/phone/phone_driver.h"

// Prepares a phone for sending through circuits. Limits its handshake fragments to the payload of
// one cell, the fixed-size packet of a circuit.
void phone_hide(struct phone *phone);

// Routes all of the phone's traffic through circuits. Call it right after phone_driver_create.
// Returns 0, -ENOMEM, or -EINVAL if `config` lacks an address. Make the voice call only after
// `event` has reported HIDDEN_EVENT_READY.
int phone_driver_hide(struct phone_driver *driver, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context);
