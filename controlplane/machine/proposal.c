// SPDX-License-Identifier: BSD-3-Clause
// The choices behind proposal.h: ports first, then addresses that ports lead to, then what fits
// them.
#include "controlplane/machine/proposal.h"

#include "controlplane/machine/checks.h"
#include "controlplane/machine/placement_text.h"
#include "lib/crypto/cpu.h"
#include "lib/host/architecture.h"
#include "lib/net/address_text.h"
#include "lib/net/interface_queues.h"
#include "lib/net/special_ranges.h"

#include <errno.h>
#include <linux/if_bonding.h>
#include <net/if_arp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
	WORKERS_MAX = 32,
	WORKERS_PLANNED = 16,  // the most that the RSS plan steers with a table of 512 entries
	IXGBE_INTERRUPTS = 15, // with more queues, DPDK's driver has none
	LISTEN_MAX = 2,        // of a family: two switch NAT behaviour discovery on
	// Each family may also have one private address behind 1:1 NAT.
	CHOSEN_MAX = 2 * (LISTEN_MAX + 1),
	SERVED_MAX = 4 * CONFIG_PORTS_MAX,
	RELAY_LAST = 65535,
	CONTAINERS_END = 61000,
	LARGE_MEMORY_MIB = 49152, // more workers need it: buffers may take 850 MiB each
	THREAD_MEMORY_MIB = 1024, // for each thread of the front, whose rings take up to 64 MiB
	SMALL_MEMORY_MIB = 1500,
	SMALL_MIB = 256, // of [dataplane] memory there
	MEMORY_STEP_MIB = 64,
	HUGEPAGE_MIB = 2,
};

#define SPARE_NIC  " has no address, so the relay could take over the whole NIC, which is faster."
#define NO_MEMBERS "Ports on the members of the bond would be faster, but "

struct chosen_port {
	const struct machine_interface *interface;
	enum interface_use use;
	bool whole; // a pci port
	// Why the members of the bond at or below the interface are not the ports, or "".
	char no_members[PROPOSAL_ERROR_SIZE];
};

// An interface with addresses and routes, for which a port was chosen on it or below it.
struct served {
	int index;
	bool with_vlans;
};

struct choice {
	const struct machine *machine;
	bool cards;
	enum machine_rights rights;
	bool keeps_type; // the operator has chosen a slower port type
	bool loopback;   // the wish names that interface
	bool sockets;    // one socket port serves all chosen interfaces
	struct chosen_port ports[CONFIG_PORTS_MAX];
	unsigned port_count;
	struct served served[SERVED_MAX];
	unsigned served_count;
	const struct machine_address *listen[CHOSEN_MAX];
	unsigned listen_count;
	unsigned workers;
	unsigned uneven_workers; // a higher number that would fit, but carry no more; or 0
	struct placement placement;
	unsigned threads_max;              // of the front; 0: it is off
	char refusal[PROPOSAL_ERROR_SIZE]; // of the last interface that cannot be served on
};

// ---- ports ----

static bool has_port(const struct choice *choice, int index)
{
	for (unsigned i = 0; i < choice->port_count; i++)
		if (choice->ports[i].interface->facts.index == index)
			return true;
	return false;
}

static bool is_chosen(const struct choice *choice, int index)
{
	const struct machine_interface *interface = machine_find_index(choice->machine, index);
	for (unsigned i = 0; interface && i < choice->served_count; i++)
		if (choice->served[i].index == index ||
			(choice->served[i].with_vlans &&
				choice->served[i].index == interface->lower))
			return true;
	return false;
}

// Judges an interface as the dataplane will, and af_xdp also as its driver will.
static struct interface_verdict verdict_on(const struct interface_facts *facts, int use)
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

// Returns why the interface gets no pci port, or NULL.
static const char *why_not_whole(const struct machine_interface *interface)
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
	return verdict_on(facts, INTERFACE_AF_PACKET).judgement == INTERFACE_REFUSED
		       ? "the relay cannot follow its bond"
		       : NULL;
}

static bool takes_whole(const struct choice *choice, const struct machine_interface *interface)
{
	return choice->cards && !why_not_whole(interface);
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
	if (has_port(choice, interface->facts.index))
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
		const struct interface_verdict verdict = verdict_on(&interface->facts, use);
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
	if (interface && !is_chosen(choice, interface->facts.index) &&
		choice->served_count < SERVED_MAX && choose_ports_for(choice, interface))
		choice->served[choice->served_count++] =
			(struct served){interface->facts.index, is_member};
}

