// SPDX-License-Identifier: BSD-3-Clause
// Hides the caller's IP address from the contact's relays, by sending all traffic through circuits.
// A circuit is an onion-routed path through several relays (endpoint/mesh).
//
// A phone (the state machine for a user's calls) in this mode can only make outgoing calls. In its
// struct phone_config, set the field `relay_only`, and leave the fields `relays` and `witness`
// empty.
#pragma once

#include "endpoint/mesh/hidden.h"
#include "endpoint/phone/phone_driver.h"

// Prepares a phone for sending through circuits. Limits its handshake fragments to the payload of
// one cell, the fixed-size packet of a circuit.
void phone_hide(struct phone *phone);

// Tells the phone that new circuits lead to the contact's relay `at`. Call it for each
// HIDDEN_EVENT_MOVED. If the relay is new to a call, the call opens a leg there.
void phone_follow_circuits(
	struct phone *phone, const struct phone_relay *at, struct endpoint_time now);

// Sets a callback that the phone calls each second while a call of ours has been silent for 6 s.
// The callback may call hidden_try_second_relay, and no phone_* function.
void phone_on_long_silence(struct phone *phone, void (*long_silence)(void *context));

// Routes all of a phone's traffic through circuits. `driver` is the phone's I/O layer. Call this
// function right after phone_driver_create. Make the voice call only after the callback `event` has
// reported HIDDEN_EVENT_READY.
//
// Returns 0, -ENOMEM, or -EINVAL if `config` has no address for our own relay or for the contact's
// relay.
int phone_driver_hide(struct phone_driver *driver, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context);
