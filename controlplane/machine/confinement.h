// SPDX-License-Identifier: BSD-3-Clause
// Warns of network ports that the dataplane cannot open within the limits of its systemd unit or
// its container. `relayctl config check` calls it.
#pragma once

#include "controlplane/admin/warnings.h"
#include "lib/config/config.h"

// In the container, the caller must have the user and the capabilities of the dataplane.
void confinement_warn(const struct config *config, struct warnings *warnings);
