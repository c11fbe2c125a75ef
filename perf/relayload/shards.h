// SPDX-License-Identifier: BSD-3-Clause
// Spreads the calls over threads, each with an engine and a transport of its own. The main thread
// calls these functions. It shows the progress on a terminal while it waits.
#pragma once

#include "perf/relayload/arguments.h"

struct shards;

// Makes one shard for each engine of the plan.
struct shards *shards_open(struct arguments *arguments);

// Returns the mode of AF_XDP (xdp.h), or NULL with kernel sockets.
const char *shards_xdp_mode(const struct shards *shards);

// Brings so many calls up. Adds up the results in *sum.
void shards_settle(struct shards *shards, unsigned calls, struct engine_trial *sum);

// Runs a trial after shards_settle() has worked. Adds up the results in *sum.
void shards_measure(struct shards *shards, struct engine_trial *sum);

// Does engine_close() for all, and returns the sum.
unsigned shards_close(struct shards *shards);
