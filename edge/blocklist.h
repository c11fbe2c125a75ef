// SPDX-License-Identifier: BSD-3-Clause
// A process's copy of the rules that block or allow source addresses. relay-front and
// relay-services each get such a copy from the control plane. The copy stays in force while the
// control plane is down. Any thread may call these functions.
#pragma once

#include "front/api/blocklist_messages.h"
#include "lib/net/address.h"

// Replaces the rules by those in `fd`, the memfd that the control plane has sent with a
// CONTROL_RULES message. Closes fd. Returns false on failure, which leaves the old rules in force.
[[nodiscard]] bool blocklist_load(int fd);
// Returns a version number, which changes whenever the rules change.
unsigned blocklist_version(void);
// Tells if the rules block an address.
bool blocklist_has(const struct net_address *address);
