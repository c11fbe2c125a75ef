// SPDX-License-Identifier: BSD-3-Clause
// The operations "lend" and "borrow" of br_lan. While a client borrows, its other operations get a
// neighbour's port when they look up a relay. Without a loan, they try the own uplink.
#pragma once

#include "endpoint/client/base/operation.h"

int lending_begin(struct br *br, bool lends, br_id *id);
// Returns true if this operation reaches its relays through a neighbour.
bool lending_serves(const struct operation *op);
// Returns true while a first loan is worth waiting for.
bool lending_is_pending(const struct operation *op);
// Returns true if a neighbour lends its uplink now.
bool lending_has_loan(const struct operation *op);
// Returns the address that leads to this relay, or NULL.
const struct endpoint_transport *lending_address(
	const struct operation *op, const struct endpoint_contact_relay *relay);
