// SPDX-License-Identifier: BSD-3-Clause
// Which worker serves which queue, and the hand-off rings between workers. Main lcore, while no
// worker runs.
#pragma once

struct dataplane;
struct port;

// Sets `queue_owner` of all ports. With several pools, it does not depend on how many of its
// pooled queues a port has opened. Queues that a port may get later have an owner, too.
void queues_deal(struct dataplane *dataplane);
// Returns how many queues a port that is away can have, before a worker has too many. Workers may
// run.
unsigned queues_most(const struct dataplane *dataplane, const struct port *port);
// Notes how far the workers have read their queues, for the next queues_arrange.
void queues_recall(struct dataplane *dataplane);
// Gives each worker its receive queues and a way to transmit on every port; makes the rings.
// Returns 0, -ENOMEM or -ENOSPC.
int queues_arrange(struct dataplane *dataplane);
