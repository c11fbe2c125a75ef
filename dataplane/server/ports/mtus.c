// SPDX-License-Identifier: BSD-3-Clause
// See mtus.h.

#include "dataplane/server/ports/mtus.h"

#include "dataplane/port/kind.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/say.h"
#include "lib/host/interface.h"

#include <rte_common.h>

#include <errno.h>
#include <stdio.h>

// Has the port opened with this MTU. Returns as self_restart_ask does.
static int raise_mtu(struct dataplane *dataplane, struct port *port, uint16_t mtu, uint64_t now_ms,
	char obstacle[static PORT_ERROR_SIZE])
{
	struct life_restarts *restarts = &dataplane->self_restart.note.restarts;
	const struct life_wish wish = {LIFE_NEEDS_BUFFERS, mtu, 0};
	if (!port->kind->check_mtu) {
		snprintf(obstacle, PORT_ERROR_SIZE, "this type of port has a fixed MTU");
		return -EINVAL;
	}
	const int result = port->kind->check_mtu(port, mtu, obstacle);
	if (result)
		return result;
	// Each attempt interrupts the calls, and a network manager may repeat its setting.
	if (life_has_tried(restarts, port->index, wish)) {
		const bool memory = port->mtu_fault == API_TAP_MTU_MEMORY;
		snprintf(obstacle, PORT_ERROR_SIZE, "%s",
			memory ? "the larger buffers did not fit into [dataplane] memory"
			       : "the NIC did not start with it");
		return memory ? -ENOMEM : -EALREADY;
	}
	char cause[PORT_ERROR_SIZE];
	struct footprint_port shape = buffers_shape(port);
	shape.mtu = mtu;
	if (footprint_room(&shape) > dataplane->buffers.room) {
		snprintf(cause, sizeof(cause), "port %s: the MTU %u of %s needs larger buffers",
			port->name, mtu, port->kernel_interface);
		return self_restart_ask(
			dataplane, port, wish, &dataplane->fallback->reasons, cause, obstacle);
	}
	snprintf(cause, sizeof(cause), "%s has the higher MTU %u; opening the port again",
		port->kernel_interface, mtu);
	restarts->tried[port->index] = wish;
	port->mtu = mtu;
	port->mtu_fault = 0;
	recovery_report(dataplane, port, (struct port_fault){LIFE_IMPAIRED, cause}, now_ms);
	return 0;
}

void mtus_follow(struct dataplane *dataplane, struct port *port, uint64_t now_ms)
{
	struct interface_facts facts;
	char obstacle[PORT_ERROR_SIZE];
	if (port->away || dataplane->recovery.lives.ports[port->index].fault != LIFE_FINE ||
		!port->kernel_interface[0] ||
		interface_link_facts(port->kernel_interface, &facts) != 0)
		return;
	const uint16_t mtu = (uint16_t)RTE_MIN(facts.mtu, (uint32_t)UINT16_MAX);
	if (mtu <= port->mtu_limit) {
		if (port->has_kernel) // a TAP's warning stays, because its MTU was set back
			port->mtu_fault = 0;
		return;
	}
	const int result = raise_mtu(dataplane, port, mtu, now_ms, obstacle);
	if (result == 0 || result == -EAGAIN || port_may_come(result))
		return;
	const enum api_tap fault = result == -ENOMEM ? API_TAP_MTU_MEMORY : API_TAP_MTU_PORT;
	// A kernel interface keeps its MTU, because the kernel's traffic and a bond rely on it.
	if (!port->has_kernel) {
		interface_set_mtu(port->kernel_interface, port->mtu);
		dataplane_say(LOG_WARNING, "port %s: the MTU of %s is back at %u instead of %u: %s",
			port->name, port->kernel_interface, port->mtu, mtu, obstacle);
	} else if (fault != port->mtu_fault) {
		dataplane_say(LOG_WARNING,
			"port %s loses the largest datagrams, because it cannot follow the MTU %u: "
			"%s",
			port->name, mtu, obstacle);
	}
	port->mtu_fault = fault;
}
