// SPDX-License-Identifier: BSD-3-Clause
// A contact card holds a user's public keys and relays. This file handles the card of a user who
// has no relay, and is reached only on the local network. Older releases refuse a card without a
// relay, and then refuse the whole contacts file. So the card names the placeholder relay
// "lan.invalid", which never resolves (RFC 6761).
#pragma once

#include "endpoint/account/contacts.h"

// Returns true if the user has allowed calls and messages over the local network (LAN).
bool lan_is_on(const struct contacts *book);
// Adds the relay "lan.invalid" to the user's card, if the card has no relay and the user has
// allowed the local network.
void lan_card_complete(struct endpoint_contact *card, struct contacts_store *store);
// Returns true if the card names no real relay.
bool lan_card_has_no_relay(const struct endpoint_contact *card);
