// SPDX-License-Identifier: BSD-3-Clause
// Chooses a fallback for each port (DPDK device) of the type pci whose NIC is still bound to a
// kernel driver. The fallback is an af_xdp or af_packet port on that NIC's interface. The main
// thread does this before DPDK starts.
//
// DPDK can drive a bifurcated NIC beside its kernel driver. Such a port stays, and its fallback is
// kept as a spare (server/port_fallback.h).
#pragma once

#include "lib/config/config.h"
#include "lib/net/interface_verdict.h"

struct fallback {
	struct config config; // a shallow copy of the configuration, with the fallbacks applied
	struct config spare;  // the same, with the fallbacks of bifurcated ports, too
	// For each port whose fallback is af_packet, the reason why it is not af_xdp. Empty for all
	// other ports.
	char no_xdp[CONFIG_PORTS_MAX][INTERFACE_TEXT_SIZE];
};

// Copies *configured to out->config, and replaces each pci port that DPDK cannot drive by an af_xdp
// or af_packet port. Marks the bifurcated ports. The copy is shallow, so *configured must outlive
// *out.
void fallback_choose(const struct config *configured, struct fallback *out);
