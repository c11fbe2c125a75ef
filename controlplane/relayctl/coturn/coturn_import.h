// SPDX-License-Identifier: BSD-3-Clause
// The lines of our configuration that serve clients as a turnserver.conf does. No I/O.
#pragma once

#include "controlplane/admin/warnings.h"
#include "controlplane/machine/machine.h"
#include "controlplane/relayctl/coturn/coturn_file.h"
#include "lib/config/draft.h"

// Begins a warning that names clients or peers whom coturn serves and the relay does not.
#define COTURN_UNSERVED "not served: "

enum { COTURN_OWN_MAX = 256 };

// The addresses that a file names. What it leaves open is taken from the machine.
struct coturn_addresses {
	struct net_address listen[CONFIG_LISTEN_MAX];
	char external[CONFIG_LISTEN_MAX][CONFIG_HOST_SIZE]; // an address, a host name, or empty
	bool paired[CONFIG_LISTEN_MAX];                     // by external-ip=PUBLIC/PRIVATE
	unsigned count;
	// Those of relay-ip. Each is in `listen`, too, even if coturn serves no client there.
	struct net_address relay[CONFIG_LISTEN_MAX];
	bool relay_only[CONFIG_LISTEN_MAX];
	unsigned relay_count;
	// Of each family, IPv4 first.
	bool all[2];                       // coturn listens on all addresses
	bool any[2];                       // the proposal chooses among them
	char outside[2][CONFIG_HOST_SIZE]; // what the Internet sees instead of these
	struct net_address loopback;       // one that coturn listens on, or none
	bool alternate_ports;              // coturn opens them for RFC 5780
	bool has_default_alternate;        // it has UDP port 3479; set by coturn_import_ports
	// The machine's lasting addresses, without loopback.
	struct net_address own[COTURN_OWN_MAX];
	unsigned own_count;
};

enum coturn_auth {
	COTURN_AUTH_UNSET, // coturn lets everybody in
	COTURN_AUTH_NONE,  // the same by no-auth
	COTURN_AUTH_USERS,
	COTURN_AUTH_SECRET,
};

// Returns the quote that a free text needs on each side, or an empty string.
static inline const char *quote_for(const char *text)
{
	return draft_needs_quotes(text) ? "\"" : "";
}

// Returns what coturn asks its clients for.
enum coturn_auth coturn_import_auth(const struct coturn_file *file);
// Tells if a password is a key: 0x and 32 hexadecimal digits.
bool coturn_import_is_hashed(const char *password);
// Tells if clients reach coturn by DTLS.
bool coturn_import_has_dtls(const struct coturn_file *file);
// Tells if coturn relays UDP with this file.
bool coturn_import_relays(const struct coturn_file *file);
// Tells if clients reach coturn by TLS.
bool coturn_import_has_tls(const struct coturn_file *file);
// Tells if coturn relays from an address, but serves no client there.
bool coturn_is_relay_only(
	const struct coturn_addresses *addresses, const struct net_address *address);
// Refuses the lines with a restriction for which the relay has no key.
void coturn_import_restrictions(const struct coturn_file *file);

// Each appends lines to `out`, and sets left_out of the file's lines that have no effect. It
// refuses a line whose restriction it cannot keep.

// Reads listening-ip, relay-ip and external-ip. It appends no listen line, because those also
// depend on the machine.
void coturn_import_addresses(const struct coturn_file *file, const struct machine *machine,
	struct coturn_addresses *addresses, struct draft *out);
// Takes ports and TLS.
void coturn_import_ports(const struct coturn_file *file, struct coturn_addresses *addresses,
	struct draft *out, struct warnings *warnings);
// Takes credentials and limits.
void coturn_import_turn(
	const struct coturn_file *file, struct draft *out, struct warnings *warnings);
// Takes alternate-server and its variants.
void coturn_import_alternates(const struct coturn_file *file, struct draft *out);
// Takes the rules about peers.
void coturn_import_peers(const struct coturn_file *file, const struct coturn_addresses *addresses,
	struct draft *out, struct warnings *warnings);

// Names the clients that use a feature of coturn which the relay lacks.
void coturn_unserved_features(const struct coturn_file *file, struct warnings *warnings);
// Names the addresses and ports of coturn at which a finished configuration does not serve.
void coturn_unserved_places(const struct coturn_addresses *addresses, const struct config *config,
	struct warnings *warnings);
