// SPDX-License-Identifier: BSD-3-Clause
// Writes the proposed configuration, and recognises its comments in an existing file.
#include "controlplane/machine/proposal_text.h"

#include "controlplane/machine/placement_text.h"
#include "lib/crypto/cpu.h"
#include "lib/host/architecture.h"
#include "lib/log/shell_word.h"
#include "lib/net/address_text.h"

#include <stdarg.h>
#include <string.h>

enum {
	RELAY_LAST = 65535,
	CONTAINERS_END = 61000,
	HUGEPAGE_MIB = 2,
};

#define SPARE_NIC       " has no address, so the relay could take over the whole NIC, which is faster."
#define MTU_MARK        "While the relay runs, it lowers the MTU of "
#define INTERRUPTS_MARK "this keeps its interrupts there too"
#define NO_MEMBERS      "Ports on the members of the bond would be faster, but "
#define SIBLING_SERVED  ", a port of the same ConnectX in the same bond."
#define SIBLING_HASH                                                                               \
	"Give the bond xmit_hash_policy layer3+4, or the NIC may send all calls by one link."

__attribute__((format(printf, 2, 3))) static void because(FILE *out, const char *format, ...)
{
	va_list arguments;
	fputs("# ", out);
	va_start(arguments, format);
	vfprintf(out, format, arguments);
	va_end(arguments);
	fputc('\n', out);
}

static const char *why_sockets(const struct machine *machine, const struct choice *choice)
{
	if (choice->loopback)
		return "they cannot serve the loopback interface";
	if (firewall_needs_sockets(&choice->firewall))
		return "they bypass the firewall";
	if (machine->rights == MACHINE_MAY_SOCKET)
		return "capabilities are missing; they need at least NET_RAW and CHOWN, outside a "
		       "user namespace";
	return "this port type is your choice";
}

// Writes the start of a port's reason: the interface, and what it has to do with the clients.
static void name_port(const struct chosen_port *port, char *out, size_t size)
{
	static const char *const ways[] = {
		[MACHINE_XDP_UNKNOWN] = "",
		[MACHINE_XDP_GENERIC] = ", generic XDP",
		[MACHINE_XDP_DRIVER] = ", native XDP",
		[MACHINE_XDP_ZERO_COPY] = ", native XDP with zero copy",
	};
	const struct interface_facts *facts = &port->interface->facts;
	const bool bonded = interface_is_bonded(facts);
	snprintf(out, size, "%s (%s%s)%s%s%s leads to the clients.", facts->name,
		facts->driver[0] ? facts->driver : "unknown driver",
		port->whole ? "" : ways[port->interface->xdp], bonded ? " is a member of " : "",
		bonded ? facts->master : "", bonded ? ", which" : "");
}

// Tells if the line of a lower PCI function serves this NIC.
static bool follows_sibling(const struct choice *choice, const struct machine_interface *nic)
{
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct machine_interface *other = choice->ports[i].interface;
		if (machine_are_siblings(nic, other) && strcmp(other->bus, nic->bus) < 0)
			return true;
	}
	return false;
}

static void write_siblings(
	const struct choice *choice, const struct machine_interface *nic, FILE *out)
{
	bool any = false;
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct machine_interface *other = choice->ports[i].interface;
		if (!machine_are_siblings(nic, other))
			continue;
		because(out, "This line also serves %s" SIBLING_SERVED, other->facts.name);
		any = true;
	}
	if (any)
		because(out, SIBLING_HASH);
}

static void write_pci_port(const struct choice *choice, const struct chosen_port *port, FILE *out)
{
	const struct machine_interface *nic = port->interface;
	char name[INTERFACE_TEXT_SIZE];
	if (follows_sibling(choice, nic))
		return;
	name_port(port, name, sizeof(name));
	if (nic->bifurcated) {
		because(out,
			"%s The kernel keeps the interface and its driver; the NIC gives only the "
			"relay's UDP packets to DPDK.",
			name);
		write_siblings(choice, nic, out);
		fprintf(out, "port = pci:%s\n", nic->bus);
		return;
	}
	because(out,
		"%s The relay drives the whole NIC. The kernel receives its own packets through a "
		"TAP interface of the same name.",
		name);
	fprintf(out, "port = pci:%s,kernel=%s\n", nic->bus, nic->facts.name);
}

