// SPDX-License-Identifier: BSD-3-Clause
// A function of the routing service that node.c calls directly, outside of struct service.
#pragma once

#include "controlplane/routing/routes_mirror.h"
#include "controlplane/service.h"

// Counts the routing entries that are mirrored from the kernel, for the log. `self` is the routing
// service's state.
void routing_service_count(const void *self, struct routes_mirror_counts *out);
