// SPDX-License-Identifier: BSD-3-Clause
// Chooses the listen addresses that the chosen ports lead to; see choice.h.
#include "controlplane/machine/choice.h"

#include "lib/net/special_ranges.h"

#include <net/if_arp.h>
#include <string.h>

bool choice_is_private(const struct net_address *address)
{
	return special_range_denied(address, NULL);
}

const char *choice_external(const struct proposal_wish *wish, const struct net_address *address)
{
	const char *external = wish->external[address->family == NET_IPV6];
	return external[0] && choice_is_private(address) ? external : NULL;
}

bool choice_reaches(const struct choice *choice, const struct machine_address *address)
{
	if (choice->loopback)
		return special_range_loopback(&address->address);
	if (!address->lasting || (address->way_out && !choice_serves(choice, address->way_out)))
		return false;
	// A public address may lie on a loopback interface, with routes that lead to it. A private
	// one there, or on a bridge of containers, is somebody else's.
	return choice_serves(choice, address->interface) || !choice_is_private(&address->address);
}

enum place {
	PLACE_PORT,  // public, and reached by a port
	PLACE_OTHER, // public, on an interface that is no port
	PLACE_PRIVATE,
};

static enum place place_of(const struct machine *machine, const struct choice *choice,
	const struct machine_address *address)
{
	const struct machine_interface *on = machine_find_index(machine, address->interface);
	if (choice_is_private(&address->address))
		return PLACE_PRIVATE;
	// Any port leads to a loopback or dummy interface.
	return choice_serves(choice, address->interface) || !on ||
			       choice_serves(choice, on->lower) ||
			       on->facts.hardware != ARPHRD_ETHER ||
			       strcmp(on->facts.kind, "dummy") == 0
		       ? PLACE_PORT
		       : PLACE_OTHER;
}

static unsigned choose_listen_of(const struct machine *machine, const struct proposal_wish *wish,
	struct choice *choice, enum net_family family, enum place place)
{
	unsigned count = 0;
	for (size_t i = 0; i < machine->address_count && count < CHOICE_LISTEN_MAX; i++) {
		const struct machine_address *address = &machine->addresses[i];
		if (address->address.family != family ||
			place_of(machine, choice, address) != place ||
			!choice_reaches(choice, address))
			continue;
		choice->listen[choice->listen_count++] = address;
		count++;
		if (choice_external(wish, &address->address))
			break;
	}
	return count;
}

void choice_addresses(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	static const enum net_family families[] = {NET_IPV4, NET_IPV6};
	unsigned found = 0;
	for (int f = 0; f < 2; f++)
		found += choose_listen_of(machine, wish, choice, families[f], PLACE_PORT);
	// Not if the operator has named the ports: then their private addresses are meant.
	for (int f = 0, none = !found && !wish->interface_count; f < 2 && none; f++)
		found += choose_listen_of(machine, wish, choice, families[f], PLACE_OTHER);
	// Private ones serve behind 1:1 NAT, or where nothing else is there.
	for (int f = 0; f < 2; f++)
		if (wish->external[f][0] || !found)
			choose_listen_of(machine, wish, choice, families[f], PLACE_PRIVATE);
}
