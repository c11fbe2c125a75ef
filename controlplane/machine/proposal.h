// SPDX-License-Identifier: BSD-3-Clause
// Proposes the part of a configuration that depends on this machine, with a reason for each line.
// Its only I/O is to the output stream.
#pragma once

#include "controlplane/machine/machine.h"
#include "controlplane/machine/placement.h"
#include "lib/config/config.h"

#include <stdio.h>

enum { PROPOSAL_ERROR_SIZE = 512 };

// The comment that proposal_write puts into the configuration file if it falls back to UDP sockets.
// A later `relayctl setup` looks for it, to tell a fallback from the operator's choice.
#define PROPOSAL_SOCKETS "Ordinary UDP sockets, which need no privileges."
// Part of the comment that proposal_write puts into the configuration file if it falls back from
// AF_XDP to AF_PACKET. The interface's name precedes this text, and the cause follows it.
#define PROPOSAL_NO_XDP " leads to the clients. AF_XDP would be faster, but: "
// Part of each comment above a port that proposal_write has chosen as the fastest.
#define PROPOSAL_FASTEST " leads to the clients. The "
// Begins the comment that says which rule has led to UDP sockets, and how to get a faster port.
#define PROPOSAL_FIREWALL "The relay uses the slower port type socket, because "
// The comment above `hugepages` if the port is of the type socket.
#define PROPOSAL_NO_HUGEPAGES "UDP sockets gain nothing from hugepages, so the relay takes none."

struct proposal_wish {
	// The existing configuration. The proposed memory must be enough for the table sizes that
	// it sets. With NULL, the default table sizes apply.
	const struct config *kept;
	// If true, the TCP and TLS daemon (relay-front) keeps the thread count that the existing
	// configuration (`kept`) gives it.
	bool keeps_threads;
	bool keeps_memory; // the same for [dataplane] memory
	// The NICs of the existing configuration's pci ports, if those ports stay. The kernel has
	// no interface for such a NIC while DPDK drives it.
	struct placement_nic kept_nics[CONFIG_PORTS_MAX];
	unsigned kept_nic_count;
	// The names of the interfaces to serve on. If the list is empty, the proposal takes the
	// interfaces that lead to the Internet.
	const char *const *interfaces;
	size_t interface_count;
	enum machine_rights fastest; // the fastest kind of packet I/O that may be proposed
	unsigned workers; // number of packet threads; with 0, as many as fit are proposed
	bool cards;       // let DPDK take over each NIC that it can drive
	bool keeps_ports; // the existing configuration's ports stay, whatever the firewall says
	// Addresses that will replace or join the proposed ones.
	const struct net_address *named;
	unsigned named_count;
	// For a machine behind a NAT: its public address or host name, for each address family.
	// Empty if there is none.
	char external[2][CONFIG_HOST_SIZE];
};

enum proposal_lack {
	PROPOSAL_LACKS_NOTHING,
	// Clients cannot reach the relay over one IP version, which has no public address. The
	// other version works.
	PROPOSAL_LACKS_FAMILY,
	PROPOSAL_LACKS_ALL, // clients cannot reach the relay at all
};

// Checks whether the operator must still supply a public address for the IP version `family`.
// Returns PROPOSAL_LACKS_NOTHING if not. An address is needed if the machine has only private
// addresses of that version, and wish->external gives no public one.
enum proposal_lack proposal_lacks_external(
	const struct machine *machine, const struct proposal_wish *wish, enum net_family family);

// Returns a text for the operator that says what more privileges would improve. Returns NULL if
// they would not change the proposal.
const char *proposal_lacks_rights(const struct machine *machine, const struct proposal_wish *wish);

// Returns true if `comment`, taken from a configuration file, is one that proposal_write generates.
// Only the comments on packet I/O, addresses, threads and memory are recognised.
bool proposal_is_reason(const char *comment, size_t length);

// If `comment` starts with the hint about a spare NIC, returns the length of all its lines.
// Otherwise returns 0. The hint stands above another key, and is no reason for that.
size_t proposal_hint_length(const char *comment);

// Writes the proposed configuration to `out`. Returns 0, or a negative errno and a one-line message
// in `error`. -ENODEV means that the relay cannot serve on this machine.
int proposal_write(const struct machine *machine, const struct proposal_wish *wish, FILE *out,
	char error[static PROPOSAL_ERROR_SIZE]);
