// SPDX-License-Identifier: BSD-3-Clause
// Lets contacts on the LAN reach a relay through this device, which forwards their datagrams as a
// NAT does. Call the functions on the event loop's thread.
//
// A loan is one forwarding rule. A contact, the borrower, sends datagrams to one of our UDP ports,
// and we forward them to one relay. Each source port of the borrower gets its own socket towards
// the relay. Loans use LAN_PORT and the next three ports if possible, so that a firewall rule can
// list the ports.
#pragma once

#include "endpoint/lan/lan.h"

enum {
	LOAN_NEIGHBOURS = 4,
	// Rate limit for each borrower and direction, including packet headers.
	LOAN_BYTES_A_SECOND = 32000,
	LOAN_LIFETIME_MS = 30000,
	// Pass this to loans_grant as `wanted_port` if any port will do.
	LOAN_NO_PORT = 1,
};

struct uv_loop_s;
struct loans;

// Creates an empty set of loans. Returns NULL if out of memory.
struct loans *loans_open(struct uv_loop_s *loop);
// Starts or renews forwarding to `relay` for the contact at path->remote. Returns our UDP port to
// which the contact must send, or 0 on failure. A new loan gets `wanted_port` if possible.
uint16_t loans_grant(struct loans *loans, const uint8_t *identity_key, const struct lan_path *path,
	const struct endpoint_transport *relay, uint16_t wanted_port);
void loans_close(struct loans *loans);
