// SPDX-License-Identifier: BSD-3-Clause
// A phone whose relays are reached by UDP or by TLS (io/relay_detour.h).
#pragma once

#include "endpoint/io/relay_detour.h"
#include "endpoint/phone/phone_driver.h"

// The relay at this address is reached another way from now on, so it sees us elsewhere.
void phone_relay_moved(struct phone *phone, const struct endpoint_transport *address, bool by_tls,
	struct endpoint_time now);

// Sets the function that the phone calls when frames through a relay do not arrive. NULL: none.
void phone_set_suspect(struct phone *phone, void (*suspect)(void *context));

// The last thing that the driver has found out; family 0 of its relay: UDP has always been enough.
const struct relay_way_news *phone_driver_way(const struct phone_driver *driver);
// told: comes with each change, before the phone is told.
void phone_driver_on_way(struct phone_driver *driver,
	void (*told)(void *context, const struct relay_way_news *news), void *context);
