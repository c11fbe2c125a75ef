// SPDX-License-Identifier: BSD-3-Clause
// Connects a phone to the TLS fallback, which switches each relay between UDP and TLS
// (io/relay_detour.h).
#pragma once

#include "endpoint/io/driver_base.h"
#include "endpoint/phone/phone_driver.h"

// Tells the phone that the transport to this relay has changed, so the relay sees the phone at a
// new address. by_tls: the new transport is TLS, not UDP.
void phone_relay_moved(struct phone *phone, const struct endpoint_transport *address, bool by_tls,
	struct endpoint_time now);

// Sets the function that the phone calls when frames through a relay do not arrive. The driver can
// then check whether UDP is blocked. NULL removes the function.
void phone_set_suspect(struct phone *phone, void (*suspect)(void *context));
