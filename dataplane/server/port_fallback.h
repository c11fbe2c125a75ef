// SPDX-License-Identifier: BSD-3-Clause
// Decides when the bifurcated pci ports (port/port_bifurcated.h) give way to af_xdp or af_packet
// ports on their interfaces. They all fall back together, and stay so until the next start.
// Main lcore.
#pragma once

#include "dataplane/server/dataplane.h"

// Loads the program that a bifurcated port needs to fall back after the privileges are dropped. A
// pci port that is away gets one too, because its NIC may turn out to be bifurcated.
void port_fallback_prepare(
	const struct dataplane *dataplane, struct port *port, const struct steer_config *config);
// Returns true if a port is bifurcated, and has not fallen back.
bool port_fallback_has_spare(const struct dataplane *dataplane);
// Returns true if the ports have a reason to fall back, and can. Call it only while
// recovery_is_busy is false.
bool port_fallback_is_due(const struct dataplane *dataplane);

// These two switch dataplane->config to the fallback, and log the reason. They return false if they
// have changed nothing. After true, close all ports and make them again.
bool port_fallback_if_due(struct dataplane *dataplane);
bool port_fallback_after_failure(struct dataplane *dataplane, const char *error);

// Logs what a bifurcated port falls back to.
void port_fallback_tell(const struct fallback *fallback, unsigned index);
// Returns the bits of enum api_tap that tell why a port has fallen back, or 0.
uint8_t port_fallback_reason(const struct dataplane *dataplane, const struct port *port);
