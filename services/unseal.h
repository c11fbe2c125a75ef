// SPDX-License-Identifier: BSD-3-Clause
// Opens a sealed request, runs it through the same route as a client's, and seals the answer. The
// part that a thread of the HTTP server would do runs in libuv's thread pool.
#pragma once

#include "services/server.h"

// answer: a struct services_forwarded from malloc, or NULL without memory.
typedef void (*unseal_done)(void *context, uint8_t *answer, size_t size);

// Begins, on the loop's thread. The request starts with a struct services_forward, and stays until
// `done` is called at a later turn. Returns 0, or the reason for a refusal.
unsigned unseal_begin(struct server *server, uint64_t source, const uint8_t *request, size_t size,
	unseal_done done, void *context);
