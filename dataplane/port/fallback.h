// SPDX-License-Identifier: BSD-3-Clause
// Replaces each configured pci port whose NIC is still bound to a kernel driver. The replacement is
// an af_xdp or af_packet port on that NIC's interface. The main thread does this before DPDK
// starts.
#pragma once

#include "lib/config/config.h"
#include "lib/net/interface_verdict.h"

struct fallback {
	struct config config; // a shallow copy of the configuration, with the ports to open
	// For each port that has fallen back to af_packet, the reason why af_xdp was not used.
	// Empty for all other ports.
	char no_xdp[CONFIG_PORTS_MAX][INTERFACE_TEXT_SIZE];
};

// Chooses the ports to open. *out is valid as long as *configured is.
void fallback_choose(const struct config *configured, struct fallback *out);
