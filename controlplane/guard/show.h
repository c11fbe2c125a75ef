// SPDX-License-Identifier: BSD-3-Clause
// The answer to `relayctl guard`. The event loop's thread only.
#pragma once

#include "controlplane/service.h"

// Asks for counters, rules, limits and status, and answers with the tables of tables.h. The first
// question that fails ends the reply with its error.
void guard_show(const struct service_context *context, struct admin_reply *reply);
