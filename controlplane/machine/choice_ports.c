// SPDX-License-Identifier: BSD-3-Clause
// Chooses the interfaces to serve on, and the fastest port that works on each; see choice.h.
#include "controlplane/machine/choice.h"

#include <linux/if_bonding.h>
#include <string.h>

bool choice_has_port(const struct choice *choice, int index)
{
	for (unsigned i = 0; i < choice->port_count; i++)
		if (choice->ports[i].interface->facts.index == index)
			return true;
	return false;
}

bool choice_serves(const struct choice *choice, int index)
{
	const struct machine_interface *interface = machine_find_index(choice->machine, index);
	for (unsigned i = 0; interface && i < choice->served_count; i++)
		if (choice->served[i].index == index ||
			(choice->served[i].with_vlans &&
				choice->served[i].index == interface->lower))
			return true;
	return false;
}

struct interface_verdict choice_verdict(const struct interface_facts *facts, int use)
{
	struct interface_verdict verdict = interface_verdict(facts, (enum interface_use)use, 0);
	if (use != INTERFACE_AF_XDP || verdict.judgement == INTERFACE_REFUSED)
		return verdict;
	struct interface_verdict doubt = interface_predict_xdp(facts);
	if (doubt.judgement == INTERFACE_FINE)
		return verdict;
	doubt.judgement = INTERFACE_REFUSED;
	return doubt;
}

const char *choice_why_not_whole(const struct machine_interface *interface)
{
	const struct interface_facts *facts = &interface->facts;
	if (interface->not_whole)
		return interface->not_whole;
	if (!interface->whole)
		return "it is not a PCI device";
	if (!interface->master)
		return NULL;
	if (!interface_is_bonded(facts))
		return "it is a member of another interface";
	if (!interface->bifurcated)
		return "the kernel needs it for the bond";
	if (facts->bond.mode == BOND_MODE_ACTIVEBACKUP)
		return "a pci port would also take the frames of a backup member";
	// A bifurcated port shares the interface with the kernel, as a packet socket does.
	return choice_verdict(facts, INTERFACE_AF_PACKET).judgement == INTERFACE_REFUSED
		       ? "the relay cannot follow its bond"
		       : NULL;
}

static bool takes_whole(const struct choice *choice, const struct machine_interface *interface)
{
	return choice->cards && !choice_why_not_whole(interface);
}

static bool refuse(
	struct choice *choice, const struct machine_interface *interface, const char *why)
{
	snprintf(choice->refusal, sizeof(choice->refusal), "%s: %s", interface->facts.name, why);
	return false;
}

// Gives the interface the fastest port that works, down to `slowest`. Returns false if none does.
static bool choose_port(struct choice *choice, const struct machine_interface *interface,
	enum interface_use slowest)
{
	struct chosen_port port = {.interface = interface,
		.whole = takes_whole(choice, interface) && !choice->sockets};
	bool works = choice->sockets || port.whole;
	if (choice_has_port(choice, interface->facts.index))
		return true;
	if (choice->port_count == CONFIG_PORTS_MAX)
		return refuse(choice, interface, "the relay has no room for another port");
	if (!works && choice->cards && strcmp(interface->facts.kind, "tun") == 0) {
		snprintf(choice->refusal, sizeof(choice->refusal),
			"%s is the TAP interface of a NIC that a running relay controls: stop the "
			"relay first (systemctl stop relay-dataplane)",
			interface->facts.name);
		return false;
	}
	// AF_XDP first: it is faster.
	const int fastest =
		choice->rights == MACHINE_MAY_XDP ? INTERFACE_AF_XDP : INTERFACE_AF_PACKET;
	for (int use = fastest; !works && use <= (int)slowest; use++) {
		const struct interface_verdict verdict = choice_verdict(&interface->facts, use);
		port.use = (enum interface_use)use;
		works = verdict.judgement != INTERFACE_REFUSED ||
			refuse(choice, interface, verdict.text);
	}
	if (works)
		choice->ports[choice->port_count++] = port;
	return works;
}

// Gives each member of the bond a port. If one member can have none, none gets one.
static bool choose_members(struct choice *choice, const struct machine_interface *bond)
{
	const unsigned before = choice->port_count;
	bool any = false;
	for (size_t i = 0; i < choice->machine->interface_count; i++) {
		const struct machine_interface *member = &choice->machine->interfaces[i];
		if (member->master != bond->facts.index)
			continue;
		any = true;
		if (!choose_port(choice, member, INTERFACE_AF_XDP)) {
			choice->port_count = before;
			return false;
		}
	}
	return any || refuse(choice, bond, "it has no member");
}

// Chooses the ports that carry the interface's packets. Returns false if there are none.
static bool choose_ports_for(struct choice *choice, const struct machine_interface *interface)
{
	const struct machine_interface *lower =
		machine_find_index(choice->machine, interface->lower);
	const struct machine_interface *base = lower ? lower : interface;
	char no_members[PROPOSAL_ERROR_SIZE] = "";
	if (!choice->sockets && choice->rights == MACHINE_MAY_XDP) {
		if (base->bifurcated && takes_whole(choice, base))
			return choose_port(choice, base, INTERFACE_AF_XDP);
		if (strcmp(base->facts.kind, "bond") == 0) {
			if (choose_members(choice, base))
				return true;
			memcpy(no_members, choice->refusal, sizeof(no_members));
		}
	}
	struct chosen_port *next = &choice->ports[choice->port_count];
	const bool works = choose_port(choice, interface, INTERFACE_AF_PACKET);
	if (next < &choice->ports[choice->port_count])
		memcpy(next->no_members, no_members, sizeof(no_members));
	return works;
}

// A member stands for its bond, and for the VLANs on that.
static void serve(struct choice *choice, const struct machine_interface *interface)
{
	const bool is_member = interface && interface_is_bonded(&interface->facts);
	if (is_member)
		interface = machine_find_index(choice->machine, interface->master);
	if (interface && !choice_serves(choice, interface->facts.index) &&
		choice->served_count < CHOICE_SERVED_MAX && choose_ports_for(choice, interface))
		choice->served[choice->served_count++] =
			(struct served){interface->facts.index, is_member};
}

void choice_ports(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	bool has_way_out = false;
	for (size_t i = 0; i < machine->address_count; i++)
		has_way_out |= machine->addresses[i].way_out != 0;
	for (size_t i = 0; i < wish->interface_count; i++)
		serve(choice, machine_find(machine, wish->interfaces[i]));
	for (size_t i = 0; !wish->interface_count && i < machine->address_count; i++) {
		const struct machine_address *address = &machine->addresses[i];
		// Without a way to the Internet it is a network of its own, all of it.
		if (address->lasting)
			serve(choice, machine_find_index(machine,
					      has_way_out ? address->way_out : address->interface));
	}
}
