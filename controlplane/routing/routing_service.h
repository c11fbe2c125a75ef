// SPDX-License-Identifier: BSD-3-Clause
// The one function of the routing service (control plane module) that node.c calls directly, and
// not through the callbacks of struct service.
#pragma once

#include "controlplane/routing/routes_mirror.h"
#include "controlplane/service.h"

// Writes to *out how many entries the service has copied from the kernel's routing state. The
// counts are for the log. `self` is the routing service's state.
void routing_service_count(const void *self, struct routes_mirror_counts *out);
