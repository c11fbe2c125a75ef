// SPDX-License-Identifier: BSD-3-Clause
// Puts an idle worker to sleep. With idle = poll, the worker keeps polling. With idle = sleep, it
// announces its sleep (doorbell.h) and arms its queues (wake.h) after REST_SPINS empty turns. It
// polls for REST_CHECKS more turns, which find any work from before the announcement. It then
// sleeps until a packet, the doorbell, or the timer for expiry and scrubbing wakes it.
//
// If several packets are expected within the latency budget, the worker coalesces them instead
// (gather.h), even between two busy turns. It naps with its queues unarmed, so senders pay for no
// wake-up. The doorbell ends such a nap, so commands and handed-over packets do not wait.
//
// The worker takes no timed naps before it sleeps, because a timer costs more than a wake-up by a
// packet: 30-40 us against 5 in a virtual machine. For the same reason, the housekeeping timer is
// set once per REST_SLEEP_MS and not per sleep.
//
// If a queue cannot wake the worker (ring ports, PCI devices without an interrupt per queue), the
// worker naps instead. Naps grow up to REST_NAP_MAX_NS, so a packet waits at most 50 us on real
// hardware, including the kernel's wake-up. UMWAIT and TPAUSE save power, but are not used, because
// the kernel still sees a busy core.
#pragma once

#include "dataplane/worker/doorbell.h"
#include "lib/rate/gather.h"
#include "dataplane/worker/real_time.h"

#include <poll.h>
#include <stdint.h>

struct worker;
struct worker_machine;
struct worker_settings; // stage/worker_settings.h

enum {
	REST_SPINS = 8, // empty turns before the worker prepares to sleep
	REST_CHECKS = 4,
	REST_NAP_STEP_NS = 2000,
	REST_NAP_MAX_NS = 40000,
	REST_SLEEP_MS = 10,
	REST_LAUNDER_MS = 1, // while buffers remain to be wiped
	REST_DESCRIPTORS_MAX = 70,
};

struct rest {
	struct doorbell bell; // main and other workers ring it
	int timer;
	bool may_rest, may_sleep;
	unsigned latency_us; // budget for coalescing packets; 0 with idle = poll
	bool timer_set;      // the timer is armed and has not fired
	bool announced;
	unsigned empty_turns;
	struct gather gather;
	struct real_time real_time;
	unsigned descriptor_count;
	struct pollfd descriptors[REST_DESCRIPTORS_MAX]; // the bell's, the timer's, the sockets',
							 // the TAPs', the fronts', the queues'
};

// Creates a worker's doorbell and timer. Call it before the workers start. Returns 0 or -errno.
int rest_arrange(struct worker_machine *machine, const struct worker_settings *settings);
// Rebuilds the poll set after the worker's queues have changed. The worker must not be running.
void rest_queues(struct worker_machine *machine, const struct worker_settings *settings);
// Applies the idle mode and the latency budget. Ports that were started with idle = poll may be
// unable to wake the worker, which then naps.
void rest_allow(struct rest *rest, const struct worker_settings *settings);
// Naps for the rest of the latency budget, to coalesce packets. Call it after emptying the queues.
// waited: the ticks for which new packets may already have waited. now: TSC. Returns false without
// a nap if few packets are expected or little budget is left.
bool rest_gather(struct worker *worker, uint64_t now, uint64_t waited);
// Spins, naps or sleeps after a loop turn without packets. now: TSC at the start of that turn.
void rest_take(struct worker *worker, uint64_t now);
// Marks the worker as awake, and disarms its queues' wake-ups.
void rest_wake(struct worker_machine *machine);
