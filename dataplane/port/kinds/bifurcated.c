// SPDX-License-Identifier: BSD-3-Clause
// See port_bifurcated.h.

#include "dataplane/port/kinds/bifurcated.h"

#include "dataplane/port/interface.h"
#include "dataplane/port/interface_link.h"
#include "dataplane/port/port_error.h"
#include "dataplane/port/kinds/on_interface.h"

#include <rte_flow.h>

#include <linux/if_bonding.h>

#include <errno.h>
#include <string.h>

static int check_as(
	struct port *port, enum config_port_type type, char error[static PORT_ERROR_SIZE])
{
	const struct config_port *config = port->config;
	struct config_port on_interface = {.type = type};
	memcpy(on_interface.target, config->kernel, sizeof(config->kernel));
	port->config = &on_interface;
	const int result = port_kernel_check(port, error);
	port->config = config;
	return result;
}

int port_bifurcated_check(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	// The limits of only one of these two, such as AF_XDP's MTU, do not hold for this port.
	int result = check_as(port, CONFIG_PORT_AF_XDP, error);
	if (result == -EINVAL)
		result = check_as(port, CONFIG_PORT_AF_PACKET, error);
	if (result)
		return result;
	if (interface_link_facts(port->config->kernel, &facts) == 0 &&
		interface_is_bonded(&facts) && facts.bond.mode == BOND_MODE_ACTIVEBACKUP)
		return port_fail(error, port, -EINVAL,
			"it is a member of the bond %s, and would also take the frames of a backup "
			"member; set port = af_xdp:%s",
			facts.master, facts.name);
	error[0] = port->warning[0] = '\0';
	port->card = false;
	port->ways.isolated.on = true;
	port_bifurcated_follow_macs(port);
	return 0;
}

int port_bifurcated_isolate(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct rte_flow_error details;
	const int result = rte_flow_isolate(port->id, 1, &details);
	return result ? port_fail_device(error, port, result, "leaving other traffic to the kernel")
		      : 0;
}

bool port_bifurcated_follow_macs(struct port *port)
{
	struct isolated_rules *rules = &port->ways.isolated;
	struct interface_filters wanted;
	const int index = interface_index(port->config->kernel);
	if (index <= 0 || interface_filters_ask((uint32_t)index, false, &wanted) != 0)
		return false;
	const unsigned count = RTE_MIN(wanted.mac_count, (unsigned)ISOLATED_MACS_MAX);
	const size_t size = count * sizeof(*rules->macs);
	if (count == rules->mac_count && memcmp(rules->macs, wanted.macs, size) == 0)
		return false;
	rules->mac_count = count;
	memcpy(rules->macs, wanted.macs, size);
	return true;
}

int port_bifurcated_prepare(
	struct port *port, enum config_port_type type, const struct steer_config *config)
{
	char foreign[STEER_NAME_SIZE];
	// A dataplane that was killed after a fallback has left its program on the interface.
	steer_detach_stale(port->config->kernel, foreign);
	steer_tc_detach(port->config->kernel);
	return port_load_spare(port, type, config);
}
