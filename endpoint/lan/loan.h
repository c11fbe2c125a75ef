// SPDX-License-Identifier: BSD-3-Clause
// Lets contacts on the LAN reach a relay through this device, which forwards their datagrams as a
// NAT does. A loan is a UDP port on the LAN that forwards from one host (the borrower) to one
// relay. So a datagram does not have to name its destination. Each source port of the borrower gets
// its own socket towards the relay. Call the functions on the event loop's thread.
//
// Each borrower's first loan uses the shared port LAN_PORT, because a firewall may admit no other
// port. Further loans to the same host take the next three ports.
#pragma once

#include "endpoint/lan/lan.h"

enum {
	LOAN_NEIGHBOURS = 4,
	// Rate limit for each borrower and direction, including packet headers.
	LOAN_BYTES_A_SECOND = 32000,
	LOAN_LIFETIME_MS = 30000,
	// The port that a borrower asks for if it has no earlier loan to renew.
	LOAN_NO_PORT = 1,
};

struct uv_loop_s;
struct loans;

// Creates an empty set of loans. Returns NULL if out of memory.
struct loans *loans_open(struct uv_loop_s *loop);
// Opens or renews a LAN port that forwards from the contact at path->remote to `relay`. Returns the
// port, which is wanted_port if possible, or 0 on failure.
uint16_t loans_grant(struct loans *loans, const uint8_t *identity_key, const struct lan_path *path,
	const struct endpoint_transport *relay, uint16_t wanted_port);
void loans_close(struct loans *loans);
