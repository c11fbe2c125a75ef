// SPDX-License-Identifier: BSD-3-Clause
// Judges a trial, and explains why a call has failed. Any thread.
#pragma once

#include "perf/relayload/engine.h"

enum { VERDICT_TEXT_SIZE = 320 };

enum verdict {
	VERDICT_HELD,
	VERDICT_LOSS,      // at the server, or on the way
	VERDICT_GENERATOR, // this machine was the limit
	VERDICT_REFUSED,   // by a quota or the capacity of the server
	VERDICT_FAILED,    // a call could not be set up for another reason
};

// Counts the packets that were lost outside this machine.
uint64_t verdict_lost(const struct engine_trial *trial);

// Counts missing packets as dropped by this machine, as far as the `drops` of its NIC in a trial of
// so many seconds explain them.
void verdict_blame_nic(struct engine_trial *trial, uint64_t drops, double seconds);

// Judges a trial that may lose `tolerated` percent of its packets.
enum verdict verdict_of(const struct engine_trial *trial, double tolerated);

// Writes what has happened and what to do; "" without a failure. Returns text.
const char *verdict_explain(
	const struct engine_failure *failure, char text[static VERDICT_TEXT_SIZE]);
