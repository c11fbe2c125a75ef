// SPDX-License-Identifier: BSD-3-Clause
// A client's REGISTER with its proofs. No state, any thread.
#pragma once

#include "endpoint/endpoint.h"

#include "lib/crypto/blinding.h"
#include "lib/wire/native.h"

// Writes and signs the message, which must fit into `room`. Returns its size. token: NULL, or the
// one to spend. secret: of message.key.
size_t register_message_build(uint8_t *out, size_t room, struct native_register message,
	const struct endpoint_token *token, const struct blinding_secret *secret);
