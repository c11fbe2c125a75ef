// SPDX-License-Identifier: BSD-3-Clause
// Tests one address and transport of a relay from another machine, and names the likely cause of a
// failure. One thread; each wait is bounded.
//
//     TURN client ==== UDP, TCP or TLS ====> port of the relay
//     peer socket <======== UDP ===========> relayed port
//
// Both ends are on this machine, so their packets pass the firewall and the NAT before the relay.
// The relay's own probe and its test page send between two allocations, which pass neither.
#pragma once

#include "controlplane/relayctl/outside_link.h"
#include "lib/wire/turn_client.h"

enum { OUTSIDE_TEXT_SIZE = 640 };
// The only check that warns instead of failing, because browsers accept such a certificate.
constexpr char OUTSIDE_CHECK_APPS[] = "mobile apps";

struct outside {
	// ---- set by the caller ----
	struct server_name server;
	struct net_endpoint at;      // a redirect changes it
	const char *user, *password; // NULL: no credential
	// Gets the result of each check. `cause` is one word for scripts, or NULL if it has passed.
	void (*tell)(
		const struct outside *test, const char *check, const char *cause, const char *text);
	void *context;

	// ---- private ----
	struct outside_link link;
	struct turn_credentials credentials;
	char realm[TURN_REALM_SIZE];
	struct net_endpoint relayed, mapped; // of the allocation
};

// Runs the checks until one fails that the next ones need. It releases its allocation.
void outside_run(struct outside *test);

// ---- for the checks ----

// Formats a result for `tell`. Returns true if the check has passed.
bool outside_tell(const struct outside *test, const char *check, const char *cause,
	const char *format, ...) __attribute__((format(printf, 4, 5)));
// Judges the certificate of the open link, as a client that dials the server's name does. If it is
// valid, also tells whether apps with libwebrtc accept it.
void outside_check_certificate(const struct outside *test);
// Sends packets through the relayed port in both directions. It needs a permission for `mapped`.
void outside_check_relayed(struct outside *test);
