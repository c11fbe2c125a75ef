// SPDX-License-Identifier: BSD-3-Clause
// Builds a client's REGISTER message with its proofs. No state, any thread.
#pragma once

#include "endpoint/endpoint.h"

#include "lib/crypto/blinding.h"
#include "lib/wire/native.h"

// Writes and signs a REGISTER message. It must fit into `out`, which has `room` bytes. Returns its
// size. token: the admission token to spend, or NULL. secret: the private key for message.key.
size_t register_message_build(uint8_t *out, size_t room, struct native_register message,
	const struct endpoint_token *token, const struct blinding_secret *secret);
