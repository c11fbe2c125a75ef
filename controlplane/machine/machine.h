// SPDX-License-Identifier: BSD-3-Clause
// Reads facts about this machine from the kernel (netlink, ioctls, /proc, /sys). It needs no
// privileges and runs no other program. checks.h and proposal.h judge the facts.
#pragma once

#include "controlplane/machine/ruleset.h"
#include "lib/host/topology.h"
#include "lib/net/address.h"
#include "lib/net/interface_verdict.h"

#include <stddef.h>
#include <stdint.h>

enum { MACHINE_DRIVER_SIZE = 32 };

enum machine_xdp {
	MACHINE_XDP_UNKNOWN,
	MACHINE_XDP_GENERIC, // the driver lacks XDP, so the kernel emulates it
	MACHINE_XDP_DRIVER,
	MACHINE_XDP_ZERO_COPY, // the driver supports XDP and zero-copy AF_XDP
};

// The fastest kind of packet I/O that this process's privileges allow: AF_XDP, AF_PACKET or
// ordinary UDP sockets.
enum machine_rights {
	MACHINE_MAY_XDP,
	MACHINE_MAY_PACKET,
	MACHINE_MAY_SOCKET,
};

struct machine_interface {
	struct interface_facts facts;
	enum machine_xdp xdp;
	char bus[MACHINE_DRIVER_SIZE]; // PCI address, such as "0000:01:00.0"; empty if it is no NIC
	int numa_node;                 // the NIC's NUMA node; -1 if it is unknown
	bool whole;                    // DPDK can drive the NIC
	// DPDK works through the kernel's driver. Any other NIC has to be bound to vfio-pci.
	bool bifurcated;
	// A text that says why DPDK cannot drive the NIC. NULL if DPDK can drive it, or if the
	// interface is not a NIC.
	const char *not_whole;
	int master; // index of its master interface, such as a bond or bridge, or 0
	int lower;  // for a VLAN, the index of its parent interface
};

struct machine_address {
	struct net_address address;
	int interface; // index of the interface that has the address
	// True if clients may be given this address: it is not link-local, temporary (RFC 8981),
	// tentative or deprecated.
	bool lasting;
	// Index of the interface through which the kernel sends from this address to the Internet,
	// or 0 if there is no such route.
	int way_out;
};

struct machine {
	struct machine_interface *interfaces;
	size_t interface_count;
	struct machine_address *addresses;
	size_t address_count;
	struct net_endpoint *sockets; // local endpoints of the host's UDP sockets (sockets.h)
	size_t socket_count;
	char local_ports[32];      // sysctl net.ipv4.ip_local_port_range
	char reserved_ports[4096]; // sysctl net.ipv4.ip_local_reserved_ports
	unsigned cpus;             // number of CPUs that this process may use
	char online_cpus[4096];    // such as "0-15,32-47"; empty if it is not known
	struct topology topology;
	uint64_t memory_mib;     // available memory; 0 if it is not known
	unsigned hugepages;      // free pages of 2 MiB
	unsigned hugepages_used; // pages of 2 MiB that programs have taken
	// The host may be doing NAT: IP forwarding is on, and conntrack is in use.
	bool masquerades;
	bool lacks_clmul; // the CPU has no PCLMULQDQ
	bool iommu;
	bool vfio; // the kernel module vfio-pci is available
	struct ruleset ruleset;
	uint32_t user;        // who runs this program, and so the relay
	uint32_t coturn_user; // of Debian's coturn; 0: there is none
	enum machine_rights rights;
	bool dataplane_runs; // a running dataplane already holds its memory and sockets
};

// Reads this machine's interfaces, addresses and ephemeral port settings into *out. `with_sockets`
// adds the host's UDP sockets. Returns 0, or a negative errno if the interfaces or addresses cannot
// be read. Any other value that cannot be read stays 0. Free *out with machine_forget, also after a
// failure.
int machine_read(struct machine *out, bool with_sockets);
// Works like machine_read, and also reads the facts that matter before the relay starts: XDP
// support, firewall, CPUs, memory and privileges.
int machine_read_whole(struct machine *out);
// Detects a running dataplane by its socket dataplane.sock in the folder `run`, and sets
// machine->dataplane_runs. If this user may not enter the folder, assumes that a dataplane runs.
void machine_read_dataplane(struct machine *machine, const char *run);
void machine_forget(struct machine *machine);
// Returns the NUMA node of the PCI device at `bus`, such as "0000:01:00.0", or -1 if it is unknown.
int machine_read_pci_node(const char *bus);

// Tells if two different interfaces are ports of one ConnectX, and members of one bond. A pci line
// for either then serves both.
[[nodiscard]] bool machine_are_siblings(
	const struct machine_interface *one, const struct machine_interface *other);

// Returns the interface with this name, or NULL if the machine has none. machine_find_index and
// machine_find_address do the same for an interface index and for an IP address.
const struct machine_interface *machine_find(const struct machine *machine, const char *name);
const struct machine_interface *machine_find_index(const struct machine *machine, int index);
const struct machine_address *machine_find_address(
	const struct machine *machine, const struct net_address *address);
