// SPDX-License-Identifier: BSD-3-Clause
// A port on DPDK's TAP driver. The kernel's side of that TAP is the wire.

#include "dataplane/port/kinds/device.h"
#include "dataplane/port/kinds/table.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/port_error.h"
#include "lib/host/interface.h"

#include <stdio.h>
#include <string.h>

static int make(struct port *port, char error[static PORT_ERROR_SIZE])
{
	char arguments[DEVICE_ARGUMENTS_SIZE];
	snprintf(arguments, sizeof(arguments), "iface=%s", port->config->target);
	return device_add(port, "net_tap", arguments, error);
}

// The driver opens a queue's descriptor when the queue is set up.
static int receive(
	struct port *port, uint16_t queue, uint16_t size, char error[static PORT_ERROR_SIZE])
{
	struct descriptors before;
	descriptors_note(&before);
	const int result = device_receive(port, queue, size, error);
	port->wake[queue] = wake_by(descriptors_new(&before, DESCRIPTOR_TUN, 0));
	return result;
}

static int start(struct port *port, char error[static PORT_ERROR_SIZE])
{
	int result = device_start(port, PORT_DESCRIPTORS, receive, error);
	if (result)
		return result;
	lasting_add(port->wake[0].fd); // so the interface stays in its bridge
	// Both ends are born with one MAC. The kernel's end may be a bridge's port, which would
	// take frames for its own MAC as its own.
	uint8_t mac[6];
	memcpy(mac, port->mac, sizeof(mac));
	mac[5] ^= 1;
	result = interface_set_mac(port->config->target, mac);
	return result ? port_fail(error, port, result, "setting the MAC of its kernel side: %s",
				strerror(-result))
		      : 0;
}

// The driver cannot see an interface that has moved to another network namespace.
static bool has_link(const struct port *port)
{
	return interface_index(port->config->target) == 0 || device_has_link(port);
}

const struct port_kind port_tap = {
	.name = "tap",
	.make = make,
	.start = start,
	.close = device_remove,
	.has_link = has_link,
};
