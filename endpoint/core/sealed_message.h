// SPDX-License-Identifier: BSD-3-Clause
// Encrypts a message without sending it, so that the caller can deliver it another way, such as by
// onion routing. The peer receives it like a message from endpoint_send_to_peer.
#pragma once

#include "endpoint/core/seal.h"

enum { SEALED_MESSAGE_OVERHEAD = 1 + SEAL_OFFER_OVERHEAD };

// Encrypts `data` for `peer` into `out`, which needs size + SEALED_MESSAGE_OVERHEAD bytes. Writes
// the destination to `address`: the pseudonym under which relays currently reach the peer. Returns
// 0, or -EINVAL for an invalid peer key. The callbacks of `endpoint` may run inside this function.
[[nodiscard]] int endpoint_seal_message(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const void *data, size_t size, struct endpoint_time now,
	uint8_t address[static ENDPOINT_ADDRESS_SIZE], uint8_t *out);
// Returns 16 bytes that only the sealed message of the current ENDPOINT_MESSAGE has. The endpoint
// drops a replay only while it lives, so an application keeps these bytes.
const uint8_t *endpoint_message_id(const struct endpoint *endpoint);
