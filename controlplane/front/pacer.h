// SPDX-License-Identifier: BSD-3-Clause
// Limits the output of relay-front or relay-services to its share of [node] bandwidth
// (pacer_messages.h).
//
// Calls have priority, and transfers such as downloads get the remaining bandwidth. A tenth of the
// rate is reserved for transfers, so letters still flow under a flood or without the control plane.
// Waiting transfers are served round robin. Nothing is dropped.
//
// Bytes that cannot wait are sent at once and recorded as a debt. The pacer pays the debt from the
// transfers' share. The dataplane is charged only as the debt is paid, so such a burst takes no
// bandwidth from calls.
#pragma once

#include "controlplane/front/pacer_messages.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/queue.h>

// A flow's turn is never cut below this number of bytes.
enum { PACER_LEAST = 1400 };
// The approximate bytes that TCP and TLS send to set up a connection, without a CA's chain.
enum { PACER_HANDSHAKE = 1000 };

// One transfer whose output the pacer limits. The caller sets `pause`, `resume` and `context`, and
// zeros the other members.
struct pacer_flow {
	// Stops the transfer. pacer_allow calls it with the pacer's lock held. May be NULL.
	void (*pause)(void *context);
	void (*resume)(void *context); // continues the transfer; called on the loop's thread
	void *context;

	size_t wanted, granted;
	bool waits;
	TAILQ_ENTRY(pacer_flow) entry;
};

struct pacer {
	_Atomic uint64_t rate; // bytes a second; the loop's thread writes it, any thread reads it
	pthread_mutex_t lock;  // protects the members below
	uint64_t sent, until, waits, debt;
	int64_t reserve; // bytes left in this tick, out of the tenth that is reserved for transfers
	bool is_bypassed;
	size_t waiting;
	TAILQ_HEAD(pacer_queue, pacer_flow) queue;
};

// ---- on the flow's thread ----

// Returns how many of the `wanted` bytes the flow may send now. `wanted` must not be 0. A result of
// 0 means that the flow is paused until the pacer calls its `resume`.
size_t pacer_allow(struct pacer *pacer, struct pacer_flow *flow, size_t wanted);
// Subtracts sent bytes from the amount that pacer_allow has granted.
void pacer_use(struct pacer_flow *flow, size_t bytes);

// ---- on any thread ----

// Records bytes that were sent without asking pacer_allow. They become a debt, which delays later
// transfers.
void pacer_charge(struct pacer *pacer, size_t bytes);
// Works like pacer_charge, for output that the caller can skip. Returns false, and charges nothing,
// if the debt of bytes sent in advance exceeds half its limit.
bool pacer_try_charge(struct pacer *pacer, size_t bytes);
// Returns true if so many bytes were sent in advance (pacer_charge) that new work has to wait.
bool pacer_is_overdrawn(struct pacer *pacer);

// ---- on the loop's thread ----

void pacer_open(struct pacer *pacer);
void pacer_close(struct pacer *pacer);
// Applies the rate and the allowance that the control plane has sent.
void pacer_set(struct pacer *pacer, const struct desk_pace *pace);
// Refills the bandwidth that is reserved for transfers, and returns the report of sent bytes for
// the control plane. Call it DESK_PACE_TICKS times a second.
struct desk_sent pacer_tick(struct pacer *pacer);
// Removes a flow from the queue without resuming it.
void pacer_cancel(struct pacer *pacer, struct pacer_flow *flow);
// Turns the bypass on or off. While it is on, all paused flows are resumed and no flow is paused,
// so that the HTTP server can stop.
void pacer_bypass(struct pacer *pacer, bool on);
