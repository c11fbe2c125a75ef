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

// Returns true if DPDK drives the NIC at this PCI address through the kernel's driver, without
// vfio.
bool fallback_is_bifurcated(const char *address);

// The rest is for a bifurcated NIC that comes after the start (server/late_nics.h).

// Writes the bifurcated form of its port. Returns false while the NIC has no interface.
bool fallback_find_late(const struct config_port *port, struct config_port *out);
// Returns the type of its fallback. That is chosen without the NIC, because the steering program
// must be loaded at the start. Uplinks are mostly alike, so it is af_packet if another port's is.
enum config_port_type fallback_late_type(const struct fallback *fallback);
// Returns the fallback of a port from fallback_find_late.
struct config_port fallback_late_spare(
	const struct fallback *fallback, const struct config_port *late);
// Enters that port into both configurations.
void fallback_add_late(struct fallback *fallback, unsigned index, const struct config_port *late);
