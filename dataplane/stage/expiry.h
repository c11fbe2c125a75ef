// SPDX-License-Identifier: BSD-3-Clause
// Removes expired TURN allocations, permissions and channels. The worker that owns them calls it.
#pragma once

#include <stdint.h>

struct worker;

// Scans up to `budget` entries, and removes the expired ones. Returns how many it removed.
unsigned expiry_scan(struct worker *worker, uint64_t now, unsigned budget);
