// SPDX-License-Identifier: BSD-3-Clause
// The reference: what this relay must know of an OPEN_AT to go on when the callee's relay answers,
// sealed for itself (XChaCha20-Poly1305) and carried by that relay, so that neither keeps anything
// meanwhile. It is bound to the open id and to that relay, and good for NATIVE_TICKET_S.
//
//     0  24  nonce, random
//    24  48  sealed: the caller's family 1, the server it used 1 (number of the listen address; the
//            highest bit: by the alternate port), port 2, address 16, path key 16, transaction 8,
//            good until 4 (low bits of ms of CLOCK_MONOTONIC)
//    72  16  tag
//
// Plain functions; the key is the core's, as for tickets.
#pragma once

#include "controlplane/registration/ticket.h"
#include "lib/config/config.h"

struct registration_reference {
	struct registration_party caller; // its worker is not told
	uint8_t path_key[NATIVE_PATH_KEY_SIZE];
	bool enters; // it asks for a seat in a room; the highest bit of the family
};

// relay: the id of the relay that will bring it back. 0; -ENOENT: the caller has come by an address
// that the configuration does not name.
[[nodiscard]] int registration_reference_seal(uint8_t out[static TRUNK_REFERENCE_SIZE],
	const struct registration_reference *reference, const struct config *config,
	const uint8_t key[static REGISTRATION_TICKET_KEY_SIZE],
	const uint8_t open_id[static NATIVE_OPEN_ID_SIZE],
	const uint8_t relay[static NATIVE_RELAY_ID_SIZE], uint64_t now_ms);

// 0; -EBADMSG: not sealed with this key for this open id and relay; -ETIME: not good any more.
[[nodiscard]] int registration_reference_open(struct registration_reference *reference,
	const uint8_t in[static TRUNK_REFERENCE_SIZE], const struct config *config,
	const uint8_t key[static REGISTRATION_TICKET_KEY_SIZE],
	const uint8_t open_id[static NATIVE_OPEN_ID_SIZE],
	const uint8_t relay[static NATIVE_RELAY_ID_SIZE], uint64_t now_ms);
