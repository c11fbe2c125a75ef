// SPDX-License-Identifier: BSD-3-Clause
// Decides when a bifurcated pci port (port/kinds/bifurcated.h) gives way to an af_xdp or af_packet
// port on its interface. It stays so until the next start. At the start, all such ports fall back
// together. Later each does so alone, because the others carry calls. Main lcore.
#pragma once

#include "dataplane/server/dataplane.h"

// Loads the program that a bifurcated port needs to fall back after the privileges are dropped. A
// pci port that is away gets one too, because its NIC may turn out to be bifurcated.
void port_fallback_prepare(
	const struct dataplane *dataplane, struct port *port, const struct steer_config *config);
// Returns true if a port is bifurcated, and has not fallen back.
bool port_fallback_has_spare(const struct dataplane *dataplane);
// Returns true if a bifurcated port has a reason to fall back, and can. Close the port then, and
// call port_fallback_apply. Logs the reason once, also if the port cannot fall back.
bool port_fallback_judge(struct dataplane *dataplane, const struct port *port);

// These two decide that all bifurcated ports fall back, and log the reason. They return false if
// none does. After true, close all ports and make them again.
bool port_fallback_if_due(struct dataplane *dataplane);
bool port_fallback_after_failure(struct dataplane *dataplane, const char *error);

// Returns why some port has fallen back, or 0.
uint8_t port_fallback_any_reason(const struct dataplane *dataplane);
// Decides that a bifurcated port falls back for this reason, and logs to what.
void port_fallback_decide(struct dataplane *dataplane, unsigned index, uint8_t reason);
// Puts the fallback of a closed port into dataplane->config, if that is decided. Returns true then.
bool port_fallback_apply(struct dataplane *dataplane, unsigned index);
// Returns the bits of enum api_tap that tell why a port has fallen back, or 0.
uint8_t port_fallback_reason(const struct dataplane *dataplane, const struct port *port);
