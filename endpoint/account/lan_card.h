// SPDX-License-Identifier: BSD-3-Clause
// Supports users who have no relay and are reachable only on the local network (LAN).
//
// A contact card lists a user's public keys and relays. Older releases cannot load their contacts
// file if any card in it has no relay. The card of a LAN-only user therefore lists the placeholder
// relay "lan.invalid", which never resolves (RFC 6761).
#pragma once

#include "endpoint/account/contacts.h"

// Returns true if the user has allowed calls and messages over the local network (LAN).
bool lan_is_on(const struct contacts *book);
// Adds the relay "lan.invalid" to the user's card, if the card has no relay and the user has
// allowed the local network.
void lan_card_complete(struct endpoint_contact *card, struct contacts_store *store);
// Returns true if the card names no real relay.
bool lan_card_has_no_relay(const struct endpoint_contact *card);
