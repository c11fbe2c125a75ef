// SPDX-License-Identifier: BSD-3-Clause
// The grace period in which a machine keeps the site's shared addresses while its dataplane or
// its control plane restarts. A changed route would move the flows of the calls that survive the
// restart. No I/O. The event loop's thread.
#pragma once

#include <stdint.h>

// After the new dataplane has connected, its NICs need time for their link, and the probes to pass.
// A new control plane gets the same time to hear from the other daemons.
enum { GRACE_SETTLE_MS = 15000 };

// What BIRD, FRR, keepalived and the other machines learn of this machine.
struct grace_health {
	const char *unfit; // why entrance0 must have no carrier, or NULL
	bool is_usable;    // TURN can serve
	unsigned faults;   // the number of broken parts
};

enum grace_dataplane {
	GRACE_CONNECTED,
	GRACE_AWAITED, // it has ended, and its calls wait; or a new control plane has yet to reach
		       // it
	GRACE_LEAVING, // it drains, or has ended without calls that wait
};

// All zeros at the start.
struct grace {
	struct grace_health before; // when the grace period began
	uint64_t connected_ms, until_ms;
	bool resumes; // the period is that of a new control plane
};

// Begins the grace period of a new control plane. `before` is what the previous one has announced.
// The period ends as soon as the machine is that fit and usable again.
void grace_resume(struct grace *self, struct grace_health before, uint64_t now_ms);

// Returns the health to announce: `actual`, but during a restart no worse than before it.
struct grace_health grace_apply(struct grace *self, struct grace_health actual,
	enum grace_dataplane dataplane, uint64_t now_ms);
