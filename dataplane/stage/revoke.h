// SPDX-License-Identifier: BSD-3-Clause
// Ends the permissions and channels whose peers the rules no longer permit. Their allocations stay.
// Only the worker that owns the mappings calls it.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct peer_lists;
struct worker;

// Checks a bounded number of mappings, and ends those that `lists` forbid. Continues from
// *position, which starts at 0. Returns true when all are checked.
bool revoke_some(struct worker *worker, const struct peer_lists *lists, uint32_t *position);