static void write_xdp_port(const struct chosen_port *port, FILE *out)
{
	char name[INTERFACE_TEXT_SIZE];
	name_port(port, name, sizeof(name));
	if (port->no_members[0])
		because(out, NO_MEMBERS "%s.", port->no_members);
	because(out,
		"%s The kernel keeps the interface; only the relay's UDP packets bypass the "
		"kernel.",
		name);
	const struct interface_facts *facts = &port->interface->facts;
	if (interface_xdp_mtu(facts) != facts->mtu)
		because(out, MTU_MARK "%s from %u to %u.", facts->name, facts->mtu,
			interface_xdp_mtu(facts));
	fprintf(out, "port = af_xdp:%s\n", facts->name);
}

static void write_packet_port(
	const struct choice *choice, const struct chosen_port *port, FILE *out)
{
	const struct interface_facts *facts = &port->interface->facts;
	const struct interface_verdict verdict = choice_verdict(facts, INTERFACE_AF_XDP);
	const char *why = port->no_members[0] ? port->no_members : verdict.text;
	if (choice->rights != MACHINE_MAY_XDP)
		why = "capabilities are missing; it needs NET_ADMIN, BPF, SYS_ADMIN and IPC_LOCK";
	if (choice->keeps_type)
		because(out, "%s leads to the clients. The port type is your choice.", facts->name);
	else
		because(out, "%s" PROPOSAL_NO_XDP "%s.", facts->name, why);
	fprintf(out, "port = af_packet:%s\n", facts->name);
}

static void write_ports(const struct machine *machine, const struct choice *choice, FILE *out)
{
	if (choice->sockets) {
		because(out, PROPOSAL_SOCKETS);
		because(out, "The other port types are faster, but %s.",
			why_sockets(machine, choice));
		if (firewall_needs_sockets(&choice->firewall))
			because(out,
				PROPOSAL_FIREWALL "%s. %s, then run \"relayctl setup --replace\".",
				choice->firewall.text,
				choice->firewall.effect == FIREWALL_REWRITES
					? "For full speed, exempt the relay's UDP ports from that "
					  "rule"
					: "For full speed, move that rule to [guard] block or "
					  "[peers] "
					  "deny");
		fputs("port = socket\n", out);
		return;
	}
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct chosen_port *port = &choice->ports[i];
		if (choice->cards && !port->whole)
			because(out, "The relay does not take over the whole NIC %s: %s.",
				port->interface->facts.name, choice_why_not_whole(port->interface));
		if (port->whole)
			write_pci_port(choice, port, out);
		else if (port->use == INTERFACE_AF_XDP)
			write_xdp_port(port, out);
		else
			write_packet_port(choice, port, out);
	}
}

// A card that nothing else uses can be given to the relay whole, which is faster. One with an
// address may carry the administrator's own connection.
static void write_free_cards(const struct machine *machine, const struct choice *choice, FILE *out)
{
	for (size_t i = 0; machine->iommu && i < machine->interface_count; i++) {
		const struct machine_interface *card = &machine->interfaces[i];
		bool used =
			!card->bus[0] || card->master || choice_has_port(choice, card->facts.index);
		for (size_t v = 0; !used && v < machine->interface_count; v++)
			used = machine->interfaces[v].lower == card->facts.index;
		for (size_t a = 0; !used && a < machine->address_count; a++)
			used = machine->addresses[a].lasting &&
			       machine->addresses[a].interface == card->facts.index;
		if (used || card->not_whole || card->bifurcated)
			continue;
		because(out, "%s" SPARE_NIC, card->facts.name);
		because(out,
			"Bind it to vfio-pci first%s (dpdk-devbind.py -b vfio-pci %s), and see "
			"relay-dataplane(8).",
			machine->vfio ? "" : ", after modprobe vfio-pci", card->bus);
		fprintf(out, "#port = pci:%s\n", card->bus);
	}
}

