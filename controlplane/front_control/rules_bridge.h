// SPDX-License-Identifier: BSD-3-Clause
// Passes the rules that block or allow source addresses to relay-front or relay-services. Main
// thread only.
#pragma once

#include "front/api/blocklist_messages.h"
#include "controlplane/service.h"

// Sends the rules over the socket `to` if they have changed. *sent holds the version of the rules
// that were sent last. A failure leaves *sent unchanged, so that the next call tries again.
void rules_bridge_send(const struct service_rules *rules, int to, uint64_t *sent);
