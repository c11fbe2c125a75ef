// SPDX-License-Identifier: BSD-3-Clause
// Chooses the kind of each configured port. Main thread; DPDK need not run.
//
//     a pci port whose NIC is bound to    becomes
//     vfio-pci, or is missing             pci
//     a bifurcated driver                 bifurcated; after a fault, as in the next line
//     another driver of the kernel        af_xdp on its interface, or else af_packet
//
// An af_xdp port whose driver refuses XDP becomes af_packet.
#pragma once

#include "dataplane/port/port.h"

// What has gone wrong so far. Starts zeroed.
struct fallback_reasons {
	// Why the bifurcated ports fall back, or 0. They do so together, because af_xdp and pci
	// ports cannot share their buffers in all kinds of memory.
	enum api_tap bifurcated;
	bool refuses_xdp[CONFIG_PORTS_MAX];
};

struct fallback {
	const struct config *configured;
	struct config config; // a shallow copy of it, with the chosen ports
	// What each port would be without a fallback. These are the file's ports, except for
	// lag.h.
	struct config_port wanted[CONFIG_PORTS_MAX];
	struct fallback_reasons reasons;
	bool shares_nic[CONFIG_PORTS_MAX]; // the port's NIC has a bifurcated driver
	// For each port whose fallback is af_packet, the reason why it is not af_xdp. Empty for all
	// other ports.
	char no_xdp[CONFIG_PORTS_MAX][INTERFACE_TEXT_SIZE];
};

// Fills *out by the machine as it is now. *configured must outlive *out.
void fallback_choose(const struct config *configured, const struct fallback_reasons *reasons,
	struct fallback *out);
// Returns true if a port has another type than the configured one, and writes that for the log.
bool fallback_describe(
	const struct fallback *fallback, unsigned index, char text[static PORT_ERROR_SIZE]);
// Returns the bits of enum api_tap that tell why a port has fallen back, or 0.
enum api_tap fallback_code(const struct fallback *fallback, unsigned index);

// Returns true if a port has to fall back, and adds that to *reasons. Writes the cause into `text`,
// unless it is the port's failure to open.
// `shares_ports`: the kernel needs the relayed ports that have no allocation.
[[nodiscard]] bool fallback_judge(const struct port *port, bool has_failed, bool shares_ports,
	struct fallback_reasons *reasons, char text[static PORT_ERROR_SIZE]);

// Returns true if DPDK drives the NIC at this PCI address through the kernel's driver, without
// vfio.
bool fallback_is_bifurcated(const char *address);
