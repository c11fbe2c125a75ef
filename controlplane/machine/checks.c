// SPDX-License-Identifier: BSD-3-Clause
// The checks of checks.h.
#include "controlplane/machine/checks.h"

#include "controlplane/machine/entrance.h"
#include "controlplane/machine/firewall.h"
#include "controlplane/machine/local_ports.h"
#include "controlplane/machine/sockets.h"
#include "lib/crypto/cpu.h"
#include "lib/host/architecture.h"
#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"
#include "lib/wire/stun_ports.h"
#include "lib/log/advice.h"

#include <linux/if_arp.h>
#include <linux/if_bonding.h>
#include <stdio.h>
#include <string.h>

enum { HUGEPAGE_MIB = 2 };

// ---- ports ----

static bool sits_on_interface(const struct config_port *port)
{
	return port->type == CONFIG_PORT_AF_XDP || port->type == CONFIG_PORT_AF_PACKET;
}

// Returns true if the kernel routes, filters and assigns ports for the relay.
static bool uses_sockets(const struct config *config)
{
	return config->dataplane.port_count > 0 &&
	       config->dataplane.ports[0].type == CONFIG_PORT_SOCKET;
}

static bool has_members(const struct machine *machine, const struct machine_interface *interface)
{
	for (size_t i = 0; i < machine->interface_count; i++)
		if (machine->interfaces[i].master == interface->facts.index)
			return true;
	return false;
}

// starting: also of interfaces that are down or not there. The running relay follows these by
// events.
static void check_ports(const struct machine *machine, const struct config *config, bool starting,
	struct warnings *warnings)
{
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const struct config_port *port = &config->dataplane.ports[i];
		const struct machine_interface *interface = machine_find(machine, port->target);
		bool xdp = port->type == CONFIG_PORT_AF_XDP;
		const char *type = xdp ? "af_xdp" : "af_packet";
		if (!sits_on_interface(port))
			continue;
		if (!interface) {
			if (starting)
				status_warn_priority(warnings, LOG_ERR,
					"port %s:%s: there is no such interface; see \"ip -br "
					"link\"",
					type, port->target);
			continue;
		}
		struct interface_verdict verdict = interface_verdict(&interface->facts,
			xdp ? INTERFACE_AF_XDP : INTERFACE_AF_PACKET, port->queues);
		if (verdict.judgement != INTERFACE_FINE &&
			(verdict.judgement == INTERFACE_DOWN) == starting)
			status_warn_priority(warnings,
				verdict.judgement == INTERFACE_WARNING ? LOG_WARNING : LOG_ERR,
				"port %s:%s: %s", type, port->target, verdict.text);
		if (!xdp || verdict.judgement == INTERFACE_REFUSED)
			continue;
		// A driver's refusal shows at the start. A virtual function may come later.
		verdict = interface_predict_xdp(&interface->facts);
		const bool passed_by = verdict.judgement == INTERFACE_WARNING;
		if (starting ? verdict.judgement == INTERFACE_REFUSED
			     : passed_by && has_members(machine, interface))
			status_warn_priority(warnings, LOG_ERR, "port af_xdp:%s: %s", port->target,
				verdict.text);
	}
}

// Tells if the configuration has a port on the interface.
static bool has_port(const struct config *config, const struct machine_interface *interface)
{
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const struct config_port *port = &config->dataplane.ports[i];
		char name[CONFIG_PATH_SIZE];
		if (sits_on_interface(port) || port->kernel[0])
			snprintf(name, sizeof(name), "%s",
				sits_on_interface(port) ? port->target : port->kernel);
		else
			snprintf(name, sizeof(name), "relay%u", i);
		// The NIC is bifurcated, or the dataplane falls back to its interface.
		if (port->type == CONFIG_PORT_PCI && strcmp(port->target, interface->bus) == 0)
			return true;
		if (strcmp(name, interface->facts.name) == 0)
			return true;
	}
	return false;
}

