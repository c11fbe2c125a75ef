// SPDX-License-Identifier: BSD-3-Clause
// The grace period in which a machine keeps the site's shared addresses while its dataplane
// restarts. A changed route would move the flows of the calls that the new dataplane restores.
// No I/O. The event loop's thread.
#pragma once

#include <stdbool.h>
#include <stdint.h>

// After the new dataplane has connected, its NICs need time for their link, and the probes to pass.
enum { GRACE_SETTLE_MS = 15000 };

// What BIRD, FRR, keepalived and the other machines learn of this machine.
struct grace_health {
	const char *unfit; // why entrance0 must have no carrier, or NULL
	bool is_usable;    // TURN can serve
	unsigned faults;   // the number of broken parts
};

enum grace_dataplane {
	GRACE_CONNECTED,
	GRACE_AWAITED, // it has ended, and its calls wait for the next one
	GRACE_LEAVING, // it drains, or has ended without calls that wait
};

// All zeros at the start.
struct grace {
	struct grace_health before; // when the grace period began
	uint64_t connected_ms, until_ms;
};

// Returns the health to announce: `actual`, but during a restart no worse than before it.
struct grace_health grace_apply(struct grace *self, struct grace_health actual,
	enum grace_dataplane dataplane, uint64_t now_ms);
