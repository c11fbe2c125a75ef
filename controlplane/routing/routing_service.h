// SPDX-License-Identifier: BSD-3-Clause
// Lets the control plane's main program (node.c) read statistics of its routing module.
#pragma once

#include "controlplane/routing/routes_mirror.h"
#include "controlplane/service.h"

// Counts the kernel's interfaces, neighbours and routes that the routing module has copied to the
// dataplane. The counts are for the log. `self` is the routing module's state.
void routing_service_count(const void *self, struct routes_mirror_counts *out);
