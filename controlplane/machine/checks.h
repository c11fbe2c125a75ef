// SPDX-License-Identifier: BSD-3-Clause
// Compares a configuration with the machine, and adds a warning for each mismatch. Each warning
// names the command that fixes it. `relayctl config check`, `relayctl setup` and `relayctl status`
// share these checks. No I/O.
#pragma once

#include "controlplane/machine/machine.h"
#include "controlplane/admin/warnings.h"
#include "lib/config/footprint.h"

// Computes how much memory the dataplane needs (the setting [dataplane] memory) for a configuration
// with this machine's interfaces.
struct footprint machine_footprint(const struct machine *machine, const struct config *config);

// Runs the checks that are useful whether or not the relay is running. They cover the dataplane's
// interfaces, the routes and public reachability of the listen addresses, and storage that several
// machines must share. Unless the dataplane uses ordinary UDP sockets, they also cover port
// conflicts with the host.
void machine_check(
	const struct machine *machine, const struct config *config, struct warnings *warnings);

// Runs the checks that apply only before the relay starts. They cover memory, hugepages, CPUs,
// missing or down interfaces, listen addresses and the firewall. If the dataplane uses ordinary UDP
// sockets, they also check that the listen ports are free. A running relay skips these checks,
// because it holds or monitors those resources itself.
void machine_check_start(
	const struct machine *machine, const struct config *config, struct warnings *warnings);
