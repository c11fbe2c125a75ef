// SPDX-License-Identifier: BSD-3-Clause
// Connects a phone (the object that runs all calls of one user) to the TLS fallback
// (io/relay_detour.h). The fallback reaches a relay over TLS while UDP is blocked.
#pragma once

#include "endpoint/io/driver_base.h"
#include "endpoint/phone/phone_driver.h"

// Tells the phone that its traffic to the relay at `address` has switched between UDP and TLS. The
// relay therefore sees the phone at a new source address. by_tls: true if TLS is now in use.
void phone_relay_moved(struct phone *phone, const struct endpoint_transport *address, bool by_tls,
	struct endpoint_time now);

// Sets a callback that the phone calls when a call's packets stop getting through a relay. The
// callback can then check whether UDP is blocked. NULL removes the callback.
void phone_set_suspect(struct phone *phone, void (*suspect)(void *context));