// Returns a member of the interface that has a port, or NULL.
static const struct machine_interface *member_with_port(const struct machine *machine,
	const struct config *config, const struct machine_interface *interface)
{
	for (size_t i = 0; i < machine->interface_count; i++) {
		const struct machine_interface *member = &machine->interfaces[i];
		if (member->master == interface->facts.index && has_port(config, member))
			return member;
	}
	return NULL;
}

// Tells if the interface needs no further port: it has one, or is a VLAN on an interface with one.
// A port on a member counts too. It serves for a bond, and any other is refused with a remedy.
static bool is_covered(const struct machine *machine, const struct config *config,
	const struct machine_interface *interface)
{
	const struct machine_interface *lower = machine_find_index(machine, interface->lower);
	return has_port(config, interface) || member_with_port(machine, config, interface) ||
	       (lower && (has_port(config, lower) || member_with_port(machine, config, lower)));
}

// ---- bonds ----

// Tells if LACP keeps a member with a link from sending.
static bool is_left_out(const struct interface_facts *facts)
{
	return facts->bond.mode == BOND_MODE_8023AD && facts->carrier &&
	       !interface_bond_sends(facts);
}

// Tells if a pci line serves the member together with another port of its ConnectX.
static bool shares_port(const struct machine *machine, const struct config *config,
	const struct machine_interface *member)
{
	for (unsigned p = 0; p < config->dataplane.port_count; p++) {
		const struct config_port *port = &config->dataplane.ports[p];
		for (size_t i = 0; port->type == CONFIG_PORT_PCI && i < machine->interface_count;
			i++) {
			const struct machine_interface *sibling = &machine->interfaces[i];
			if (machine_are_siblings(member, sibling) &&
				(strcmp(port->target, sibling->bus) == 0 ||
					strcmp(port->target, member->bus) == 0))
				return true;
		}
	}
	return false;
}

static void check_bonds(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	for (size_t i = 0; i < machine->interface_count; i++) {
		const struct machine_interface *member = &machine->interfaces[i];
		const struct interface_facts *facts = &member->facts;
		const struct machine_interface *bond = machine_find_index(machine, member->master);
		if (!bond || !interface_is_bonded(facts) || has_port(config, bond) ||
			!member_with_port(machine, config, bond))
			continue;
		const bool shares = shares_port(machine, config, member);
		if (shares && !facts->carrier) // the dataplane's port has only the bond's link
			status_warn(warnings,
				"%s, a member of the bond %s, has no link: check its cable and the "
				"device at the other end",
				facts->name, facts->master);
		else if (!shares && !has_port(config, member))
			status_warn(warnings,
				"%s is a member of the bond %s, but not a dataplane port, so its "
				"packets take the kernel's slow path: add \"port = af_xdp:%s\" and "
				"restart relay-dataplane",
				facts->name, facts->master, facts->name);
		else if (is_left_out(facts))
			status_warn(warnings,
				"%s has a link, but LACP keeps the bond %s from sending by it: see "
				"/proc/net/bonding/%s, and check the switch's port",
				facts->name, facts->master, facts->master);
	}
}

// ---- addresses ----

// Returns the name of the interface on which a port would serve for this one.
static const char *place_for_port(
	const struct machine *machine, const struct machine_interface *interface)
{
	const int below = interface->lower ? interface->lower : interface->facts.index;
	for (size_t i = 0; i < machine->interface_count; i++)
		if (machine->interfaces[i].master == below &&
			interface_is_bonded(&machine->interfaces[i].facts))
			return machine->interfaces[i].facts.name;
	return interface->facts.name;
}

