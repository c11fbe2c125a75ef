// SPDX-License-Identifier: BSD-3-Clause
// What a Binding request asks for. binding_reply.c says which of it is served, and why.
#pragma once

#include "lib/wire/stun.h"

struct worker;

enum {
	BINDING_UNKNOWN_MAX = 8,
	// Flags of CHANGE-REQUEST, RFC 5780 7.2.
	BINDING_CHANGE_IP = 4,
	BINDING_CHANGE_PORT = 2,
};

// What a request asks for.
struct binding_request {
	struct stun_message message;
	uint32_t change;
	uint16_t response_port; // 0: not asked for
	bool behaviour;         // the node has another address of the family
	uint16_t unknown[BINDING_UNKNOWN_MAX];
	size_t unknown_count;
	unsigned error; // 0: success
};

// Reads r->message; all else of *r is 0. own: index of the listen address it was sent to. Owner
// worker.
void binding_request_read(const struct worker *worker, unsigned own, struct binding_request *r);
