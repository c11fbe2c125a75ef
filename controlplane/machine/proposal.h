// SPDX-License-Identifier: BSD-3-Clause
// Proposes the part of a configuration that depends on this machine, with a reason for each line.
// Its only I/O is to the output stream.
#pragma once

#include "controlplane/machine/machine.h"
#include "lib/config/config.h"

#include <stdio.h>

enum { PROPOSAL_ERROR_SIZE = 512 };

// Comments that proposal_write puts into the file to explain a slower port type. A later run that
// finds them knows that the operator did not choose that type.
#define PROPOSAL_SOCKETS "Ordinary UDP sockets, which need no privileges."
#define PROPOSAL_NO_XDP  " leads to the clients. AF_XDP would be faster, but: "

struct proposal_wish {
	// The existing configuration, whose tables must fit into the proposed memory. With NULL,
	// the default table sizes apply.
	const struct config *kept;
	bool keeps_threads; // keep [front] threads of `kept`
	// The names of the interfaces to serve on. If the list is empty, the proposal takes the
	// interfaces that lead to the Internet.
	const char *const *interfaces;
	size_t interface_count;
	enum machine_rights fastest; // the fastest port type that may be proposed
	unsigned workers;            // number of workers; 0 proposes as many as fit
	bool cards;                  // let DPDK take over each NIC that it can drive
	// The external address of each family, if the machine is behind a NAT: an address, a
	// host name, or empty.
	char external[2][CONFIG_HOST_SIZE];
};

enum proposal_lack {
	PROPOSAL_LACKS_NOTHING,
	PROPOSAL_LACKS_FAMILY, // clients reach the relay only by the other IP version
	PROPOSAL_LACKS_ALL,    // clients cannot reach the relay at all
};

// Checks whether an address family needs an external address. It does if the machine has only
// private addresses of that family, and `wish` names no external one. Returns the effect on
// clients.
enum proposal_lack proposal_lacks_external(
	const struct machine *machine, const struct proposal_wish *wish, enum net_family family);

// Returns a text that names the benefit of more privileges, or NULL if they would not change the
// proposal.
const char *proposal_lacks_rights(const struct machine *machine, const struct proposal_wish *wish);

// Returns true if a comment in a configuration file is one of the explanations that proposal_write
// generates for a port, an address or a size.
bool proposal_is_reason(const char *comment, size_t length);

// Writes the proposed configuration to `out`. Returns 0, or a negative errno and a one-line message
// in `error`. -ENODEV means that the relay cannot serve on this machine.
int proposal_write(const struct machine *machine, const struct proposal_wish *wish, FILE *out,
	char error[static PROPOSAL_ERROR_SIZE]);
