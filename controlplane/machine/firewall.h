// SPDX-License-Identifier: BSD-3-Clause
// Finds rules of the machine's firewall and NAT that restrict or rewrite the relay's UDP by
// address. Only a socket port obeys them, because all other ports bypass netfilter. No I/O.
#pragma once

#include "controlplane/admin/warnings.h"
#include "controlplane/machine/machine.h"
#include "lib/config/config.h"

enum firewall_effect : uint8_t {
	FIREWALL_NONE,
	FIREWALL_UNKNOWN, // some rules cannot be read, or they are too many
	FIREWALL_RESTRICTS,
	FIREWALL_REWRITES,
};

struct firewall_finding {
	enum firewall_effect effect;
	// From FIREWALL_RESTRICTS on: a sentence without its full stop, which names the chain.
	char text[200];
};

// What the relay uses.
struct firewall_subject {
	const struct net_address *addresses;
	unsigned address_count;
	uint16_t port, relay_first, relay_last;
	uint32_t user;
};

// Returns the subject of a configuration. With nullptr, it has the default ports and no address.
struct firewall_subject firewall_subject_of(
	const struct machine *machine, const struct config *config);
// Judges machine->ruleset. A rule that closes a port to all addresses is no finding.
struct firewall_finding firewall_judge(
	const struct machine *machine, const struct firewall_subject *subject);

static inline bool firewall_needs_sockets(const struct firewall_finding *finding)
{
	return finding->effect >= FIREWALL_RESTRICTS;
}

// Warns that a fast port bypasses the rules, if firewall_needs_sockets.
void firewall_warn(const struct firewall_finding *finding, struct warnings *warnings);
