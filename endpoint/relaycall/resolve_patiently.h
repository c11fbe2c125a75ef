// SPDX-License-Identifier: BSD-3-Clause
// Waits for the addresses of a relay: a machine that starts may have no network yet.
#pragma once

#include "endpoint/resolve.h"

// As endpoint_resolve, until there are some; says once that it tries on.
size_t resolve_patiently(const struct endpoint_contact_relay *relay,
	struct endpoint_transport out[ENDPOINT_RELAYS_MAX]);
// Waits in the same way until one of several relays can be found.
void resolve_wait_for_any(const struct endpoint_contact_relay *relays, size_t count);
