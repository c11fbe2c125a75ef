// SPDX-License-Identifier: BSD-3-Clause
// The life cycle of the ports: which one is closed or opened next, and when. No I/O, and the caller
// gives the time. server/ports/recovery.c does the steps. Main lcore.
//
//     CLOSED --its check passes--> OPENING --open--> SERVING --fault--> CLOSING --> CLOSED
//                                     '--failure--> CLOSED, or CLOSING if buffers are still held
//
// DPDK cannot probe two devices at once, so only one port is closed or opened at a time, and the
// ports take turns.
//
// Some changes need a restart of the dataplane. The second half of this file keeps such restarts
// from looping.
#pragma once

#include "lib/config/config.h"

#include <stdint.h>

enum : unsigned {
	LIFE_QUICK_ATTEMPTS = 10, // so many follow each other after a short pause
	LIFE_QUICK_PAUSE_MS = 100,
	LIFE_PAUSE_MS = 1100,
	LIFE_HOLD_STEPS = 9,   // the pause for an interface that refuses doubles up to 9 minutes
	LIFE_STALL_MS = 10000, // between two reopenings for a stall, because they may not help
	// The refusals after which a port should fall back. A NIC's RDMA device comes back a little
	// later than its link.
	LIFE_REFUSALS_MAX = 5,
	LIFE_RESTARTS_MAX = 5, // within LIFE_RESTARTS_MS
	LIFE_RESTARTS_MS = 600000,
};

enum life_state : uint8_t { LIFE_CLOSED, LIFE_OPENING, LIFE_SERVING, LIFE_CLOSING };

enum life_fault : uint8_t {
	LIFE_FINE,
	LIFE_IMPAIRED, // the port still serves in part, and does so until it can be closed
	LIFE_STALLED,  // the same, but reopening it may not help
	LIFE_BROKEN,   // the workers must give it up at once
};

enum life_outcome : uint8_t {
	LIFE_DONE,
	LIFE_FAILED,
	LIFE_REFUSED, // it failed although the interface has a link
	LIFE_BLOCKED, // another program is on the interface; such an attempt disturbs nothing
	LIFE_UNFIT,   // the buffers do not suit the port, so a quick attempt cannot help
};

struct life {
	enum life_state state;
	enum life_fault fault; // of a serving port that is about to be closed
	// An attempt is short, but may reset a NIC that also carries the kernel's traffic.
	bool on_interface;
	unsigned failures, refusals; // in a row
	uint64_t turn_ms;            // its next turn
	uint64_t hold_ms;            // until when an interface that refuses it is left alone
	uint64_t stall_ms;           // until when a stall is ignored
};

// The caller sets `count`, and each port's `state` and `on_interface`. The rest starts zeroed.
struct lives {
	struct life ports[CONFIG_PORTS_MAX];
	unsigned count;
	unsigned current; // the port of the latest step other than LIFE_WITHDRAW
	bool busy;        // that port is being closed or opened
};

enum life_action : uint8_t {
	LIFE_REST,
	LIFE_WITHDRAW, // take the port from the workers
	LIFE_CLOSE,    // close it, and call life_end
	LIFE_CHECK,    // check its interface, and call life_checked
};

struct life_step {
	enum life_action action;
	unsigned port;
};

// Reports a port's fault. Returns true if it is new: the port will be reopened, or sooner.
bool life_report(struct life *life, enum life_fault fault, uint64_t now_ms);
// Returns the next step. Call it until that is LIFE_REST.
[[nodiscard]] struct life_step life_next(struct lives *lives, uint64_t now_ms);
// Takes the result of LIFE_CHECK. Returns true if the caller has to open the port, and call
// life_end.
[[nodiscard]] bool life_checked(struct lives *lives, bool passes, uint64_t now_ms);
// Takes the result of closing or opening. `held`: the kernel still has buffers of the closed port.
void life_end(struct lives *lives, enum life_outcome outcome, bool held, uint64_t now_ms);

// ---- restarts ----

enum life_need : uint8_t {
	LIFE_NEEDS_NOTHING,
	LIFE_NEEDS_BUFFERS,
	LIFE_NEEDS_KIND,
	LIFE_NEEDS_FALLBACK
};

// What a port needs. `mtu` and `queues` are 0 if they do not matter.
struct life_wish {
	enum life_need need;
	uint16_t mtu, queues;
};

// Outlives the process. Starts zeroed.
struct life_restarts {
	// When each of the latest restarts stops counting, the oldest first.
	uint64_t until_ms[LIFE_RESTARTS_MAX];
	struct life_wish tried[CONFIG_PORTS_MAX]; // each port's last wish, until it is granted
};

enum life_verdict : uint8_t { LIFE_RESTART, LIFE_IN_VAIN, LIFE_TOO_OFTEN };

// Tells if this wish has been tried, and was not granted.
bool life_has_tried(const struct life_restarts *restarts, unsigned port, struct life_wish wish);
// Decides on a restart for a wish, and counts it.
[[nodiscard]] enum life_verdict life_restart(
	struct life_restarts *restarts, unsigned port, struct life_wish wish, uint64_t now_ms);
// Forgets the wish of a port that has opened, if this MTU and these queues grant it.
void life_grant(struct life_restarts *restarts, unsigned port, uint16_t mtu, uint16_t queues);
