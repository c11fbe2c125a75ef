// SPDX-License-Identifier: BSD-3-Clause
// See port.h.

#include "dataplane/port/port.h"

#include "dataplane/port/kind.h"
#include "lib/host/interface_link.h"

#include <rte_ethdev.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

// The smallest buffer holds 2,048 bytes, with two VLAN tags.
constexpr uint16_t SMALL_BUFFER_MTU = 2026;

void port_name(const struct config_port *config, char name[static PORT_NAME_SIZE])
{
	snprintf(name, PORT_NAME_SIZE, "%s%s%.50s", port_kind_of(config)->name,
		config->target[0] ? ":" : "", config->target);
}

int port_check(const struct config_port *config, char error[static PORT_ERROR_SIZE])
{
	struct port port;
	port_init(&port, config, 0, 1);
	return port.kind->check ? port.kind->check(&port, error) : 0;
}

bool port_may_come(int result)
{
	return result == -ENODEV || result == -ENETDOWN || result == -ERESTART;
}

void port_init(
	struct port *port, const struct config_port *config, unsigned index, unsigned workers)
{
	memset(port, 0, sizeof(*port));
	port->config = config;
	port->kind = port_kind_of(config);
	port->index = (uint16_t)index;
	port->queues = (uint16_t)(config->queues ? config->queues : workers);
	port->has_kernel = port->kind->has_kernel;
	port->mtu = RTE_ETHER_MTU;
	port->mtu_max = PORT_MTU_MAX;
	port->mtu_limit = SMALL_BUFFER_MTU;
	port->steering = STEER_HANDLES_NONE;
	port->guard = steer_guard_none();
	port->kept = STEER_KEPT_NONE;
	for (unsigned q = 0; q < PORT_QUEUES_MAX; q++)
		port->wake[q] = wake_by(-1);
	port_name(config, port->name);
	const char *interface = port->kind->on_interface ? config->target : config->kernel;
	if (interface[0] || port->has_kernel)
		snprintf(
			port->kernel_interface, sizeof(port->kernel_interface), "%.15s", interface);
	else
		snprintf(port->kernel_interface, sizeof(port->kernel_interface), "relay%u", index);
}

void port_reset(struct port *port, unsigned workers)
{
	const struct port before = *port;
	port_init(port, before.config, before.index, workers);
	port->sleeps = before.sleeps;
	port->may_lock = before.may_lock;
	port->without_program = before.without_program;
	port->steering = before.steering;
	port->guard = before.guard;
	port->kept = before.kept;
	port->away = before.away;
	port->hold = before.hold;
	port->stalls = before.stalls;
	port->nic_stall.history = before.nic_stall.history;
	port->tap_index = before.tap_index;
	port->mtu = before.mtu;
	port->mtu_fault = before.has_kernel ? 0 : before.mtu_fault;
	port->pooled_queues = before.pooled_queues;
	port->deep_rings = before.deep_rings;
	port->card = before.card;
	memcpy(port->kernel_interface, before.kernel_interface, sizeof(port->kernel_interface));
	memcpy(port->queue_owner, before.queue_owner, sizeof(port->queue_owner));
	memcpy(port->driver, before.driver, sizeof(port->driver));
	memcpy(port->mac, before.mac, sizeof(port->mac));
	memcpy(port->ways.way, before.ways.way, sizeof(port->ways.way));
	port->ways.plan = before.ways.plan;
}

int port_prepare(
	struct port *port, const struct steer_config *steer, char error[static PORT_ERROR_SIZE])
{
	return port->kind->prepare && !port->without_program
		       ? port->kind->prepare(port, steer, error)
		       : 0;
}

int port_make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	return port->kind->make ? port->kind->make(port, error) : 0;
}

// Returns how many frames the NIC of a kernel interface has missed since the last call. Some
// drivers set their counter back when they reset the NIC.
static uint64_t count_nic_missed(struct port *port)
{
	struct interface_facts facts = {0};
	uint32_t master;
	if (!port->kind->on_interface ||
		interface_link_ask(port->config->target, 0, &facts, &master))
		return 0;
	const uint64_t before = facts.rx_missed < port->nic_missed ? 0 : port->nic_missed;
	port->nic_missed = facts.rx_missed;
	return facts.rx_missed - before;
}

int port_start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	const int result = port->kind->start ? port->kind->start(port, error) : 0;
	count_nic_missed(port);
	return result;
}

uint64_t port_ring_drops(struct port *port)
{
	for (uint16_t q = 0; port->started && q < port->queues; q++)
		if (port->packet_ring[q].receive)
			port->ring_drops += packet_ring_count_drops(port->wake[q].fd);
	if (port->started)
		port->ring_drops += count_nic_missed(port);
	return port->ring_drops;
}

bool port_is_healthy(const struct port *port)
{
	return !port->away && (!port->kind->is_healthy || port->kind->is_healthy(port));
}

void port_close(struct port *port)
{
	steering_leave(&port->ways);
	isolated_rules_destroy(&port->ways.isolated);
	if (port->started)
		rte_eth_dev_stop(port->id);
	if (port->kind->close)
		port->kind->close(port);
	port->made = port->started = false;
	port->device[0] = '\0';
}

bool port_release(struct port *port)
{
	return !port->kind->release || port->kind->release(port);
}

void port_end(struct port *port, bool successor)
{
	if (!port->kind)
		return;
	port_close(port);
	if (!successor && port->kept.sockets >= 0)
		steer_detach(port->config->target, &port->kept);
	steer_handles_close(&port->steering);
	if (port->guard.settings)
		steer_guard_close(&port->guard);
	steer_kept_close(&port->kept);
}
