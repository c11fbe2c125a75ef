// SPDX-License-Identifier: BSD-3-Clause
// Limits the send rate of relay-front or relay-services, so that the whole relay stays within the
// setting [node] bandwidth.
//
// Voice and video calls have priority. This program's transfers, such as downloads, share the
// remaining bandwidth round robin. A transfer may have to wait, but no data is dropped. A tenth of
// the limit is always guaranteed to transfers.
//
// Output that cannot wait is sent at once, even above the limit. The excess bytes are called the
// debt. The pacer makes up for the debt by slowing the transfers afterwards. The debt limit
// is 100 ms of traffic at the full rate, but at least 64 KiB. The pacer reports the debt to the
// control plane only as it repays it, so a burst takes no bandwidth from calls.
#pragma once

#include "front/api/pacer_messages.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/queue.h>

// The fewest bytes that the pacer grants to a transfer at a time, unless it asks for fewer.
enum { PACER_LEAST = 1400 };
// The approximate number of bytes sent in a TCP and TLS handshake, not counting CA certificates.
enum { PACER_HANDSHAKE = 1000 };

// One transfer whose output the pacer limits. The caller sets `pause`, `resume` and `context`, and
// zeros the other members.
struct pacer_flow {
	// Stops the transfer. pacer_allow calls it with the pacer's lock held. May be NULL.
	void (*pause)(void *context);
	// Continues the paused transfer. The pacer calls it on the event loop's thread.
	void (*resume)(void *context);
	void *context;

	size_t wanted, granted;
	bool waits;
	TAILQ_ENTRY(pacer_flow) entry;
};

struct pacer {
	// The relay's bandwidth limit in bytes a second, or 0 for no limit. Only the event loop's
	// thread writes it. Any thread may read it.
	_Atomic uint64_t rate;
	pthread_mutex_t lock; // protects the members below
	uint64_t sent, until, waits, debt;
	// Bytes that transfers may still send even if calls use all the bandwidth. pacer_tick
	// refills this budget at a tenth of the bandwidth limit.
	int64_t reserve;
	bool is_bypassed;
	size_t waiting;
	TAILQ_HEAD(pacer_queue, pacer_flow) queue;
};

// ---- on the flow's thread ----

// Returns how many of the `wanted` bytes the flow may send now. `wanted` must not be 0. A result of
// 0 means that the flow is paused until the pacer calls its `resume`.
size_t pacer_allow(struct pacer *pacer, struct pacer_flow *flow, size_t wanted);
// Reports that the flow has sent `bytes` of the amount that pacer_allow has granted to it.
void pacer_use(struct pacer_flow *flow, size_t bytes);

// ---- on any thread ----

// Records bytes that were sent without asking pacer_allow. They become a debt, which delays later
// transfers.
void pacer_charge(struct pacer *pacer, size_t bytes);
// Asks whether `bytes` of optional output may be sent at once. If so, counts them as sent and
// returns true. Returns false if the debt is above half the debt limit. The caller then skips the
// output.
bool pacer_try_charge(struct pacer *pacer, size_t bytes);
// Returns true if the debt is above the debt limit. The caller then delays new work, such as TLS
// handshakes.
bool pacer_is_overdrawn(struct pacer *pacer);

// ---- on the event loop's thread ----

void pacer_open(struct pacer *pacer);
void pacer_close(struct pacer *pacer);
// Applies a message from the control plane, which gives the rate limit and the bytes that this
// program may send.
void pacer_set(struct pacer *pacer, const struct control_pace *pace);
// Refills the transfers' guaranteed share of the bandwidth. Call it CONTROL_PACE_TICKS times a
// second. Returns a report of the bytes sent so far, which the caller must pass to the control
// plane.
struct control_sent pacer_tick(struct pacer *pacer);
// Cancels a paused transfer's wait for bandwidth. The pacer will not call its `resume`.
void pacer_cancel(struct pacer *pacer, struct pacer_flow *flow);
// Suspends pacing if `on` is true, and restores it otherwise. Suspending resumes all paused flows,
// so that the HTTP server can shut down.
void pacer_bypass(struct pacer *pacer, bool on);
