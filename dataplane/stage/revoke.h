// SPDX-License-Identifier: BSD-3-Clause
// Ends the permissions and channels whose peers the rules no longer permit. Their allocations stay.
// Owner worker.
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct peer_lists;
struct worker;

// Does a bounded part of the walk, from *position (at first 0) on. Returns true after the last one.
bool revoke_some(struct worker *worker, const struct peer_lists *lists, uint32_t *position);
