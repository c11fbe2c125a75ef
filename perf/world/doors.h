// SPDX-License-Identifier: BSD-3-Clause
// The doors out of the stages for programs that measure them alone. What is finished is kept until
// the burst is over; anything else ends the program. Include once per program.
#pragma once

#include "dataplane/stage/trunk.h"

#include <rte_mbuf.h>

#include <stdio.h>
#include <stdlib.h>

static __thread unsigned finished;
static __thread struct rte_mbuf *out[BURST_MAX];

void worker_transmit(struct worker *worker, struct rte_mbuf **mbufs, unsigned count, uint16_t port)
{
	(void)worker, (void)port;
	for (unsigned i = 0; i < count; i++)
		out[finished++] = mbufs[i];
}

static void lost(const char *what)
{
	fprintf(stderr, "a packet was %s instead of relayed\n", what);
	exit(1);
}

void worker_drop(struct worker *worker, struct rte_mbuf *mbuf, enum stats_drop reason)
{
	(void)worker, (void)mbuf;
	lost(stats_drop_names[reason]);
}

void worker_punt(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_allocation_context *context)
{
	(void)worker, (void)mbuf, (void)headers, (void)port, (void)context;
	lost("punted");
}

void worker_punt_native(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	uint16_t port, const struct api_native_punt *punt)
{
	(void)worker, (void)mbuf, (void)headers, (void)port, (void)punt;
	lost("punted");
}

void worker_punt_trunk(struct worker *worker, struct rte_mbuf *mbuf, const struct headers *headers,
	const struct api_trunk_punt *punt)
{
	(void)worker, (void)mbuf, (void)headers, (void)punt;
	lost("punted");
}

void worker_trunk_event(struct worker *worker, const struct trunk_event *event)
{
	(void)worker, (void)event;
}

void worker_to_kernel(struct worker *worker, struct rte_mbuf *mbuf, uint16_t port)
{
	(void)worker, (void)mbuf, (void)port;
	lost("given to the kernel");
}

void worker_hand_off(struct worker *worker, uint16_t owner, struct rte_mbuf *mbuf, uint16_t port)
{
	(void)worker, (void)owner, (void)mbuf, (void)port;
	lost("handed over");
}

void worker_want_neighbour(struct worker *worker, const struct api_neighbour_wanted *wanted)
{
	(void)worker, (void)wanted;
}

int worker_open_port(struct worker *worker, unsigned own, uint16_t port)
{
	(void)worker, (void)own, (void)port;
	return 0;
}

void worker_close_port(struct worker *worker, unsigned own, uint16_t port)
{
	(void)worker, (void)own, (void)port;
}

void worker_expired(struct worker *worker, uint64_t allocation_id)
{
	(void)worker, (void)allocation_id;
}
