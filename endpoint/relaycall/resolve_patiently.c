// SPDX-License-Identifier: BSD-3-Clause
// See resolve_patiently.h.
#include "endpoint/relaycall/resolve_patiently.h"

#include "endpoint/relaycall/relaycall.h"

#include <signal.h>
#include <unistd.h>

enum { WAIT_S = 2 };

// Returns how many addresses the first relay has that is found.
static size_t wait_for(const struct endpoint_contact_relay *relays, size_t relay_count,
	struct endpoint_transport out[ENDPOINT_RELAYS_MAX])
{
	char why[ENDPOINT_RESOLVE_WHY_SIZE] = "";

	for (bool told = false;; told = true) {
		for (size_t i = 0; i < relay_count; i++) {
			const size_t count = endpoint_resolve(&relays[i], out, why);
			if (count > 0)
				return count;
		}
		if (!told)
			relaycall_fail(
				0, "the relay's address cannot be found yet: %s; trying on", why);
		signal(SIGINT, SIG_DFL); // ends it, also in the background of a script
		sleep(WAIT_S);
	}
}

size_t resolve_patiently(const struct endpoint_contact_relay *relay,
	struct endpoint_transport out[ENDPOINT_RELAYS_MAX])
{
	return wait_for(relay, 1, out);
}

void resolve_wait_for_any(const struct endpoint_contact_relay *relays, size_t count)
{
	struct endpoint_transport found[ENDPOINT_RELAYS_MAX];

	(void)wait_for(relays, count, found);
}
