// SPDX-License-Identifier: BSD-3-Clause
// Ends the TURN permissions and channels ("mappings") whose peer addresses the relay's rules no
// longer allow. Their allocations stay. Only the worker that owns the mappings calls this code.
#pragma once

#include <stdint.h>

struct peer_lists;
struct worker;

// Checks a limited number of mappings against `lists`, the allowed and denied ranges of peer
// addresses. Ends each mapping whose peer is not allowed. Continues from *position, which starts at
// 0. Returns true when all are checked.
bool revoke_some(struct worker *worker, const struct peer_lists *lists, uint32_t *position);
