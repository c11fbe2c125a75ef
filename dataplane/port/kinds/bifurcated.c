// SPDX-License-Identifier: BSD-3-Clause
// A pci port whose NIC stays with the kernel's driver, such as a ConnectX. The kernel keeps the
// interface, so the port has no TAP. fallback.h finds such ports. ../README.md has the driver's
// facts.

#include "dataplane/port/kinds/lag.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/pci.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/port_error.h"
#include "lib/host/interface.h"
#include "lib/host/interface_link.h"

#include <rte_common.h>

#include <linux/if_bonding.h>

#include <errno.h>
#include <string.h>

static int check(struct port *port, char error[static PORT_ERROR_SIZE])
{
	struct interface_facts facts;
	if (lag_has_changed(port->config->target, port->config->kernel))
		return port_fail(error, port, -ERESTART, "its RDMA device no longer belongs to %s",
			port->config->kernel);
	// The limits of only one of these two, such as AF_XDP's MTU, do not hold for this port.
	int result = on_interface_check(port, INTERFACE_AF_XDP, &facts, error);
	if (result == -EINVAL)
		result = on_interface_check(port, INTERFACE_AF_PACKET, &facts, error);
	if (result)
		return result;
	if (interface_is_bonded(&facts) && facts.bond.mode == BOND_MODE_ACTIVEBACKUP)
		return port_fail(error, port, -EINVAL,
			"it is a member of the bond %s, and would also take the frames of a backup "
			"member; set port = af_xdp:%s",
			facts.master, facts.name);
	error[0] = port->warning[0] = '\0';
	return 0;
}

// A dataplane that was killed after a fallback has left its program on the interface.
static int prepare(struct port *port, const struct steer_config *, char[static PORT_ERROR_SIZE])
{
	steer_detach(port->config->kernel, &port->kept);
	steer_tc_detach(port->config->kernel, &port->kept);
	const struct lag lag = lag_find(port->config->target);
	for (unsigned m = 0; lag.bond[0] && m < lag.count; m++) {
		steer_detach(lag.members[m].interface, &port->kept);
		steer_tc_detach(lag.members[m].interface, &port->kept);
	}
	return 0;
}

// Reads the interface's MAC addresses. Returns true if the rules need an update for them.
static bool read_macs(struct port *port)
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

static int make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	lag_await(port->config->target);
	const int result = check(port, error);
	if (result)
		return result;
	port->ways.isolated.on = true;
	read_macs(port);
	return pci_make(port, error);
}

static struct port_fault find_fault(struct port *port, unsigned looks)
{
	const struct port_fault fault = pci_fault(port, looks);
	if (fault.degree != LIFE_FINE || !(looks & PORT_LOOK_DEVICE))
		return fault;
	// Linux adds the devices one by one, so a port may have opened while a LAG looked merged.
	if (looks & PORT_LOOK_SETTINGS &&
		lag_has_changed(port->config->target, port->config->kernel))
		return (struct port_fault){LIFE_IMPAIRED, "the NIC's RDMA devices have changed"};
	return on_interface_fault(port, nullptr);
}

static bool follow(struct port *port, unsigned, char[static PORT_ERROR_SIZE])
{
	return read_macs(port);
}

const struct port_kind port_bifurcated = {
	.name = "pci",
	.has_kernel = true,
	.on_bus = true,
	.misses_icmp = true,
	.check = check,
	.prepare = prepare,
	.make = make,
	.start = pci_start,
	.close = pci_close,
	.fault = find_fault,
	.is_healthy = pci_is_healthy,
	.follow = follow,
	.check_mtu = pci_check_mtu,
	.bus_arguments = pci_arguments,
};
