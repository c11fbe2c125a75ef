// SPDX-License-Identifier: BSD-3-Clause
// Ends the TURN permissions and channels ("mappings") whose peer addresses the relay's rules no
// longer allow. Their allocations stay. Only the worker that owns the mappings calls this code.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct peer_lists;
struct worker;

// Checks a bounded number of mappings, and ends those whose peer address is forbidden by `lists`.
// Continues from *position, which starts at 0. Returns true when all are checked.
bool revoke_some(struct worker *worker, const struct peer_lists *lists, uint32_t *position);
