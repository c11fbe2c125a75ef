// SPDX-License-Identifier: BSD-3-Clause
// Compares this machine with the others of its site, and reports in what they differ. A difference
// changes no route: no machine can know which one is right, and each rollout has differences for a
// while. No I/O but the given stream. The event loop's thread.
#pragma once

#include "controlplane/site/digests.h"

// All zeros at the start. It holds a secret.
struct comparison {
	struct digests digests;
	// In the order of the findings.
	struct compared_machine {
		struct net_address address;
		uint64_t heard_ms;                // when its digests last came; 0: never
		uint64_t since_ms[SITE_SUBJECTS]; // since when it differs; 0: it does not
	} machines[SITE_MACHINES_MAX];
};

// Compares the digests in the findings with this machine's, which it also writes to *own.
void comparison_take(struct comparison *self, const struct service_context *context,
	const struct site_findings *findings, uint64_t now_ms, struct site_digests *own);
// Adds the line of `relayctl status` that says how many machines are compared.
void comparison_add_line(const struct comparison *self, uint64_t now_ms, struct admin_reply *reply);
void comparison_warn(const struct comparison *self, uint64_t now_ms, struct warnings *warnings);
void comparison_write_series(const struct comparison *self, uint64_t now_ms, FILE *out);
