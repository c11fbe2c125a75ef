// SPDX-License-Identifier: BSD-3-Clause
// See interface_mtus.h.

#include "dataplane/server/interface_mtus.h"

#include "dataplane/api/messages.h"
#include "dataplane/port/interface.h"
#include "dataplane/port/kinds/on_interface.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/larger_buffers.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/server/reopen.h"
#include "dataplane/server/say.h"
#include "dataplane/table/next_hops.h"

#include <rte_mbuf.h>

#include <stdio.h>

static bool holds(const struct port *port, const struct footprint_port *shape)
{
	if (shape->type == CONFIG_PORT_AF_PACKET)
		return footprint_packet_frame(shape->mtu) <= port->frame_size;
	return footprint_room(shape) <= rte_pktmbuf_data_room_size(port->pools[0]);
}

static uint16_t find_limit(const struct port *port)
{
	struct footprint_port shape = ports_shape(port);
	do
		shape.mtu++;
	while (shape.mtu <= UINT16_MAX && holds(port, &shape));
	return (uint16_t)(shape.mtu - 1);
}

void interface_mtus_limit(const struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		if (!port->away)
			next_hops_port_limit(dataplane->next_hops, port->index,
				port_sits_on_interface(port->config) ? find_limit(port) : 0);
	}
}

// Returns the bit of enum api_tap and a reason if the ports cannot get new buffers, or else 0.
static uint8_t judge_new_buffers(const struct dataplane *dataplane, const struct port *port,
	const struct footprint_port *shape, char reason[static PORT_ERROR_SIZE])
{
	const struct footprint need = ports_footprint_with(dataplane, port->index, shape);
	if (ports_include(dataplane, CONFIG_PORT_AF_XDP) && !buffers_suit_xdp(need.room)) {
		snprintf(reason, PORT_ERROR_SIZE,
			"af_xdp ports cannot share such large buffers; lower the MTU, or use "
			"af_packet for them too");
		return API_TAP_MTU_PORT;
	}
	if (need.ample_mib > dataplane->config->dataplane.memory) {
		snprintf(reason, PORT_ERROR_SIZE,
			"larger buffers do not fit; set [dataplane] memory = %u or more, and "
			"restart "
			"relay-dataplane",
			larger_buffers_advice(dataplane, &need));
		return API_TAP_MTU_MEMORY;
	}
	if (!reopen_is_possible(dataplane->config)) {
		snprintf(reason, PORT_ERROR_SIZE,
			"another port cannot be opened again; restart relay-dataplane");
		return API_TAP_MTU_PORT;
	}
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *other = &dataplane->ports[p];
		const int result = other->away ? 0 : port_check(other->config, reason);
		if (result != 0 && !port_may_come(result))
			return API_TAP_MTU_PORT;
	}
	return 0;
}

// Returns false if the workers could not be started again.
static bool follow(struct dataplane *dataplane, struct port *port, uint32_t mtu)
{
	char reason[PORT_ERROR_SIZE];
	struct footprint_port shape = ports_shape(port);
	shape.mtu = mtu;
	if (holds(port, &shape)) {
		port->mtu_fault = 0;
		return true;
	}
	const int result = port_check(port->config, reason);
	if (port_may_come(result))
		return true;
	uint8_t fault = result ? API_TAP_MTU_PORT : 0;
	if (!fault && footprint_room(&shape) > dataplane->buffers.room)
		fault = judge_new_buffers(dataplane, port, &shape, reason);
	if (fault && fault != port->mtu_fault)
		dataplane_say(LOG_WARNING,
			"port %s loses the largest datagrams, because it cannot follow the MTU %u: "
			"%s",
			port->name, mtu, reason);
	port->mtu_fault = fault;
	if (fault)
		return true;
	dataplane_say(LOG_NOTICE, "port %s: its interface has the higher MTU %u; opening it again",
		port->name, mtu);
	return recovery_send_away_soon(dataplane, port);
}

bool interface_mtus_watch(struct dataplane *dataplane)
{
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		struct interface_facts facts;
		if (!port_sits_on_interface(port->config))
			continue;
		if (port->away)
			port->mtu_fault = 0;
		else if (!dataplane->recovery.absences[p].postponed &&
			 interface_link_facts(port->kernel_interface, &facts) == 0 &&
			 facts.index == port->interface_index &&
			 !follow(dataplane, port, facts.mtu))
			return false;
	}
	return true;
}
