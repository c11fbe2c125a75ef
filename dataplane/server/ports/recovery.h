// SPDX-License-Identifier: BSD-3-Clause
// Opens one port again while the other ports serve: after a reset of its NIC, when its NIC or
// interface comes, or as its fallback. The workers pause only to give up the port's queues, and to
// take them again.
//
// A driver may block for a long time: iavf waits up to 40 s for its host. So each attempt runs on a
// thread of its own, which the watchdog does not monitor. DPDK cannot probe two devices at once, so
// only one attempt runs at a time, and the ports that are away take turns. A port on an interface
// goes first until it has failed. Main lcore.
#pragma once

#include "dataplane/port/port.h"
#include "dataplane/port/kinds/xdp_hold.h"
#include "dataplane/table/limits.h"
#include "lib/config/footprint.h"

#include <pthread.h>

struct dataplane;

// What has happened to a port since it went away.
struct recovery_absence {
	bool postponed; // it still serves, and goes away when the running attempt ends
	unsigned failures;
	bool told;         // one of those failures was logged
	bool told_hold;    // the wait for the kernel (xdp_hold.h) was logged
	unsigned refusals; // failures in a row while a bifurcated NIC's interface had a link
	int obstacle;      // why its NIC or interface could not be taken, as last logged
	uint64_t next_ms;  // the port's next turn
	uint64_t hold_ms;  // until when an interface that refuses the port is left alone
};

struct recovery {
	bool busy; // `thread` has not been joined
	pthread_t thread;
	_Atomic bool done; // thread: w, main: rw
	// The attempt. While `busy`, only the thread uses these.
	struct port port;
	bool closes;        // it only closes the port
	bool may_add_pools; // for buffers_provide
	bool may_grow;      // the port may get larger buffers (larger_buffers.h)
	struct footprint_port shapes[PORTS_MAX]; // of all ports, for those buffers
	unsigned most_queues;                    // that the workers can take
	int result;
	char error[PORT_ERROR_SIZE];
	struct xdp_hold holds[PORTS_MAX]; // what the kernel still has of each closed port

	unsigned last; // the port that had the latest turn
	struct recovery_absence absences[PORTS_MAX];
	uint64_t fallback_ms; // when to call port_fallback_judge next
	uint64_t stall_ms;    // when to call nic_stall_look next
	bool ports_changed; // they steer differently or have other interfaces; the caller clears it
};

enum recovery_need {
	RECOVERY_FINE,
	// A port cannot get its buffers beside the others: call dataplane_reopen.
	RECOVERY_NEEDS_BUFFERS,
	RECOVERY_FAILED, // the dataplane has to exit, and the log says why
};

// Tells if reopening all ports would interrupt more than reopening `port` alone. Otherwise it is
// the better way to larger buffers, because it leaves no port with former ones.
bool recovery_spares_others(const struct dataplane *dataplane, const struct port *port);

// Takes an open port from the workers. recovery_tick then closes it and opens it again. Returns
// false in the case of RECOVERY_FAILED.
bool recovery_send_away(struct dataplane *dataplane, struct port *port);
// The same for a port that still serves in part. If an attempt runs, the port serves until that
// ends, because it could not return earlier.
bool recovery_send_away_soon(struct dataplane *dataplane, struct port *port);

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
