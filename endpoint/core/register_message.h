// SPDX-License-Identifier: BSD-3-Clause
// Builds the REGISTER message, with which a client asks a relay to make it reachable under an
// address. The module has no state, and any thread may call it.
#pragma once

#include "endpoint/endpoint.h"

#include "lib/crypto/blinding.h"
#include "lib/wire/native.h"

// Writes and signs a REGISTER message. The message must fit into `out`, which has `room` bytes.
// Returns the message's size. token: a single-use token that admits the client to the relay, or
// NULL. secret: the private key for message.key.
size_t register_message_build(uint8_t *out, size_t room, struct native_register message,
	const struct endpoint_token *token, const struct blinding_secret *secret);