static void choose_ports(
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

// ---- addresses ----

static bool is_private(const struct net_address *address)
{
	return special_range_denied(address, NULL);
}

static const char *external_for(const struct proposal_wish *wish, const struct net_address *address)
{
	const char *external = wish->external[address->family == NET_IPV6];
	return external[0] && is_private(address) ? external : NULL;
}

// Whether clients that come by a port can use the address, and replies leave by one.
static bool fits(const struct choice *choice, const struct machine_address *address)
{
	if (choice->loopback)
		return special_range_loopback(&address->address);
	if (!address->lasting || (address->way_out && !is_chosen(choice, address->way_out)))
		return false;
	// A public address may lie on a loopback interface, with routes that lead to it. A private
	// one there, or on a bridge of containers, is somebody else's.
	return is_chosen(choice, address->interface) || !is_private(&address->address);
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
	if (is_private(&address->address))
		return PLACE_PRIVATE;
	// Any port leads to a loopback or dummy interface.
	return is_chosen(choice, address->interface) || !on || is_chosen(choice, on->lower) ||
			       on->facts.hardware != ARPHRD_ETHER ||
			       strcmp(on->facts.kind, "dummy") == 0
		       ? PLACE_PORT
		       : PLACE_OTHER;
}

static unsigned choose_listen_of(const struct machine *machine, const struct proposal_wish *wish,
	struct choice *choice, enum net_family family, enum place place)
{
	unsigned count = 0;
	for (size_t i = 0; i < machine->address_count && count < LISTEN_MAX; i++) {
		const struct machine_address *address = &machine->addresses[i];
		if (address->address.family != family ||
			place_of(machine, choice, address) != place || !fits(choice, address))
			continue;
		choice->listen[choice->listen_count++] = address;
		count++;
		if (external_for(wish, &address->address))
			break;
	}
	return count;
}

static void choose_listen(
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

static unsigned most_threads(const struct machine *machine, const struct proposal_wish *wish)
{
	if (!wish->kept || !wish->kept->front.enabled)
		return 0;
	if (wish->keeps_threads)
		return wish->kept->front.threads;
	return (unsigned)MIN(
		MAX(machine->memory_mib / THREAD_MEMORY_MIB, 1), CONFIG_FRONT_THREADS_MAX);
}

static void choose(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	memset(choice, 0, sizeof(*choice));
	const struct machine_interface *only =
		wish->interface_count == 1 ? machine_find(machine, wish->interfaces[0]) : NULL;
	choice->machine = machine;
	choice->cards = wish->cards;
	choice->rights = MAX(machine->rights, wish->fastest);
	choice->keeps_type = wish->fastest != MACHINE_MAY_XDP;
	choice->loopback = only && only->facts.hardware == ARPHRD_LOOPBACK;
	choice->sockets = choice->loopback || choice->rights == MACHINE_MAY_SOCKET;
	choice->threads_max = most_threads(machine, wish);
	choose_ports(machine, wish, choice);
	choose_listen(machine, wish, choice);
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
		if (is_private(address) && !external_for(wish, address))
			continue;
		if (address->family == family)
			return PROPOSAL_LACKS_NOTHING;
		reached = true;
	}
	for (size_t i = 0; i < machine->address_count; i++) {
		const struct machine_address *address = &machine->addresses[i];
		// Beside a family that works, only an address with a way out can be behind a NAT.
		if (address->address.family == family && is_private(&address->address) &&
			fits(&choice, address) && (!reached || address->way_out))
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

// ---- writing ----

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

static void write_pci_port(const struct chosen_port *port, FILE *out)
{
	const struct machine_interface *nic = port->interface;
	char name[INTERFACE_TEXT_SIZE];
	name_port(port, name, sizeof(name));
	if (nic->bifurcated) {
		because(out,
			"%s The kernel keeps the interface and its driver; the NIC gives only the "
			"relay's UDP packets to DPDK.",
			name);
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
	fprintf(out, "port = af_xdp:%s\n", port->interface->facts.name);
}

static void write_packet_port(
	const struct choice *choice, const struct chosen_port *port, FILE *out)
{
	const struct interface_facts *facts = &port->interface->facts;
	const struct interface_verdict verdict = verdict_on(facts, INTERFACE_AF_XDP);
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
		fputs("port = socket\n", out);
		return;
	}
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct chosen_port *port = &choice->ports[i];
		if (choice->cards && !port->whole)
			because(out, "The relay does not take over the whole NIC %s: %s.",
				port->interface->facts.name, why_not_whole(port->interface));
		if (port->whole)
			write_pci_port(port, out);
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
		bool used = !card->bus[0] || card->master || has_port(choice, card->facts.index);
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

// Returns the fewest workers that carry as much as `workers` do on a whole NIC. Above 8 workers,
// the RSS plan deals 32 shares of the clients, and the worker with the most shares sets the limit.
// Above WORKERS_PLANNED, rules steer the peers' packets. They are even for a power of two.
static unsigned evenly_loaded(unsigned workers)
{
	if (workers <= 8)
		return workers;
	const unsigned shares = 32, most = (shares + workers - 1) / workers;
	return (shares + most - 1) / most;
}

// Returns how many workers the queues, the memory and the front leave room for.
static unsigned count_workers(const struct machine *machine, const struct choice *choice)
{
	unsigned queues = 1, cpus = machine->cpus > 1 ? machine->cpus - 1 : 1;
	// If a fifth of the clients use TLS, the front needs about as much time as the workers.
	cpus -= MIN(cpus / 2, choice->threads_max);
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct chosen_port *port = &choice->ports[i];
		// Packet sockets and UDP sockets are spread over as many workers as there are.
		unsigned has = cpus;
		if (!choice->sockets && port->whole)
			has = interface_receive_queues(&port->interface->facts);
		else if (!choice->sockets && port->use == INTERFACE_AF_XDP)
			has = interface_queues_most(&port->interface->facts);
		if (port->whole && strcmp(port->interface->facts.driver, "ixgbe") == 0 &&
			cpus > IXGBE_INTERRUPTS)
			cpus = IXGBE_INTERRUPTS;
		queues = has > queues ? has : queues;
	}
	unsigned workers = queues < cpus ? queues : cpus;
	const unsigned most =
		machine->memory_mib < LARGE_MEMORY_MIB ? WORKERS_PLANNED : WORKERS_MAX;
	return workers < most ? workers : most;
}

static void fit_workers(const struct machine *machine, struct choice *choice)
{
	bool whole = false;
	for (unsigned i = 0; i < choice->port_count; i++)
		whole |= choice->ports[i].whole;
	choice->workers = count_workers(machine, choice);
	// After rounding down, a second NUMA node may no longer be worth using.
	for (unsigned before = 0; choice->workers != before;) {
		before = choice->workers;
		const unsigned fitting = placement_limit(&choice->placement, before);
		choice->workers =
			whole || fitting > WORKERS_PLANNED ? evenly_loaded(fitting) : fitting;
		if (choice->workers != before)
			choice->uneven_workers = choice->workers < fitting ? fitting : 0;
	}
}

static void choose_workers(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice)
{
	struct placement *placement = &choice->placement;
	placement->topology = &machine->topology;
	choice->workers = wish->workers ? wish->workers : 1;
	if (choice->loopback)
		return;
	for (unsigned i = 0; i < wish->kept_nic_count; i++)
		placement_add_nic(placement, wish->kept_nics[i]);
	// If only pci ports stay, the chosen interfaces do not become ports.
	for (unsigned i = 0;
		i < choice->port_count && (!wish->kept_nic_count || wish->interface_count); i++)
		placement_add_interface(
			placement, machine, choice->ports[i].interface, choice->ports[i].whole);
	if (!wish->workers)
		fit_workers(machine, choice);
	if (wish->kept && wish->kept->dataplane.core_count)
		placement_keep(placement, wish->kept);
	else
		placement_choose(placement, choice->workers);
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

static void write_threads(const struct machine *machine, const struct choice *choice, FILE *out)
{
	const unsigned taken = 1 + choice->workers;
	if (choice->loopback || choice->threads_max <= 1 || machine->cpus <= taken + 1)
		return;
	unsigned threads = machine->cpus - taken;
	// A thread on the SMT sibling of a worker slows that worker down. The front counts on such
	// CPUs only until it has as many threads as there are workers.
	if (choice->placement.core_count)
		threads = MIN(threads, MAX(choice->placement.spare_cpus, choice->workers));
	fputs("\n[front]\n", out);
	because(out, "Clients by TCP and TLS get the CPUs that the dataplane leaves.");
	fprintf(out, "threads = %u\n", MIN(threads, choice->threads_max));
}

// Chooses [dataplane] memory for the ports, workers and tables. 0: out of memory.
static unsigned choose_memory(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, struct footprint *need)
{
	struct config *config = config_usual();
	if (!config)
		return 0;
	if (wish->kept) {
		config->dataplane = wish->kept->dataplane;
		config->registration = wish->kept->registration;
		config->federation = wish->kept->federation;
		config->onion = wish->kept->onion;
	}
	config->dataplane.workers = choice->workers;
	config->dataplane.port_count = choice->port_count;
	for (unsigned i = 0; i < choice->port_count; i++) {
		const struct chosen_port *chosen = &choice->ports[i];
		struct config_port *port = &config->dataplane.ports[i];
		port->type = chosen->whole                     ? CONFIG_PORT_PCI
			     : chosen->use == INTERFACE_AF_XDP ? CONFIG_PORT_AF_XDP
							       : CONFIG_PORT_AF_PACKET;
		snprintf(port->target, sizeof(port->target), "%s", chosen->interface->facts.name);
	}
	if (choice->sockets) {
		config->dataplane.port_count = 1;
		config->dataplane.ports[0] = (struct config_port){.type = CONFIG_PORT_SOCKET};
	}
	*need = machine_footprint(machine, config);
	for (unsigned i = 0; i < choice->port_count; i++)
		if (choice->ports[i].whole)
			config->dataplane.ports[i].type = CONFIG_PORT_AF_XDP;
	const unsigned fallback_mib = machine_footprint(machine, config).ample_mib;
	const bool known = machine->memory_mib != 0;
	const unsigned usual = known && machine->memory_mib < SMALL_MEMORY_MIB
				       ? SMALL_MIB
				       : config->dataplane.memory;
	config_free(config);
	unsigned mib =
		known && machine->memory_mib < need->ample_mib ? need->least_mib : need->ample_mib;
	// If memory is plenty, leave enough for pci ports to fall back to af_xdp.
	if (fallback_mib > mib && fallback_mib < machine->memory_mib / 4)
		mib = fallback_mib;
	mib = (mib + MEMORY_STEP_MIB - 1) / MEMORY_STEP_MIB * MEMORY_STEP_MIB;
	return mib > usual ? mib : usual;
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

static int write_memory(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, FILE *out)
{
	struct footprint need;
	const unsigned mib = choose_memory(machine, wish, choice, &need);
	if (mib == 0)
		return -ENOMEM;
	because(out, "%u packet buffers and the tables take %u MiB.",
		need.buffers + need.deep_buffers, need.ample_mib);
	fprintf(out, "memory = %u\n", mib);
	write_hugepages(
		machine, choice, wish->keeps_memory ? wish->kept->dataplane.memory : mib, out);
	return 0;
}

static void write_listen(const struct machine *machine, const struct proposal_wish *wish,
	const struct choice *choice, FILE *out)
{
	for (unsigned i = 0; i < choice->listen_count; i++) {
		const struct machine_address *address = choice->listen[i];
		const char *external = external_for(wish, &address->address);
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
		else if (is_private(&address->address))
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
	static const char *const marks[] = {PROPOSAL_SOCKETS, PROPOSAL_NO_XDP,
		" leads to the clients. The ", "The other port types are faster, but ",
		"The relay does not take over the whole NIC ", NO_MEMBERS,
		"The number of workers is also limited by", "is attached: one for the main thread",
		"The relay cannot connect to other relays: ",
		" packet buffers and the tables take ",
		", and the public address that clients on the",
		"Only programs on this machine reach this address.",
		" is private: only clients of this network", "# A public address of ",
		"because their load would be uneven.", PROPOSAL_NO_HUGEPAGES,
		"get the CPUs that the dataplane leaves.", PLACEMENT_TEXT_MARKS};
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
	fputs("# Proposed by \"relayctl setup\" for this machine. For all keys, see man 5 "
	      "blindrelay.conf.\n",
		out);
	fputs("\n[dataplane]\n", out);
	write_ports(machine, &choice, out);
	if (!choice.sockets)
		write_free_cards(machine, &choice, out);
	choose_workers(machine, wish, &choice);
	write_workers(machine, &choice, out);
	if (write_memory(machine, wish, &choice, out) != 0) {
		snprintf(error, PROPOSAL_ERROR_SIZE, "out of memory");
		return -ENOMEM;
	}
	because(out, "An idle worker sleeps. With \"idle = poll\" it responds a few microseconds "
		     "sooner, but uses a whole CPU.");
	fputs("idle = sleep\n", out);
	if (!wish->keeps_threads)
		write_threads(machine, &choice, out);
	fputs("\n[address]\n", out);
	write_listen(machine, wish, &choice, out);
	// The kernel shares the ports with other programs, and its firewall applies.
	if (choice.sockets)
		return 0;
	write_relay_ports(machine, out);
	fputs("\n[guard]\n", out);
	because(out, "The relay receives its packets before the machine's firewall sees them: "
		     "nftables, ufw and fail2ban do not block them.");
	because(out,
		"List the sources to block here, or block them with \"relayctl guard block\".");
	fputs("#block = 198.51.100.0/24\n", out);
	return 0;
}
