// SPDX-License-Identifier: BSD-3-Clause
// Exception TAPs; see exception.h.

#include "dataplane/server/host/exception.h"

#include "dataplane/port/kind.h"
#include "dataplane/port/lasting.h"
#include "dataplane/port/port_error.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/say.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/worker/taps.h"
#include "lib/host/interface.h"
#include "lib/host/interface_link.h"

#include <rte_ethdev.h>

#include <linux/if_tun.h>
#include <net/if.h>
#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int add_queue(struct worker_machine *machine, const struct port *port)
{
	struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_MULTI_QUEUE};
	const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", port->kernel_interface);
	if (ioctl(fd, TUNSETIFF, &request) == 0)
		return taps_add(machine, port->index, fd);
	const int result = -errno;
	close(fd);
	return result;
}

// Tells if a TAP keeps its MAC, which the operator may have set. The NIC must take it for that.
static bool keeps_mac(const struct port *port, const struct interface_facts *tap)
{
	struct rte_ether_addr mac;
	memcpy(mac.addr_bytes, tap->mac, sizeof(mac.addr_bytes));
	// Setting even the same MAC would flush the kernel's neighbours.
	return memcmp(tap->mac, port->mac, sizeof(port->mac)) == 0 ||
	       (port->kind->on_bus && rte_eth_dev_mac_addr_add(port->id, &mac, 0) == 0);
}

static void warn_without_batches(const struct dataplane *dataplane, const struct port *port)
{
	int error = 0;
	for (unsigned w = 0; error == 0 && w < dataplane->worker_count; w++)
		error = dataplane->workers[w]->machine->taps->ring_error;
	if (error)
		dataplane_say(LOG_WARNING,
			"port %s: each frame of %s takes a system call, because io_setup failed: "
			"%s. "
			"Raise the sysctl fs.aio-max-nr, or allow io_setup(2) and io_submit(2)",
			port->name, port->kernel_interface, strerror(error));
}

int exception_open(const struct dataplane *dataplane, struct port *port)
{
	struct interface_facts facts;
	// Opening a TAP by name joins one that exists. Only the previous dataplane's may be joined.
	const bool exists = interface_facts(port->kernel_interface, &facts) == 0;
	int result = exists && !lasting_inherited() ? -EEXIST : 0;
	for (unsigned w = 0; result == 0 && w < dataplane->worker_count; w++)
		result = add_queue(dataplane->workers[w]->machine, port);
	if (result)
		return result;
	warn_without_batches(dataplane, port);
	port->tap_index = RTE_MAX(interface_index(port->kernel_interface), 0);
	lasting_add(dataplane->workers[0]->machine->taps->queues[port->index]);
	if (!exists || (!port->away && !keeps_mac(port, &facts)))
		result = interface_set_mac(port->kernel_interface, port->mac);
	if (result == 0 && !exists && port->mtu > RTE_ETHER_MTU) // it has restarted for that MTU
		result = interface_set_mtu(port->kernel_interface, port->mtu);
	if (result == 0)
		result = interface_set_up(port->kernel_interface);
	return result;
}

// Asks by index, because the TAP may have been renamed a moment ago.
static int query_tap(const struct port *port, struct interface_facts *out)
{
	uint32_t master;
	return port->tap_index ? interface_link_ask("", (uint32_t)port->tap_index, out, &master)
			       : -ENODEV;
}

bool exception_follow_name(const struct dataplane *dataplane, struct port *port)
{
	struct interface_facts tap;
	if (query_tap(port, &tap) != 0 || strcmp(tap.name, port->kernel_interface) == 0)
		return false;
	dataplane_say(LOG_NOTICE,
		"port %s: %s is now called %s; give the port kernel=%s before the next restart",
		port->name, port->kernel_interface, tap.name, tap.name);
	memcpy(port->kernel_interface, tap.name, sizeof(port->kernel_interface));
	next_hops_port(dataplane->next_hops, port->index, port->kernel_interface);
	return true;
}

int exception_renew_mac(
	const struct port *port, const uint8_t before[static 6], char error[static PORT_ERROR_SIZE])
{
	struct interface_facts tap;
	if (port->has_kernel || memcmp(before, port->mac, sizeof(port->mac)) == 0 ||
		query_tap(port, &tap) != 0 ||
		(memcmp(tap.mac, before, sizeof(tap.mac)) != 0 && keeps_mac(port, &tap)))
		return 0;
	const int result = interface_set_mac(tap.name, port->mac);
	return result ? port_fail(error, port, result, "setting the MAC of %s: %s", tap.name,
				strerror(-result))
		      : 0;
}

uint64_t exception_drops(const struct dataplane *dataplane)
{
	uint64_t sum = 0;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		const struct port *port = &dataplane->ports[p];
		struct interface_facts tap;
		if (!port->has_kernel && query_tap(port, &tap) == 0)
			sum += tap.tx_dropped;
	}
	return sum;
}

void exception_follow_link(const struct dataplane *dataplane, const struct port *port)
{
	int carrier =
		port_is_healthy(port) && (!port->kind->has_link || port->kind->has_link(port));
	// The kernel ignores a state that it has already.
	ioctl(dataplane->workers[0]->machine->taps->queues[port->index], TUNSETCARRIER, &carrier);
	// After any other link's event, the kernel delays ours by up to 1 s, and TCP backs off
	// meanwhile. Since Linux 6.8, a query of the link ends that delay.
	struct interface_facts tap;
	if (!carrier)
		query_tap(port, &tap);
}
