// SPDX-License-Identifier: BSD-3-Clause
// From the TURN core's counters to what an operator can do; see turn_warnings.h.
#include "controlplane/turn/turn_warnings.h"

#include "controlplane/turn/turn.h"

// A few failures are somebody's typing; nobody getting in is the relay's configuration.
enum { FAILURES_ENOUGH = 3 };

void turn_warnings_gather(const struct turn_core *core, struct warnings *warnings)
{
	uint64_t wrong = turn_core_recent(core, TURN_COUNTER_wrong_passwords) +
			 turn_core_recent(core, TURN_COUNTER_unknown_names);
	uint64_t expired = turn_core_recent(core, TURN_COUNTER_expired_credentials);
	uint64_t endless = turn_core_recent(core, TURN_COUNTER_endless_credentials);
	if (endless)
		status_warn(warnings,
			"%llu credentials of the last %d minutes never expire, because their time "
			"is centuries ahead: have the application server write seconds of UNIX "
			"time, then change [turn] secret",
			(unsigned long long)endless, TURN_RECENT_MINUTES);
	if (turn_core_recent(core, TURN_COUNTER_allocate_ok) ||
		turn_core_recent(core, TURN_COUNTER_refresh_ok))
		return;
	if (wrong >= FAILURES_ENOUGH)
		status_warn(warnings,
			"no client was admitted during the last %d minutes, and %llu requests had "
			"a wrong password or an unknown name: compare [turn] auth, secret and user "
			"with what the application gives out",
			TURN_RECENT_MINUTES, (unsigned long long)wrong);
	if (expired >= FAILURES_ENOUGH)
		status_warn(warnings,
			"no client was admitted during the last %d minutes, and %llu credentials "
			"had expired: compare this machine's clock with the application server's "
			"(\"timedatectl\")",
			TURN_RECENT_MINUTES, (unsigned long long)expired);
}
