// SPDX-License-Identifier: BSD-3-Clause
// Chooses a fallback for each port (DPDK device) of the type pci whose NIC is still bound to a
// kernel driver. The fallback is an af_xdp or af_packet port on that NIC's interface. The main
// thread does this before DPDK starts.
#pragma once

#include "lib/config/config.h"
#include "lib/net/interface_verdict.h"

struct fallback {
	struct config config; // a shallow copy of the configuration, with the fallbacks applied
	// For each port that has fallen back to af_packet, the reason why af_xdp was not used.
	// Empty for all other ports.
	char no_xdp[CONFIG_PORTS_MAX][INTERFACE_TEXT_SIZE];
};

// Copies *configured to out->config, and replaces each pci port that DPDK cannot drive by an af_xdp
// or af_packet port. The copy is shallow, so *configured must outlive *out.
void fallback_choose(const struct config *configured, struct fallback *out);
