// SPDX-License-Identifier: BSD-3-Clause
// Opens a pci port again after a reset of its NIC, or when a missing NIC comes, while the other
// ports serve. The workers pause only to give up the port's queues, and to take them again.
//
// A driver may block for a long time: iavf waits up to 40 s for its host. So each attempt runs on a
// thread of its own, which the watchdog does not monitor. DPDK cannot probe two devices at once, so
// only one attempt runs at a time, and the ports that are away take turns. Main lcore.
#pragma once

#include "dataplane/port/port.h"
#include "dataplane/table/limits.h"

#include <pthread.h>

struct dataplane;

struct recovery {
	bool busy; // `thread` has not been joined
	pthread_t thread;
	_Atomic bool done; // thread: w, main: rw
	// The attempt. While `busy`, only the thread uses these.
	struct port port;
	int result;
	char error[PORT_ERROR_SIZE];

	unsigned last;                // the port of the latest attempt
	unsigned failures[PORTS_MAX]; // since each port went away
	bool told[PORTS_MAX];         // one of those failures was logged
	unsigned refusals[PORTS_MAX]; // failures in a row while the kernel's interface had a link
	int late_results[PORTS_MAX];  // why late_nics.h could not take each NIC, as last logged
	uint64_t fallback_ms;         // when to ask port_fallback_is_due and late_nics_are_due next
	uint64_t stall_ms;            // when to call nic_stall_look next
	uint64_t next_ms;             // no attempt begins earlier
};

enum recovery_need {
	RECOVERY_FINE,
	// A driver has not returned its buffers, ports must fall back, or a bifurcated NIC has
	// come: call dataplane_reopen.
	RECOVERY_NEEDS_BUFFERS,
	RECOVERY_FAILED, // the workers do not run, and the log says why
};

// Takes each NIC that was reset or has stalled (port/nic_stall.h) from the workers, ends an attempt
// that is done, and begins the next. now_ms: dataplane_now_ms clock.
enum recovery_need recovery_tick(struct dataplane *dataplane, uint64_t now_ms);

// Returns true while an attempt runs. Meanwhile, no port may be made or closed.
static inline bool recovery_is_busy(const struct recovery *recovery)
{
	return recovery->busy;
}

// Waits up to a second for a running attempt, and closes its port. Returns false if the driver
// still blocks: the process must then end without closing or freeing anything.
bool recovery_end(struct recovery *recovery);
