// SPDX-License-Identifier: BSD-3-Clause
// Plans the probes of relay-front, and turns their findings into this machine's standing among the
// machines of its site. No I/O. The event loop's thread.
#pragma once

#include "controlplane/service.h"

// Tells if an address of [address] machine is one of this machine.
bool standing_is_own(const struct config *config, const struct net_address *address);
// Fills the plan, which holds secrets. The other machines will learn `faults`: the number of broken
// parts, or SITE_UNUSABLE.
void standing_plan(const struct service_context *context, const struct service_health *health,
	unsigned faults, struct site_plan *out);
// Returns the number of broken parts.
unsigned standing_faults(const struct service_health *health);
// Returns the rank that a machine with so many faults deserves; 0 is the best. If no other machine
// is better, the fault is shared and costs nothing, because a changed route moves running flows.
unsigned standing_rank(unsigned faults, const struct site_findings *findings);
// Lists the machines that take the new TURN clients of a full one: the best of those with room.
void standing_overflow(const struct site_findings *findings, struct config_machines *out);
