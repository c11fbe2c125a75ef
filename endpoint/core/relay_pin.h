// SPDX-License-Identifier: BSD-3-Clause
// Lets a client that began without its relay's key keep the first key that it has seen.
#pragma once

#include "endpoint/endpoint.h"

// Pins the key of the last ENDPOINT_REGISTERED, as endpoint_config.relay_key_pinned does. May be
// called from that event.
void core_pin_relay_key(struct endpoint *e);
