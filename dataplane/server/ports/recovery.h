// SPDX-License-Identifier: BSD-3-Clause
// Does the steps of the ports' life cycle (port/life.h): opens one port again while the other ports
// serve. The workers pause only to give up the port's queues, and to take them again.
//
// A driver may block for a long time: iavf waits up to 40 s for its host. So a port is closed and
// opened on a thread of its own, which the watchdog does not monitor. Main lcore.
#pragma once

#include "dataplane/port/kind.h"

#include <pthread.h>

struct dataplane;

struct recovery {
	struct lives lives; // while it is busy, `thread` has not been joined
	pthread_t thread;
	_Atomic bool done; // thread: w, main: rw
	// The attempt. While it runs, only the thread uses these.
	struct port port;
	bool opens;
	unsigned most_queues; // that the workers can take
	int result;
	struct life_wish wish; // if the result is -ENOBUFS
	bool held;             // the kernel still has buffers of the closed port
	char error[PORT_ERROR_SIZE];

	int told[PORTS_MAX]; // each port's trouble that was logged last: a negative errno, or 0
	bool ports_changed; // they steer differently or have other interfaces; the caller clears it
};

// Takes over the ports as the start has left them.
void recovery_begin(struct dataplane *dataplane);
// Has a port opened again for a fault, and logs that. now_ms: dataplane_now_ms clock.
void recovery_report(
	struct dataplane *dataplane, struct port *port, struct port_fault fault, uint64_t now_ms);
// Has the dataplane restart if a port that serves must fall back.
void recovery_judge(struct dataplane *dataplane, const struct port *port);
// Ends an attempt that is done, and does the steps that are due. Returns false if the dataplane has
// to exit, and the log says why.
[[nodiscard]] bool recovery_tick(struct dataplane *dataplane, uint64_t now_ms);
// Waits up to a second for a running attempt, and closes its port. Returns false if the driver
// still blocks: the process must then end without closing or freeing anything.
[[nodiscard]] bool recovery_end(struct recovery *recovery);