static void write_workers(const struct machine *machine, const struct choice *choice, FILE *out)
{
	because(out,
		"This machine has %u CPU%s. The number of workers is also limited by the ports' "
		"queues.",
		machine->cpus, machine->cpus == 1 ? "" : "s");
	if (!choice->loopback)
		placement_text_limit(&choice->placement, out);
	if (choice->uneven_workers)
		because(out, "%u workers would carry no more, because their load would be uneven.",
			choice->uneven_workers);
	fprintf(out, "workers = %u\n", choice->workers);
	placement_text_cores(&choice->placement, out);
	if (machine->lacks_clmul)
		because(out, "The relay cannot connect to other relays: %s.", CPU_LACKS_CLMUL);
}

// The kernel receives TCP on the CPU of the NIC's interrupt, unless a TAP carries it. The
// dataplane itself moves the interrupts of an af_xdp port.
static void write_interrupts(const struct choice *choice, FILE *out)
{
	const struct placement *placement = &choice->placement;
	if (!placement->topology->numa || placement->far_workers > 0)
		return;
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct machine_interface *nic = choice->ports[i].interface;
		if (nic->numa_node == (int)placement->node &&
			(choice->ports[i].whole ? nic->bifurcated
						: choice->ports[i].use != INTERFACE_AF_XDP))
			because(out,
				"The workers run on the NUMA node of %s. Without "
				"irqbalance, " INTERRUPTS_MARK
				": \"cd /sys/class/net/%s/device; for i in $(ls msi_irqs); do cat "
				"local_cpulist >/proc/irq/$i/smp_affinity_list; done\".",
				nic->facts.name, SHELL_WORD(nic->facts.name));
	}
}

static void write_threads(const struct choice *choice, FILE *out)
{
	if (!choice->threads)
		return;
	fputs("\n[front]\n", out);
	write_interrupts(choice, out);
	because(out, "Clients by TCP and TLS get the CPUs that the dataplane leaves.");
	fprintf(out, "threads = %u\n", choice->threads);
}

static void write_hugepages(
	const struct machine *machine, const struct choice *choice, unsigned mib, FILE *out)
{
	const unsigned pages = (mib + HUGEPAGE_MIB - 1) / HUGEPAGE_MIB;
	if (choice->sockets)
		because(out, PROPOSAL_NO_HUGEPAGES);
	else if (machine->topology.numa)
		placement_text_hugepages(&choice->placement, pages, out);
	else
		because(out,
			"The relay uses hugepages, which are faster, if %u pages are free when it "
			"starts. %u are free now; \"" ARCHITECTURE_RESERVE_HUGEPAGES
			"\" reserves enough.",
			pages, machine->hugepages, machine->hugepages_used + pages);
	fputs("hugepages = auto\n", out);
}

static void write_memory(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, FILE *out)
{
	const unsigned mib = choice->memory_mib;
	because(out, "%u packet buffers and the tables take %u MiB.",
		choice->need.buffers + choice->need.deep_buffers, choice->need.ample_mib);
	fprintf(out, "memory = %u\n", mib);
	write_hugepages(
		machine, choice, wish->keeps_memory ? wish->kept->dataplane.memory : mib, out);
}

