// SPDX-License-Identifier: BSD-3-Clause
// The engines' transports over AF_XDP, with a socket on each queue of one NIC. No setting of the
// NIC changes, so its RSS may put a datagram on any queue. The thread of that queue hands it to the
// thread of the call. So all threads must poll as long as one of them waits for datagrams.
//
// The main thread calls these functions, while no engine runs.
#pragma once

#include "perf/relayload/uplink.h"

enum { XDP_THREADS_MAX = 64 };

struct xdp;

// Makes transports for `room` calls in each engine of the plan. The NIC must have a queue for each
// engine. Keeps `sources`. Ends the program on an error.
struct xdp *xdp_open(const struct uplink *uplink, const struct sockets_sources sources[static 2],
	const struct engine_plan *plan, unsigned room);
void xdp_close(struct xdp *xdp);

// Returns the transport of an engine. Its poll() also takes NULL for an engine that is closed.
struct engine_transport xdp_transport(struct xdp *xdp, unsigned engine);

// Counts the received frames that found no room so far. The transports count only unsent frames.
uint64_t xdp_overflows(const struct xdp *xdp);

// Returns "zero-copy", "copy", or "generic" if the driver does not run the XDP program.
const char *xdp_mode(const struct xdp *xdp);
