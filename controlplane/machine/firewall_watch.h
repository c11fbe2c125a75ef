// SPDX-License-Identifier: BSD-3-Clause
// Judges the firewall again and again while the relay runs. A small ruleset is judged at once, so
// that `status` is up to date. A large one, as on a Kubernetes node, would delay TURN requests. A
// thread judges that one, for about a hundredth of the time. Call these from the event loop.
#pragma once

#include "controlplane/machine/firewall.h"

#include <pthread.h>
#include <stdatomic.h>

// Zeroed at first.
struct firewall_watch {
	struct firewall_finding finding; // the latest
	uint64_t due_ms;
	bool running; // the thread has the members below
	pthread_t thread;
	atomic_bool finished;
	struct net_address addresses[CONFIG_LISTEN_MAX];
	struct firewall_subject subject;
	struct firewall_finding result;
	uint64_t cost_ms; // CPU time of the last judgement
};

// Updates watch->finding, or goes on with that. `machine` has no ruleset.
void firewall_watch_look(struct firewall_watch *watch, const struct machine *machine,
	const struct config *config, uint64_t now_ms);
// Waits for the thread.
void firewall_watch_end(struct firewall_watch *watch);
