// SPDX-License-Identifier: BSD-3-Clause
// See tap_settings.h.

#include "dataplane/server/tap_settings.h"

#include "dataplane/api/messages.h"
#include "dataplane/port/interface.h"
#include "dataplane/port/kinds/bifurcated.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/port/kinds/pci.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/larger_buffers.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/reopen.h"
#include "dataplane/server/say.h"

#include <rte_ether.h>

#include <stdio.h>
#include <string.h>

enum {
	SMALL_BUFFER_MTU = 2026, // the smallest buffer holds 2,048 bytes, with two VLAN tags
};

// ---- the MTU ----

// Returns 0 if the port has no TAP, or has none yet. A bifurcated port's interface counts as one.
static uint16_t mtu_of_tap(const struct port *port)
{
	struct interface_facts tap;
	uint32_t master;
	if ((port->has_kernel && !port->config->bifurcated) ||
		interface_link_ask(port->kernel_interface, 0, &tap, &master) != 0)
		return 0;
	return (uint16_t)RTE_MIN(tap.mtu, (uint32_t)UINT16_MAX);
}

static struct footprint footprint_with(struct dataplane *dataplane, struct port *port, uint16_t mtu)
{
	const uint16_t before = port->mtu;
	port->mtu = mtu;
	const struct footprint need = ports_footprint(dataplane);
	port->mtu = before;
	return need;
}

uint8_t tap_settings_find_obstacle(struct dataplane *dataplane, struct port *port, uint16_t mtu,
	char reason[static TAP_REASON_SIZE])
{
	// All ports share their buffers, and one of AF_XDP must fit into a page.
	if (!reopen_is_possible(dataplane->config) ||
		ports_include(dataplane, CONFIG_PORT_AF_XDP)) {
		snprintf(reason, TAP_REASON_SIZE, "it needs all ports to be pci or af_packet");
		return API_TAP_MTU_PORT;
	}
	if (mtu > port->mtu_max) {
		snprintf(reason, TAP_REASON_SIZE, "the NIC takes %u at most", port->mtu_max);
		return API_TAP_MTU_PORT;
	}
	const struct footprint need = footprint_with(dataplane, port, mtu);
	if (need.ample_mib <= dataplane->config->dataplane.memory)
		return 0;
	snprintf(reason, TAP_REASON_SIZE, "it needs [dataplane] memory = %u or more",
		larger_buffers_advice(dataplane, &need));
	return API_TAP_MTU_MEMORY;
}

void tap_settings_choose_mtus(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		const uint16_t mtu = mtu_of_tap(port);
		char reason[TAP_REASON_SIZE];
		if (mtu <= port->mtu ||
			tap_settings_find_obstacle(dataplane, port, mtu, reason) != 0)
			continue;
		port->mtu = port->mtu_tried = mtu;
		port->mtu_fault = 0;
	}
}

bool tap_settings_give_up_mtus(struct dataplane *dataplane)
{
	bool any = false;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (port->has_kernel || port->mtu == RTE_ETHER_MTU)
			continue;
		port->mtu = RTE_ETHER_MTU;
		port->mtu_fault = API_TAP_MTU_MEMORY;
		any = true;
	}
	return any;
}

// Explains why a port is open without an MTU that had no obstacle.
static uint8_t explain_failure(const struct port *port, char reason[static TAP_REASON_SIZE])
{
	const bool memory = port->mtu_fault == API_TAP_MTU_MEMORY;
	snprintf(reason, TAP_REASON_SIZE, "%s",
		memory ? "the larger buffers did not fit into [dataplane] memory"
		       : "the NIC did not start with it");
	return memory ? API_TAP_MTU_MEMORY : API_TAP_MTU_PORT;
}

// A bifurcated port's interface keeps its MTU, because the kernel's traffic and a bond rely on it.
static void refuse_mtu(struct port *port, uint16_t mtu, uint8_t fault, const char *reason)
{
	if (!port->has_kernel) {
		interface_set_mtu(port->kernel_interface, port->mtu);
		dataplane_say(LOG_WARNING, "port %s: the MTU of %s is back at %u instead of %u: %s",
			port->name, port->kernel_interface, port->mtu, mtu, reason);
	} else if (port->mtu_fault != fault) {
		dataplane_say(LOG_WARNING, "port %s: it keeps the MTU %u, although %s has %u: %s",
			port->name, port->mtu, port->kernel_interface, mtu, reason);
	}
	port->mtu_fault = fault;
}

struct port *tap_settings_watch_mtus(struct dataplane *dataplane, bool can_open)
{
	struct port *growing = NULL;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		const uint16_t mtu = mtu_of_tap(port);
		char reason[TAP_REASON_SIZE];
		if (port_sits_on_interface(port->config))
			continue; // see interface_mtus.h
		if (!port->away && port->mtu >= port->mtu_tried)
			port->mtu_tried = 0;
		if (port->has_kernel && mtu <= port->mtu)
			port->mtu_fault = 0;
		if (mtu <= (port->config->type == CONFIG_PORT_PCI ? port->mtu : SMALL_BUFFER_MTU))
			continue;
		uint8_t fault = tap_settings_find_obstacle(dataplane, port, mtu, reason);
		// Each attempt interrupts the calls, and a network manager may repeat its setting.
		if (fault == 0 && mtu == port->mtu_tried)
			fault = explain_failure(port, reason);
		if (fault == 0 && can_open && !growing) {
			port->mtu_tried = mtu;
			growing = port;
		}
		if (fault != 0)
			refuse_mtu(port, mtu, fault, reason);
	}
	return growing;
}

// ---- filters ----

static void warn_of_filter(const struct port *port, const char *what, const char *effect)
{
	dataplane_say(LOG_WARNING,
		"port %s: the NIC did not take %s of %s, so %s. If it is a virtual function, set "
		"\"trust on\" for it on the host",
		port->name, what, port->kernel_interface, effect);
}

static void follow_filters(struct port *port)
{
	struct nic_filters *filters = &port->filters;
	const bool lacked_macs = filters->lacks_macs, lacked_vlans = filters->lacks_vlans;
	const int index = interface_index(port->kernel_interface);
	struct interface_filters wanted;
	if (multicast_follow(&port->multicast, port->id, port->kernel_interface) != 0)
		warn_of_filter(port, "all multicast groups", "IPv6 may be unreachable");
	if (index <= 0 || interface_filters_ask((uint32_t)index,
				  nic_filters_need_vlans(port->driver), &wanted) != 0)
		return;
	nic_filters_follow(filters, port->id, port->mac, &wanted);
	if (filters->lacks_macs && !lacked_macs)
		warn_of_filter(port, "all MAC addresses", "some are unreachable");
	if (filters->lacks_vlans && !lacked_vlans)
		warn_of_filter(port, "all VLANs", "some are unreachable");
}

void tap_settings_follow_filters(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (port->config->type != CONFIG_PORT_PCI || port_pci_health(port) != PORT_HEALTHY)
			continue;
		if (!port->config->bifurcated) {
			follow_filters(port);
		} else if (port_bifurcated_follow_macs(port)) {
			const struct steering_relay relay = ports_steering(dataplane);
			steering_update_isolated(&relay, p);
		}
	}
}

uint8_t tap_settings_faults(const struct port *port)
{
	return (uint8_t)(port->mtu_fault | (port->filters.lacks_macs ? API_TAP_MACS : 0) |
			 (port->filters.lacks_vlans ? API_TAP_VLANS : 0));
}
