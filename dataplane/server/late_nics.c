// SPDX-License-Identifier: BSD-3-Clause
// See late_nics.h.

#include "dataplane/server/late_nics.h"

#include "dataplane/port/kinds/fallback.h"
#include "dataplane/port/interface.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/say.h"
#include "dataplane/server/tap_settings.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

bool late_nics_awaits(const struct port *port)
{
	return port->away && port->config->type == CONFIG_PORT_PCI && !port->config->bifurcated;
}

bool late_nics_has_come(const struct port *port)
{
	return late_nics_awaits(port) && fallback_is_bifurcated(port->config->target);
}

// Returns 0 if the port can become `late`. Otherwise returns a negative errno and a message.
static int check(struct dataplane *dataplane, struct port *port, const struct config_port *late,
	char error[static PORT_ERROR_SIZE])
{
	const struct config_port spare = fallback_late_spare(dataplane->fallback, late);
	struct interface_facts facts;
	char reason[TAP_REASON_SIZE];
	const bool falls_back = port_fallback_any_reason(dataplane) != 0;
	const int result = port_check(falls_back ? &spare : late, error);
	// If a fallback's buffers do not fit, recovery.h leaves that port away.
	if (result || falls_back || interface_link_facts(late->kernel, &facts) != 0)
		return result;
	const uint16_t mtu = (uint16_t)RTE_MIN(facts.mtu, (uint32_t)UINT16_MAX);
	if (mtu <= port->mtu || tap_settings_find_obstacle(dataplane, port, mtu, reason) == 0)
		return 0;
	snprintf(error, PORT_ERROR_SIZE, "it cannot have the MTU %u: %s", mtu, reason);
	return -EMSGSIZE;
}

bool late_nics_is_ready(struct dataplane *dataplane, struct port *port, struct config_port *late)
{
	char error[PORT_ERROR_SIZE];
	int *told = &dataplane->recovery.absences[port->index].obstacle;
	if (!fallback_find_late(port->config, late))
		return false;
	const int result = check(dataplane, port, late, error);
	if (result != 0 && result != *told)
		dataplane_say(LOG_WARNING, "port %s: its NIC has come as %s, and has to wait: %s",
			port->name, late->kernel, error);
	*told = result;
	return result == 0;
}

void late_nics_take(
	struct dataplane *dataplane, const struct port *port, const struct config_port *late)
{
	const uint8_t reason = port_fallback_any_reason(dataplane);
	dataplane_say(LOG_NOTICE, "port %s: its NIC has come, and %s replaces the TAP %s%s",
		port->name, late->kernel, port->kernel_interface,
		reason ? ". It falls back, as the other ports have" : "");
	fallback_add_late(dataplane->fallback, port->index, late);
	if (reason)
		port_fallback_decide(dataplane, port->index, reason);
}
