// SPDX-License-Identifier: BSD-3-Clause
// Keeps a listener reachable under each card that the account serves.
//
// A listener has one pair of keys. So it starts a child listener for each other card: an operation
// of the same kind and id. A child fetches no letters, emits no BR_DONE, and ends before its
// leader.
#pragma once

#include "endpoint/client/base/operation.h"

// Works as operation_create, for a child of any kind with its leader's settings.
void *children_create(struct operation *leader, const struct operation_kind *kind);
// Starts the missing children of a listener, and stops those of cards that are no longer served.
void children_update(struct operation *leader);
// Stops each other operation with the same id, unless it was stopped before.
void children_stop(const struct operation *op);
// Returns the next other operation with the same id, or NULL. after NULL: the first one.
struct operation *children_next(const struct operation *op, const struct operation *after);
