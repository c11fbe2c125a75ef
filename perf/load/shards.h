// SPDX-License-Identifier: BSD-3-Clause
// Spreads the calls over threads, each with an engine and sockets of its own. The main thread calls
// these functions. It shows the progress on a terminal while it waits.
#pragma once

#include "perf/load/arguments.h"

struct shard;

// Returns one shard for each engine of the plan.
struct shard *shards_open(struct arguments *arguments);

// Brings so many calls up, and runs a trial if that has worked. Adds up the results in *sum.
void shards_trial(struct shard *shards, unsigned calls, struct engine_trial *sum);

// Does engine_close() for all, and returns the sum.
unsigned shards_close(struct shard *shards);
