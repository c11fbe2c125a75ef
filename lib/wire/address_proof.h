// SPDX-License-Identifier: BSD-3-Clause
// Proofs that a host receives packets at an IP address, for a peer that is about to send many
// there. A relay that both can ask is the witness. It keeps nothing, and does not learn that the
// two have to do with each other (docs/protocol/native.md, "Proofs of address").
//
//     wants a proof                          gives it
//     secret s, random
//     challenge c = H(s)          ---c--->
//     asks the relay with s:                 asks the relay with c, from its address A:
//     k = F(relay_secret, H(s))              p = F(F(relay_secret, c), A)
//     p == F(k, A)?               <--A, p--
//
// A host that knows c gets a proof for the address that it asks from. Without s or the relay's
// secret it cannot make one for another address. A proof says nothing about ports, and is worth as
// much as the relay.
//
// H is BLAKE2b, F SipHash-2-4 with 128 bits. Plain functions, any thread, constant time in secrets;
// a worker of the relay calls them per request. sodium_init comes first.
#pragma once

#include "lib/net/address.h"

#include <stdint.h>

enum { ADDRESS_PROOF_SIZE = 16 }; // of secrets, challenges, keys and proofs alike

void address_proof_challenge(const uint8_t secret[static ADDRESS_PROOF_SIZE],
	uint8_t challenge[static ADDRESS_PROOF_SIZE]);

// The key under which the relay makes proofs for the challenge.
void address_proof_key(const uint8_t relay_secret[static ADDRESS_PROOF_SIZE],
	const uint8_t challenge[static ADDRESS_PROOF_SIZE], uint8_t key[static ADDRESS_PROOF_SIZE]);

// address: IPv4 or IPv6, as the relay saw it.
void address_proof_make(const uint8_t key[static ADDRESS_PROOF_SIZE],
	const struct net_address *address, uint8_t proof[static ADDRESS_PROOF_SIZE]);

bool address_proof_right(const uint8_t key[static ADDRESS_PROOF_SIZE],
	const struct net_address *address, const uint8_t proof[static ADDRESS_PROOF_SIZE]);
