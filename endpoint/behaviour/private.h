// SPDX-License-Identifier: BSD-3-Clause
// What the files of this folder share.
#pragma once

#include "endpoint/behaviour/discover.h"
#include "endpoint/core/transport.h"

#include "lib/wire/stun.h"

#include <string.h>

// ---- sequence.c, range.c: the pattern of outside ports ----

// ports: different ones, roughly in the order in which they were given; at most
// BEHAVIOUR_SAMPLES_MAX. Sets allocation (all but PRESERVING), step, low and high. Returns the
// index of the port that was given last.
size_t behaviour_pattern(const uint16_t *ports, size_t count, struct behaviour *out);
// The same for one kind each. Whether the ports go on by steps; *last: as above.
bool behaviour_sequence(const uint16_t *ports, size_t count, struct behaviour *out, size_t *last);
// The range that they are drawn from.
void behaviour_range(const uint16_t *ports, size_t count, struct behaviour *out);

// ---- discover.c, discover_answer.c ----

enum discover_kind {
	DISCOVER_LISTEN, // the listen port
	DISCOVER_EXTRA,
	// Those behind are from DISCOVER_FILTERING.
	DISCOVER_CONTROL,       // whether that socket gets answers at all
	DISCOVER_OTHER_ADDRESS, // the answer comes from another address and port
	DISCOVER_OTHER_PORT,
	DISCOVER_KINDS,
};

enum discover_state {
	DISCOVER_PENDING,
	DISCOVER_ANSWERED,
	DISCOVER_REFUSED, // the server does not do that
	DISCOVER_SILENT,
};

enum {
	DISCOVER_TRIES_MAX = 5,
	DISCOVER_REQUESTS_MAX = 2 * (1 + DISCOVER_PORTS_MAX) + 4,
};

struct discover_request {
	uint8_t kind, state, server, tries;
	struct endpoint_transport destination, mapped;
	uint8_t transaction[STUN_TRANSACTION_LENGTH - 1]; // and the try
	uint64_t due, sent_at[DISCOVER_TRIES_MAX];
	uint32_t orders[DISCOVER_TRIES_MAX];
	uint32_t order; // of the try that was answered
};

struct discover {
	struct discover_config config;
	struct discover_output output;
	uint64_t now, until;
	bool begun, done;
	bool heard; // rtt is known
	bool servers_heard[2], extra_heard;
	bool whole[2]; // all ports of that address are asked
	uint64_t rtt;
	uint32_t order; // of the next request
	unsigned count;
	struct discover_request requests[DISCOVER_REQUESTS_MAX];
};

void discover_add(
	struct discover *discover, enum discover_kind kind, unsigned server, uint16_t port);
void discover_add_extra(struct discover *discover, unsigned server);
// Whether what most ports have seen, at each address, is one and the same mapping: the rest cannot
// change that any more.
bool discover_agreed(const struct discover *discover);
// How long an answer to the last try is waited for.
uint64_t discover_patience(const struct discover *discover, const struct discover_request *request);
// Notes when it is done.
void discover_look(struct discover *discover);
