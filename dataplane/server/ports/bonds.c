// SPDX-License-Identifier: BSD-3-Clause
// See bonds.h.

#include "dataplane/server/ports/bonds.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/server/say.h"
#include "dataplane/table/next_hops.h"
#include "lib/host/interface.h"

#include <errno.h>

static enum bonds_role role_of(const struct port *port, const struct interface_facts *facts)
{
	if (!interface_is_bonded(facts))
		return BONDS_ALONE;
	// An interface that was created again has no sockets until its port is reopened.
	const bool is_open = !port->away && facts->index == port->interface_index;
	return is_open && interface_bond_sends(facts) ? BONDS_SENDS : BONDS_WAITS;
}

static void tell(const struct port *port, const struct interface_facts *facts, enum bonds_role role)
{
	if (role == BONDS_ALONE)
		dataplane_say(LOG_NOTICE, "port %s: it has left its bond", port->name);
	else
		dataplane_say(LOG_NOTICE, "port %s: it %s for the bond %s", port->name,
			role == BONDS_SENDS ? "sends" : "does not send", facts->master);
}

static void follow(struct bonds *bonds, struct next_hops *next_hops, struct port *port)
{
	struct interface_facts facts;
	const int result = interface_link_facts(port->kernel_interface, &facts);
	if (result == -ENODEV) {
		facts = (struct interface_facts){0};
	} else if (result != 0) {
		bonds->polls = true;
		return;
	}
	const enum bonds_role role = role_of(port, &facts);
	bonds->polls |= role != BONDS_ALONE;
	next_hops_port_bond(next_hops, port->index, role == BONDS_SENDS ? facts.master : "");
	if (port->guard.settings)
		steer_guard_standby(&port->guard, role == BONDS_WAITS);
	if (role != bonds->roles[port->index])
		tell(port, &facts, role);
	bonds->roles[port->index] = role;
}

void bonds_tick(struct bonds *bonds, struct dataplane *dataplane, uint64_t now_ms)
{
	struct next_hops *next_hops = dataplane->next_hops;
	if (bonds->looked_ms != 0 && bonds->link_changes == next_hops->link_changes &&
		(!bonds->polls || now_ms - bonds->looked_ms < BONDS_LOOK_MS))
		return;
	bonds->looked_ms = now_ms;
	bonds->link_changes = next_hops->link_changes;
	for (unsigned p = 0; p < dataplane->port_count; p++) {
		struct port *port = &dataplane->ports[p];
		if (port->has_kernel && port->kernel_interface[0])
			follow(bonds, next_hops, port);
	}
}
