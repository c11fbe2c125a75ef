// SPDX-License-Identifier: BSD-3-Clause
// See on_interface.h.

#include "dataplane/port/kinds/on_interface.h"

#include "dataplane/port/port_error.h"
#include "lib/host/interface.h"
#include "lib/log/shell_word.h"

#include <net/if.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

int on_interface_check(struct port *port, enum interface_use use, struct interface_facts *facts,
	char error[static PORT_ERROR_SIZE])
{
	const bool is_own = port->kind->on_interface; // else DPDK has queues of its own on the NIC
	const int result =
		interface_facts(is_own ? port->config->target : port->config->kernel, facts);
	if (result == -ENODEV)
		return port_fail(error, port, result,
			"no such interface; \"ip link\" lists the interfaces of this network "
			"namespace");
	if (result)
		return port_fail(error, port, result, "querying the kernel about the interface: %s",
			strerror(-result));
	struct interface_verdict verdict =
		interface_verdict(facts, use, is_own ? port->config->queues : 0);
	if (verdict.judgement == INTERFACE_DOWN)
		return port_fail(error, port, -ENETDOWN, "%s", verdict.text);
	if (verdict.judgement == INTERFACE_REFUSED)
		return port_fail(error, port, -EINVAL, "%s", verdict.text);
	if (verdict.judgement == INTERFACE_WARNING)
		memcpy(port->warning, verdict.text, sizeof(port->warning));
	// The configuration may have an alternative name of it, routes never do.
	memcpy(port->kernel_interface, facts->name, sizeof(port->kernel_interface));
	port->interface_index = facts->index;
	port->mtu = (uint16_t)facts->mtu;
	return 0;
}

int on_interface_fail(char error[static PORT_ERROR_SIZE], const struct port *port, int result,
	const char *foreign)
{
	if (result == -EADDRINUSE)
		return port_fail(error, port, result,
			"another relay-dataplane serves this interface; stop it first");
	if (result == -EBUSY)
		return port_fail(error, port, result,
			"%s%.15s%s is attached to the interface, and does not belong "
			"to the relay; remove it (\"ip link set %s xdp off\", the same with "
			"xdpgeneric, or \"tc qdisc del "
			"dev %s clsact\") or choose another port type",
			foreign[0] ? "the program \"" : "a program", foreign,
			foreign[0] ? "\"" : "", SHELL_WORD(port->config->target),
			SHELL_WORD(port->config->target));
	if (result == -EPERM || result == -EACCES)
		return port_fail(error, port, result,
			"the kernel refused to load the steering program: %s; run as root "
			"(CAP_NET_ADMIN, CAP_NET_RAW, CAP_BPF and CAP_SYS_ADMIN)",
			strerror(-result));
	return port_fail(error, port, result, "steering program: %s", strerror(-result));
}

void on_interface_find_limit(struct port *port, bool (*holds)(const struct port *, unsigned mtu))
{
	port->mtu_limit = port->mtu;
	while (port->mtu_limit < UINT16_MAX && holds(port, port->mtu_limit + 1u))
		port->mtu_limit++;
}

struct port_fault on_interface_fault(const struct port *port, bool (*is_unbound)(int socket))
{
	bool deleted = interface_index(port->kernel_interface) != port->interface_index;
	for (uint16_t q = 0; is_unbound && !deleted && q < port->queues; q++)
		deleted = is_unbound(port->wake[q].fd);
	if (deleted)
		return (struct port_fault){LIFE_BROKEN, "its interface was deleted or renamed; "
							"waiting until the interface exists again"};
	if (port->displaced)
		return (struct port_fault){
			LIFE_BROKEN, "another program has replaced its steering program"};
	return (struct port_fault){};
}

void on_interface_tell_attached(struct port *port, int result, char notice[static PORT_ERROR_SIZE])
{
	port->displaced = result == -EBUSY || result == -EADDRINUSE;
	if (result == 0 || result == -ENODEV || port->displaced)
		return;
	snprintf(notice, PORT_ERROR_SIZE,
		"its steering program was removed from the interface; %s%s",
		result < 0 ? "attaching it again: " : "it is attached again",
		result < 0 ? strerror(-result) : "");
}

bool on_interface_is_renamed(const struct port *port, char name[static INTERFACE_NAME_SIZE])
{
	return if_indextoname((unsigned)port->interface_index, name) &&
	       strcmp(name, port->kernel_interface) != 0;
}

bool on_interface_is_missing(const struct port *port)
{
	char error[PORT_ERROR_SIZE];
	return port_may_come(port_check(port->config, error));
}

int on_interface_check_mtu(const struct port *port, uint16_t, char error[static PORT_ERROR_SIZE])
{
	return port_check(port->config, error); // the interface has that MTU already
}
