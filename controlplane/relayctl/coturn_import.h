// SPDX-License-Identifier: BSD-3-Clause
// The lines of our configuration that serve clients as a turnserver.conf does. No I/O.
#pragma once

#include "controlplane/admin/warnings.h"
#include "controlplane/relayctl/coturn_file.h"
#include "lib/config/draft.h"

// The addresses that a file names. What it leaves open is taken from the machine.
struct coturn_addresses {
	struct net_address listen[CONFIG_LISTEN_MAX], external[CONFIG_LISTEN_MAX];
	bool paired[CONFIG_LISTEN_MAX]; // by external-ip=PUBLIC/PRIVATE
	unsigned count;
	// Of each family, IPv4 first.
	bool any[2];                   // the machine's own addresses are served
	struct net_address outside[2]; // what the Internet sees instead of these
};

// Tells if coturn relays UDP with this file.
bool coturn_import_relays(const struct coturn_file *file);
// Tells if clients reach coturn by TLS.
bool coturn_import_has_tls(const struct coturn_file *file);
// Refuses the lines with a restriction for which the relay has no key.
void coturn_import_restrictions(const struct coturn_file *file);

// Each appends lines to `out`, and sets left_out of the file's lines that have no effect. It
// refuses a line whose restriction it cannot keep.

// Reads listening-ip, relay-ip and external-ip. It appends nothing.
void coturn_import_addresses(const struct coturn_file *file, struct coturn_addresses *out);
// Takes ports and TLS.
void coturn_import_ports(
	const struct coturn_file *file, struct draft *out, struct warnings *warnings);
// Takes credentials and limits.
void coturn_import_turn(
	const struct coturn_file *file, struct draft *out, struct warnings *warnings);
// Takes the rules about peers.
void coturn_import_peers(const struct coturn_file *file, const struct coturn_addresses *addresses,
	struct draft *out, struct warnings *warnings);
