// SPDX-License-Identifier: BSD-3-Clause
// Lets contacts on the LAN reach a relay through this device, which forwards their datagrams as a
// NAT does. Call the functions on the event loop's thread.
//
// - A borrower is a contact whose datagrams we forward. Each of its source ports gets its own
//   socket towards the relay.
// - A loan is a forwarding rule: the borrower's datagrams to one of our UDP ports go to one relay.
//
// Each borrower's first loan uses LAN_PORT, because a firewall may admit no other port. Its further
// loans use the next three ports.
#pragma once

#include "endpoint/lan/lan.h"

enum {
	LOAN_NEIGHBOURS = 4,
	// Rate limit for each borrower and direction, including packet headers.
	LOAN_BYTES_A_SECOND = 32000,
	LOAN_LIFETIME_MS = 30000,
	// The value of `wanted_port` that means "any port". A borrower sends it for a new loan.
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
