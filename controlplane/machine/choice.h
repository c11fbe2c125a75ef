// SPDX-License-Identifier: BSD-3-Clause
// The choices behind proposal.h, in their order: the ports, the addresses that the ports lead to,
// and the workers and memory that fit them. No function here does I/O.
#pragma once

#include "controlplane/machine/checks.h"
#include "controlplane/machine/firewall.h"
#include "controlplane/machine/proposal.h"

enum {
	CHOICE_LISTEN_MAX = 2, // of a family: two switch NAT behaviour discovery on
	// Each family may also have one private address behind 1:1 NAT.
	CHOICE_ADDRESSES_MAX = 2 * (CHOICE_LISTEN_MAX + 1),
	CHOICE_SERVED_MAX = 4 * CONFIG_PORTS_MAX,
};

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
	bool keeps_type;                  // the operator has chosen a slower port type
	bool loopback;                    // the wish names that interface
	bool sockets;                     // one socket port serves all chosen interfaces
	struct firewall_finding firewall; // may be the reason for that
	struct chosen_port ports[CONFIG_PORTS_MAX];
	unsigned port_count;
	struct served served[CHOICE_SERVED_MAX];
	unsigned served_count;
	const struct machine_address *listen[CHOICE_ADDRESSES_MAX];
	unsigned listen_count;
	unsigned workers;
	unsigned uneven_workers; // a higher number that would fit, but carry no more; or 0
	struct placement placement;
	unsigned threads_max;              // of the front; 0: it is off
	unsigned threads;                  // of the front; 0: the proposal leaves the key out
	struct footprint need;             // of the buffers and tables
	unsigned memory_mib;               // [dataplane] memory
	char refusal[PROPOSAL_ERROR_SIZE]; // of the last interface that cannot be served on
};

// ---- choice_ports.c ----

// Chooses the ports. If it finds none, `refusal` may have the reason.
void choice_ports(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice);
// Returns true if the interface with this index has a port.
bool choice_has_port(const struct choice *choice, int index);
// Returns true if a port carries the packets of the interface with this index.
bool choice_serves(const struct choice *choice, int index);
// Judges an interface as the dataplane will, and af_xdp also as its driver will.
struct interface_verdict choice_verdict(const struct interface_facts *facts, int use);
// Returns why the interface gets no pci port, or NULL.
const char *choice_why_not_whole(const struct machine_interface *interface);

// ---- choice_addresses.c ----

// Chooses the listen addresses, after the ports.
void choice_addresses(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice);
// Returns true if clients on the Internet cannot reach the address itself.
bool choice_is_private(const struct net_address *address);
// Returns the public address that the wish gives for a private one, or NULL.
const char *choice_external(const struct proposal_wish *wish, const struct net_address *address);
// Returns true if clients that come by a port can use the address, and replies leave by one.
bool choice_reaches(const struct choice *choice, const struct machine_address *address);

// ---- choice_resources.c ----

// Chooses the workers, their CPUs, the front's threads and the memory, after the ports. Returns 0
// or -ENOMEM.
int choice_resources(
	const struct machine *machine, const struct proposal_wish *wish, struct choice *choice);