static void write_listen(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, FILE *out)
{
	for (unsigned i = 0; i < choice->listen_count; i++) {
		const struct machine_address *address = choice->listen[i];
		const char *external = choice_external(wish, &address->address);
		char text[NET_ADDRESS_TEXT_SIZE];
		const char *name = machine_find_index(machine, address->interface)->facts.name;
		net_address_format(&address->address, text);
		if (external) {
			because(out,
				"The address of %s, and the public address that clients on the "
				"Internet see.",
				name);
			fprintf(out, "listen = %s external=%s\n", text, external);
			continue;
		}
		if (choice->loopback)
			because(out, "Only programs on this machine reach this address.");
		else if (choice_is_private(&address->address))
			because(out,
				"The address of %s is private: only clients of this network reach "
				"it. For other clients, add external=PUBLIC-ADDRESS.",
				name);
		else
			because(out, "A public address of %s.", name);
		fprintf(out, "listen = %s\n", text);
	}
}

// Containers pick ports below CONTAINERS_END, and the kernel's NAT keeps them if it can. Sockets of
// other programs come and go, so the relay avoids their ports while it runs.
static void write_relay_ports(const struct machine *machine, FILE *out)
{
	if (!machine->masquerades)
		return;
	because(out, "Containers behind this machine's NAT use the ports below this range "
		     "of relayed ports. A wider range allows more calls, but replies to a "
		     "container are lost if a call uses the same port.");
	fprintf(out, "relay-ports = %d-%d\n", CONTAINERS_END, RELAY_LAST);
}

bool proposal_is_reason(const char *comment, size_t length)
{
	static const char *const marks[] = {PROPOSAL_SOCKETS, PROPOSAL_NO_XDP, PROPOSAL_FASTEST,
		PROPOSAL_FIREWALL, "The other port types are faster, but ",
		"The relay does not take over the whole NIC ", NO_MEMBERS, SIBLING_SERVED,
		SIBLING_HASH, "The number of workers is also limited by",
		"is attached: one for the main thread",
		"The relay cannot connect to other relays: ",
		" packet buffers and the tables take ",
		", and the public address that clients on the",
		"Only programs on this machine reach this address.",
		" is private: only clients of this network", "# A public address of ",
		"because their load would be uneven.", PROPOSAL_NO_HUGEPAGES,
		"get the CPUs that the dataplane leaves.", MTU_MARK, INTERRUPTS_MARK,
		PLACEMENT_TEXT_MARKS};
	for (size_t i = 0; i < sizeof(marks) / sizeof(*marks); i++)
		if (memmem(comment, length, marks[i], strlen(marks[i])))
			return true;
	return false;
}

size_t proposal_hint_length(const char *comment)
{
	const char *const starts[] = {"# ", "# Bind it to vfio-pci first", "#port = pci:"};
	const char *at = comment;
	if (!memmem(comment, strcspn(comment, "\n"), SPARE_NIC, strlen(SPARE_NIC)))
		return 0;
	for (size_t i = 0; i < 3 && strncmp(at, starts[i], strlen(starts[i])) == 0; i++) {
		at += strcspn(at, "\n");
		at += *at == '\n';
	}
	return (size_t)(at - comment);
}

void proposal_text_write(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, FILE *out)
{
	fputs("# Proposed by \"relayctl setup\" for this machine. For all keys, see man 5 "
	      "blindrelay.conf.\n",
		out);
	fputs("\n[dataplane]\n", out);
	write_ports(machine, choice, out);
	if (!choice->sockets)
		write_free_cards(machine, choice, out);
	write_workers(machine, choice, out);
	write_memory(machine, wish, choice, out);
	because(out, "An idle worker sleeps. With \"idle = poll\" it responds a few microseconds "
		     "sooner, but uses a whole CPU.");
	fputs("idle = sleep\n", out);
	write_threads(choice, out);
	fputs("\n[address]\n", out);
	write_listen(machine, wish, choice, out);
	// The kernel shares the ports with other programs, and its firewall applies.
	if (choice->sockets)
		return;
	write_relay_ports(machine, out);
	fputs("\n[guard]\n", out);
	because(out, "The relay receives its packets before the machine's firewall sees them: "
		     "nftables, ufw and fail2ban do not block them.");
	because(out,
		"List the sources to block here, or block them with \"relayctl guard block\".");
	fputs("#block = 198.51.100.0/24\n", out);
}
