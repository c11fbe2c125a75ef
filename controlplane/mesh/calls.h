// SPDX-License-Identifier: BSD-3-Clause
// Messages about calls between clients of two relays (lib/wire/trunk_calls.h): which relay they
// reach, and how many another one may send. What they mean is controlplane/registration's.
#pragma once

#include "lib/rate/token_bucket.h"

#include <stddef.h>
#include <stdint.h>

enum {
	// Of each type, from a relay that is not configured.
	MESH_CALLS_SECOND = 50,
	MESH_CALL_TYPES = 3,
};

// What a relay may still send.
struct mesh_calls {
	struct token_bucket of_type[MESH_CALL_TYPES];
};

struct mesh_core;
struct mesh_relay;

// Hands the message to output.call, unless the relay has sent too many. False: it is about no call.
bool mesh_calls_take(
	struct mesh_core *core, struct mesh_relay *relay, const uint8_t *message, size_t size);
