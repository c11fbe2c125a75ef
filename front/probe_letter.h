// SPDX-License-Identifier: BSD-3-Clause
// Stores, fetches and deletes a letter as a client of docs/protocol/services.md does. One thread.
//
// After a failure the probe takes another queue, so it fails for long only if most of the store
// does. The machines of a site send the same letter for ten seconds, which bounds the writes. So
// another machine may have deleted the letter before this one fetches it.
//
// A wide probe only reads, but all of its queues at once. It finds a machine that lacks a part of
// the Ceph pool. All machines have the same queues, so a fault of the pool hits all or none.
#pragma once

#include "front/probe_answer.h"
#include "front/probe_stream.h"
#include "lib/wire/services.h"

enum probe_outcome { PROBE_RUNS, PROBE_PASSED, PROBE_FAILED };

struct probe_letter {
	bool is_wide;
	unsigned set;      // chooses other queues
	unsigned failures; // counted by the caller
	enum { PROBE_LETTER_NODE, PROBE_LETTER_PUT, PROBE_LETTER_PULL, PROBE_LETTER_LAST } step;
	uint32_t epoch;
	uint8_t cookie[SERVICES_COOKIE_SIZE];
	uint8_t key[BLINDING_KEY_SIZE];
	struct blinding_secret secret;
};

// Queues the first request.
void probe_letter_begin(struct probe_letter *probe, struct probe_stream *stream);
// Judges an answer. Queues the next request if it returns PROBE_RUNS.
enum probe_outcome probe_letter_take(struct probe_letter *probe, const struct site_plan *plan,
	const struct probe_answer *answer, struct probe_stream *stream);
