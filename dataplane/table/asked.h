// SPDX-License-Identifier: BSD-3-Clause
// Which neighbours the control plane was asked for lately, so that it is asked once a second for
// each and not once a packet. A bit for each, by a keyed hash: nothing here is an address. Two
// neighbours may have the same bit, then one of them waits for the next second, whose hash is
// another. A client can send to thousands of addresses that nobody has: their questions are
// limited to a number in a second; questions for gateways are not, because routes limit those.
// Owner worker.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/table/keyed_hash.h"

enum {
	ASKED_BITS = 1 << 14,
	ASKED_NEIGHBOURS = 1024, // questions in a second; the worker's events have room for 2048
};

struct asked_bits {
	uint64_t words[ASKED_BITS / 64];
};

struct asked {
	struct keyed_hash_key key;
	uint64_t second; // which one it is: part of the hash
	uint64_t end;    // of it, TSC: in ticks, a question after months of quiet would seem early
	unsigned left;   // questions for neighbours that are no gateways
	struct asked_bits bits[2][2]; // [second & 1][gateway]
};

void asked_open(struct asked *asked);

// True: ask now. *vain: it was asked for in the second before, and nobody has answered. now, hz:
// TSC.
bool asked_next(struct asked *asked, const struct api_neighbour_wanted *wanted, bool gateway,
	uint64_t now, uint64_t hz, bool *vain);
