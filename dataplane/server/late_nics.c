// SPDX-License-Identifier: BSD-3-Clause
// See late_nics.h.

#include "dataplane/server/late_nics.h"

#include "dataplane/port/fallback.h"
#include "dataplane/port/interface.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/exception.h"
#include "dataplane/server/port_fallback.h"
#include "dataplane/server/reopen.h"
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
	if (!reopen_is_possible(dataplane->config)) {
		snprintf(error, PORT_ERROR_SIZE,
			"a tap, memif or ring port cannot be reopened; restart relay-dataplane");
		return -ENOTSUP;
	}
	const int result = port_check(dataplane->fallback_reason ? &spare : late, error);
	// If a fallback's buffers do not fit, dataplane_reopen leaves that port out.
	if (result || dataplane->fallback_reason || interface_link_facts(late->kernel, &facts) != 0)
		return result;
	const uint16_t mtu = (uint16_t)RTE_MIN(facts.mtu, (uint32_t)UINT16_MAX);
	if (mtu <= port->mtu || tap_settings_find_obstacle(dataplane, port, mtu, reason) == 0)
		return 0;
	snprintf(error, PORT_ERROR_SIZE, "it cannot have the MTU %u: %s", mtu, reason);
	return -EMSGSIZE;
}

// Returns true, and the port's new form, if its NIC can be taken now.
static bool is_ready(struct dataplane *dataplane, struct port *port, struct config_port *late)
{
	char error[PORT_ERROR_SIZE];
	int *told = &dataplane->recovery.late_results[port->index];
	if (!late_nics_has_come(port) || !fallback_find_late(port->config, late))
		return false;
	const int result = check(dataplane, port, late, error);
	if (result != 0 && result != *told)
		dataplane_say(LOG_WARNING, "port %s: its NIC has come as %s, and has to wait: %s",
			port->name, late->kernel, error);
	*told = result;
	return result == 0;
}

bool late_nics_are_due(struct dataplane *dataplane)
{
	struct config_port late;
	for (unsigned p = 0; p < dataplane->port_count; p++)
		if (is_ready(dataplane, &dataplane->ports[p], &late))
			return true;
	return false;
}

void late_nics_take(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		struct config_port late;
		if (!is_ready(dataplane, port, &late))
			continue;
		dataplane_say(LOG_NOTICE, "port %s: its NIC has come, and %s replaces the TAP %s%s",
			port->name, late.kernel, port->kernel_interface,
			dataplane->fallback_reason ? ". It falls back, as the other ports have"
						   : "");
		exception_close(dataplane, port);
		fallback_add_late(dataplane->fallback, p, &late);
		if (dataplane->fallback_reason)
			port_fallback_tell(dataplane->fallback, p);
	}
}
