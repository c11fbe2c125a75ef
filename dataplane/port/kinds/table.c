// SPDX-License-Identifier: BSD-3-Clause
// Finds the kind of a configured port; see kind.h.

#include "dataplane/port/kinds/table.h"

const struct port_kind *port_kind_of(const struct config_port *config)
{
	static const struct port_kind *const kinds[] = {
		[CONFIG_PORT_AF_XDP] = &port_af_xdp,
		[CONFIG_PORT_AF_PACKET] = &port_af_packet,
		[CONFIG_PORT_TAP] = &port_tap,
		[CONFIG_PORT_MEMIF] = &port_memif,
		[CONFIG_PORT_RING] = &port_ring,
		[CONFIG_PORT_PCI] = &port_pci,
		[CONFIG_PORT_SOCKET] = &port_socket,
	};
	return config->bifurcated ? &port_bifurcated : kinds[config->type];
}