static void check_ways(const struct machine *machine, const struct config *config, unsigned index,
	struct warnings *warnings)
{
	const struct net_address *listen = &config->address.listen[index];
	const struct machine_address *address = machine_find_address(machine, listen);
	char text[NET_ADDRESS_TEXT_SIZE];
	if (!address || uses_sockets(config))
		return;
	const struct machine_interface *out = machine_find_index(machine, address->way_out);
	const struct machine_interface *in = machine_find_index(machine, address->interface);
	net_address_format(listen, text);
	if (out && !is_covered(machine, config, out)) {
		// told: a listen address
		status_warn(warnings,
			"replies from %s to the Internet leave by %s, which is not a "
			"dataplane port, so they take the kernel's slow path: add \"port = "
			"af_xdp:%s\" and restart relay-dataplane, or change the route (ip "
			"route, ip rule)",
			text, out->facts.name, place_for_port(machine, out));
		return;
	}
	// An address on a loopback or dummy interface is reached by any port. So is an entrance.
	if (in && in->facts.hardware == ARPHRD_ETHER && strcmp(in->facts.kind, "dummy") != 0 &&
		strcmp(in->facts.name, ENTRANCE_LINK) != 0 && !is_covered(machine, config, in))
		// told: a key and its address
		status_warn(warnings,
			"[address] %s %s is on %s, which is not a dataplane port: add \"port = "
			"af_xdp:%s\" and restart relay-dataplane, or use an address of a "
			"dataplane port",
			config_key_of_address(config, index), text, in->facts.name,
			place_for_port(machine, in));
}

// Clients on the Internet cannot reach an address of a private network.
static void check_external(const struct config *config, struct warnings *warnings)
{
	for (unsigned i = 0; i < config->address.listen_count; i++) {
		char text[NET_ADDRESS_TEXT_SIZE];
		const char *name = NULL;
		if (config->address.external[i].family != NET_UNSPECIFIED ||
			config->address.external_name[i][0] != 0 ||
			special_range_loopback(&config->address.listen[i]) ||
			config_role_of(config, i) == CONFIG_ROLE_UNLISTED ||
			!special_range_denied(&config->address.listen[i], &name))
			continue;
		const enum config_role role = config_role_of(config, i);
		net_address_format(&config->address.listen[i], text);
		status_warn(warnings,
			"[address] listen %s is not reachable from the Internet (%s): if clients "
			"come from there, set listen = %s%s external=PUBLIC-ADDRESS",
			text, name, text,
			role == CONFIG_ROLE_HOME       ? " home"
			: role == CONFIG_ROLE_ENTRANCE ? " entrance"
						       : "");
	}
}

// Each machine of a site would have other letters, and would accept the same token once.
static void check_shared_store(const struct config *config, struct warnings *warnings)
{
	if (config->address.listen_count > config_own_count(config) &&
		!config->store.rados.pool[0] &&
		(config->services.enabled || config_uses_tokens(config)))
		status_warn(warnings,
			"each machine of this site keeps its own letters (offline messages) and "
			"spent tokens: to share them in Ceph, set [store] rados and [services] "
			"enabled = yes, restart relay-controlplane, then run relayctl store move "
			"on the first machine");
}

static void check_present(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	for (unsigned i = 0; i < config_own_count(config); i++) {
		char text[NET_ADDRESS_TEXT_SIZE];
		if (!machine_find_address(machine, &config->address.listen[i]))
			status_warn_priority(warnings, LOG_ERR,
				"[address] listen %s is on no interface of this host: add the "
				"address (ip address add) or correct the configuration",
				net_address_format(&config->address.listen[i], text));
	}
}

// ---- UDP ports ----

static bool is_served(const struct config *config, uint16_t port)
{
	return port == config->address.port || port == config->address.alternate_port ||
	       stun_ports_contain(config->address.port, config->address.stun_ports, port);
}

// Tells if other programs get their datagrams at relayed ports. With `auto`, that takes the XDP or
// tc program on each network port.
static bool shares_ports(const struct config *config)
{
	bool steered = true;
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const enum config_port_type type = config->dataplane.ports[i].type;
		steered &= type == CONFIG_PORT_AF_XDP || type == CONFIG_PORT_AF_PACKET;
	}
	return config->guard.unallocated == CONFIG_UNALLOCATED_KERNEL ||
	       (config->guard.unallocated == CONFIG_UNALLOCATED_AUTO && steered);
}

