// SPDX-License-Identifier: BSD-3-Clause
// Encrypts a message that travels by another transport than the endpoint's own relay. The peer
// receives it like a message from endpoint_send_to_peer.
#pragma once

#include "endpoint/core/seal.h"

enum { SEALED_MESSAGE_OVERHEAD = 1 + SEAL_OFFER_OVERHEAD };

// Encrypts a message into out (size + SEALED_MESSAGE_OVERHEAD bytes), and writes the address under
// which relays reach the peer at the time `now`. Returns 0, or -EINVAL for an invalid peer key. The
// endpoint's callbacks may run inside this function, as in each function of endpoint.h that takes
// `now`.
int endpoint_seal_message(struct endpoint *endpoint, const struct endpoint_peer *peer,
	const void *data, size_t size, struct endpoint_time now,
	uint8_t address[static ENDPOINT_ADDRESS_SIZE], uint8_t *out);
