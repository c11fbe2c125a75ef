// SPDX-License-Identifier: BSD-3-Clause
// A phone whose relays are reached by UDP or by TLS (io/relay_detour.h).
#pragma once

#include "endpoint/io/driver_base.h"
#include "endpoint/phone/phone_driver.h"

// Tells the phone that the transport to this relay has changed, so the relay sees a new address.
void phone_relay_moved(struct phone *phone, const struct endpoint_transport *address, bool by_tls,
	struct endpoint_time now);

// Sets the function that the phone calls when frames through a relay do not arrive. NULL: none.
void phone_set_suspect(struct phone *phone, void (*suspect)(void *context));
