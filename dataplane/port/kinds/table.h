// SPDX-License-Identifier: BSD-3-Clause
// The rows of kind.h, for this folder alone.
#pragma once

#include "dataplane/port/kind.h"

extern const struct port_kind port_af_xdp, port_af_packet, port_pci, port_bifurcated, port_tap,
	port_memif, port_ring, port_socket;