static void check_sockets(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	uint16_t served = 0, relayed = 0;
	unsigned relayed_count = 0;
	for (size_t i = 0; i < machine->socket_count; i++) {
		const struct net_endpoint *socket = &machine->sockets[i];
		if (!sockets_meet(socket, config->address.listen, config->address.listen_count))
			continue;
		if (is_served(config, socket->port) && (!served || socket->port < served))
			served = socket->port;
		if (socket->port >= config->address.relay_first &&
			socket->port <= config->address.relay_last &&
			!special_range_loopback(&socket->address)) {
			relayed_count++;
			if (!relayed || socket->port < relayed)
				relayed = socket->port;
		}
	}
	if (served)
		status_warn(warnings,
			"another program has a socket on the relay's UDP port %u, perhaps another "
			"TURN server, which keeps relay-dataplane from starting: find it with \"ss "
			"-lunp sport = :%u\" and stop it %s",
			served, served,
			ADVICE("(Debian's coturn: systemctl disable --now coturn)", "on the host"));
	if (relayed && !shares_ports(config) && !uses_sockets(config))
		// told: ports of this machine's own programs
		status_warn(warnings,
			"%u sockets of other programs use relayed ports and get no packets from "
			"the network (lowest port: %u): find the program with \"ss -lunp sport = "
			":%u\", then change its port or [address] relay-ports, or set [guard] "
			"unallocated = kernel and restart relay-dataplane",
			relayed_count, relayed, relayed);
}

static void check_local_range(const struct machine *machine, const char *what, unsigned first,
	unsigned last, struct warnings *warnings)
{
	unsigned overlap = local_ports_overlap(
		machine->local_ports, machine->reserved_ports, (uint16_t)first, (uint16_t)last);
	if (overlap)
		status_warn(warnings,
			"the host's own connections may take %u of the %s ports and would not "
			"get their answers: reserve them with \"relayctl config reserve\", or add "
			"%u-%u to sysctl net.ipv4.ip_local_reserved_ports",
			overlap, what, first, last);
}

static void check_local_ports(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	if (machine->masquerades && config->guard.unallocated == CONFIG_UNALLOCATED_DROP)
		status_warn(warnings,
			"containers behind this machine's NAT do not receive replies that arrive "
			"on relayed ports: remove \"unallocated = drop\" from [guard], then "
			"restart relay-dataplane");
	if (!shares_ports(config))
		check_local_range(machine, "relayed", config->address.relay_first,
			config->address.relay_last, warnings);
	if (config->address.stun_ports)
		check_local_range(machine, "STUN", stun_ports_first(config->address.port),
			stun_ports_last(config->address.port, config->address.stun_ports),
			warnings);
}

// ---- memory, CPUs ----

struct footprint machine_footprint(const struct machine *machine, const struct config *config)
{
	struct footprint_port ports[CONFIG_PORTS_MAX] = {0};
	for (unsigned i = 0; i < config->dataplane.port_count; i++) {
		const struct config_port *port = &config->dataplane.ports[i];
		const struct machine_interface *interface =
			sits_on_interface(port) ? machine_find(machine, port->target) : NULL;
		ports[i] = footprint_port_of(config, i, interface ? &interface->facts : NULL);
	}
	return footprint_of(config, ports);
}

static void check_footprint(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	const struct footprint need = machine_footprint(machine, config);
	const unsigned memory = config->dataplane.memory;
	if (memory < need.least_mib)
		status_warn_priority(warnings, LOG_ERR,
			"the configured memory is %u MiB, but packet buffers and tables need %u "
			"MiB: set [dataplane] memory = %u",
			memory, need.least_mib, need.ample_mib);
	else if (memory < need.ample_mib && need.cards)
		status_warn(warnings,
			"%u MiB of memory is too little to give each packet buffer its own page, "
			"so drivers have to copy each packet: set [dataplane] memory = %u",
			memory, need.ample_mib);
}

