// SPDX-License-Identifier: BSD-3-Clause
// Removes expired TURN allocations, permissions and channels. The worker that owns them calls it.
#pragma once

#include <stdint.h>

struct worker;

// Checks about `budget` allocations, permissions and channels in total, and removes the expired
// ones. Continues where the previous call stopped. Returns how many it removed.
unsigned expiry_scan(struct worker *worker, uint64_t now, unsigned budget);
