// SPDX-License-Identifier: BSD-3-Clause
// Makes the choices of choice.h in their order, and says what a proposal lacks.
#include "controlplane/machine/proposal.h"

#include "controlplane/machine/choice.h"
#include "controlplane/machine/proposal_text.h"

#include <errno.h>
#include <net/if_arp.h>
#include <string.h>
#include <sys/param.h>

static void choose_as(const struct machine *machine, const struct proposal_wish *wish, bool sockets,
	struct choice *choice)
{
	memset(choice, 0, sizeof(*choice));
	const struct machine_interface *only =
		wish->interface_count == 1 ? machine_find(machine, wish->interfaces[0]) : NULL;
	choice->machine = machine;
	choice->cards = wish->cards;
	choice->rights = MAX(machine->rights, wish->fastest);
	choice->keeps_type = wish->fastest != MACHINE_MAY_XDP;
	choice->loopback = only && only->facts.hardware == ARPHRD_LOOPBACK;
	choice->sockets = sockets || choice->loopback || choice->rights == MACHINE_MAY_SOCKET;
	choice_ports(machine, wish, choice);
	choice_addresses(machine, wish, choice);
}

static struct firewall_finding judge_firewall(const struct machine *machine,
	const struct proposal_wish *wish, const struct choice *choice)
{
	struct firewall_subject subject = firewall_subject_of(machine, wish->kept);
	struct net_address addresses[CHOICE_ADDRESSES_MAX + CONFIG_LISTEN_MAX];

	if (wish->kept && config_own_count(wish->kept) > 0)
		return firewall_judge(machine, &subject);
	subject.addresses = addresses;
	subject.address_count = 0;
	for (unsigned i = 0; i < choice->listen_count; i++)
		addresses[subject.address_count++] = choice->listen[i]->address;
	for (unsigned i = 0; i < wish->named_count && i < CONFIG_LISTEN_MAX; i++)
		addresses[subject.address_count++] = wish->named[i];
	return firewall_judge(machine, &subject);
}

static void choose(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	choose_as(machine, wish, false, choice);
	if (choice->sockets || wish->cards || wish->keeps_ports)
		return;
	const struct firewall_finding finding = judge_firewall(machine, wish, choice);
	if (!firewall_needs_sockets(&finding))
		return;
	choose_as(machine, wish, true, choice);
	choice->firewall = finding;
}

enum proposal_lack proposal_lacks_external(
	const struct machine *machine, const struct proposal_wish *wish, enum net_family family)
{
	struct choice choice;
	bool reached = false; // by any family
	choose(machine, wish, &choice);
	if (choice.loopback)
		return PROPOSAL_LACKS_NOTHING;
	for (unsigned i = 0; i < choice.listen_count; i++) {
		const struct net_address *address = &choice.listen[i]->address;
		if (choice_is_private(address) && !choice_external(wish, address))
			continue;
		if (address->family == family)
			return PROPOSAL_LACKS_NOTHING;
		reached = true;
	}
	for (size_t i = 0; i < machine->address_count; i++) {
		const struct machine_address *address = &machine->addresses[i];
		// Beside a family that works, only an address with a way out can be behind a NAT.
		if (address->address.family == family && choice_is_private(&address->address) &&
			choice_reaches(&choice, address) && (!reached || address->way_out))
			return reached ? PROPOSAL_LACKS_FAMILY : PROPOSAL_LACKS_ALL;
	}
	return PROPOSAL_LACKS_NOTHING;
}

const char *proposal_lacks_rights(const struct machine *machine, const struct proposal_wish *wish)
{
	struct choice choice;
	choose(machine, wish, &choice);
	if (choice.loopback || choice.keeps_type || choice.rights == MACHINE_MAY_XDP)
		return NULL;
	return "af_xdp would be faster, but is not permitted: run setup and the relay as root, and "
	       "give a container NET_ADMIN, NET_RAW, BPF, PERFMON, SYS_ADMIN and IPC_LOCK";
}

int proposal_write(const struct machine *machine, const struct proposal_wish *wish, FILE *out,
	char error[static PROPOSAL_ERROR_SIZE])
{
	struct choice choice;
	for (size_t i = 0; i < wish->interface_count; i++)
		if (!machine_find(machine, wish->interfaces[i])) {
			snprintf(error, PROPOSAL_ERROR_SIZE,
				"there is no interface %s; see \"ip -br link\"",
				wish->interfaces[i]);
			return -ENODEV;
		}
	choose(machine, wish, &choice);
	if (!choice.port_count || !choice.listen_count) {
		snprintf(error, PROPOSAL_ERROR_SIZE, "%s",
			choice.port_count
				? "no interface has an address that clients could use: add one "
				  "with \"ip address add ADDRESS/LENGTH dev INTERFACE\""
			: choice.refusal[0] ? choice.refusal
					    : "no interface with an address leads to clients: see "
					      "\"ip address\" and \"ip route\"");
		return -ENODEV;
	}
	if (choice_resources(machine, wish, &choice) != 0) {
		snprintf(error, PROPOSAL_ERROR_SIZE, "out of memory");
		return -ENOMEM;
	}
	proposal_text_write(machine, wish, &choice, out);
	return 0;
}