static void check_memory(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	unsigned memory = config->dataplane.memory;
	if (!machine->memory_mib || machine->dataplane_runs)
		return;
	if (config->dataplane.hugepages == CONFIG_YES && machine->hugepages * HUGEPAGE_MIB < memory)
		status_warn_priority(warnings, LOG_ERR,
			"[dataplane] requires hugepages, but only %u MiB of them are free and %u "
			"MiB are needed: reserve more with \"" ARCHITECTURE_RESERVE_HUGEPAGES
			"\", or set "
			"hugepages = auto",
			machine->hugepages * HUGEPAGE_MIB, memory,
			machine->hugepages_used + (memory + HUGEPAGE_MIB - 1) / HUGEPAGE_MIB);
	else if (machine->hugepages * HUGEPAGE_MIB < memory && machine->memory_mib < memory)
		status_warn_priority(warnings, LOG_ERR,
			"the configured memory is %u MiB, but only %llu MiB are free on this "
			"machine: lower [dataplane] memory",
			memory, (unsigned long long)machine->memory_mib);
}

static void check_cores(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	struct port_set online = {0}; // the kernel lists CPUs in the same format as ports

	port_set_parse(&online, machine->online_cpus);
	for (unsigned i = 0; machine->online_cpus[0] && i < config->dataplane.core_count; i++) {
		const unsigned core = config->dataplane.cores[i];
		if (port_set_has(&online, core))
			continue;
		status_warn_priority(warnings, LOG_ERR,
			"[dataplane] cores names core %u, which this machine does not have, so the "
			"dataplane cannot start here: remove that line, or choose among %.200s",
			core, machine->online_cpus);
		return;
	}
}

static void check_cpus(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	if (config->dataplane.idle == CONFIG_IDLE_POLL && machine->cpus &&
		machine->cpus < config->dataplane.workers + 1)
		status_warn(warnings,
			"%u CPUs are too few for %u workers that poll continuously, plus the main "
			"thread: lower [dataplane] workers, or set idle = sleep",
			machine->cpus, config->dataplane.workers);
	if (machine->lacks_clmul && config->federation.mode != CONFIG_FEDERATION_OFF)
		status_warn(warnings, "no trunks to other relays: %s", CPU_LACKS_CLMUL);
}

static void check_firewall(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	struct firewall_subject subject = firewall_subject_of(machine, config);
	struct firewall_finding finding = firewall_judge(machine, &subject);
	if (!uses_sockets(config))
		firewall_warn(&finding, warnings);
	if (finding.effect == FIREWALL_UNKNOWN && !uses_sockets(config) &&
		!config->guard.block_count)
		status_warn(warnings,
			"this machine's firewall does not see the relay's packets, and its rules "
			"are unreadable or too many to check: if they name addresses, set "
			"[dataplane] port = socket, or use [guard] block or \"relayctl guard "
			"block\"");
	if (firewall_needs_sockets(&finding) || !machine->coturn_user)
		return;
	subject.user = machine->coturn_user;
	finding = firewall_judge(machine, &subject);
	if (firewall_needs_sockets(&finding))
		status_warn(warnings,
			"%s, but only for the user turnserver, and the relay does not run as that "
			"user: move the rule to [peers] deny",
			finding.text);
}

void machine_check(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	check_ports(machine, config, false, warnings);
	check_bonds(machine, config, warnings);
	for (unsigned i = 0; i < config->address.listen_count; i++)
		check_ways(machine, config, i, warnings);
	check_external(config, warnings);
	check_shared_store(config, warnings);
	if (uses_sockets(config))
		return;
	check_sockets(machine, config, warnings);
	check_local_ports(machine, config, warnings);
}

void machine_check_start(
	const struct machine *machine, const struct config *config, struct warnings *warnings)
{
	check_ports(machine, config, true, warnings);
	check_present(machine, config, warnings);
	if (uses_sockets(config) && !machine->dataplane_runs)
		check_sockets(machine, config, warnings);
	check_footprint(machine, config, warnings);
	check_memory(machine, config, warnings);
	check_cores(machine, config, warnings);
	check_cpus(machine, config, warnings);
	check_firewall(machine, config, warnings);
}
