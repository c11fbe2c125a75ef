// SPDX-License-Identifier: BSD-3-Clause
// From the TURN core's counters to what an operator can do; see turn_warnings.h.
#include "controlplane/turn/turn_warnings.h"

#include "controlplane/turn/turn.h"

#include <stdio.h>

// A few failures are somebody's typing; nobody getting in is the relay's configuration.
enum { FAILURES_ENOUGH = 3 };

static void warn_of_limit(const struct turn_core *core, struct warnings *warnings,
	enum turn_counter counter, const char *why, const char *what_to_do)
{
	uint64_t count = turn_core_recent(core, counter);
	if (count)
		status_warn(warnings,
			"%llu allocations were refused in the last %d minutes: %s: %s, then "
			"\"relayctl reload\"",
			(unsigned long long)count, TURN_RECENT_MINUTES, why, what_to_do);
}

static void warn_of_credentials(const struct turn_core *core, struct warnings *warnings)
{
	uint64_t wrong = turn_core_recent(core, TURN_COUNTER_wrong_passwords) +
			 turn_core_recent(core, TURN_COUNTER_unknown_names);
	uint64_t expired = turn_core_recent(core, TURN_COUNTER_expired_credentials);
	uint64_t endless = turn_core_recent(core, TURN_COUNTER_endless_credentials);
	if (endless)
		status_warn(warnings,
			"%llu credentials of the last %d minutes never expire, because their time "
			"seems "
			"to be in milliseconds: have the application server write seconds, then "
			"change "
			"[turn] secret",
			(unsigned long long)endless, TURN_RECENT_MINUTES);
	if (turn_core_recent(core, TURN_COUNTER_allocate_ok) ||
		turn_core_recent(core, TURN_COUNTER_refresh_ok))
		return;
	if (wrong >= FAILURES_ENOUGH)
		status_warn(warnings,
			"no client got in during the last %d minutes, and %llu requests had a "
			"wrong password or an unknown name: compare [turn] auth, secret and user "
			"with what the application gives out",
			TURN_RECENT_MINUTES, (unsigned long long)wrong);
	if (expired >= FAILURES_ENOUGH)
		status_warn(warnings,
			"no client got in during the last %d minutes, and %llu credentials had "
			"expired: compare this machine's clock with the application server's "
			"(\"timedatectl\")",
			TURN_RECENT_MINUTES, (unsigned long long)expired);
}

void turn_warnings_gather(
	const struct turn_core *core, const struct config *config, struct warnings *warnings)
{
	char why[96];
	snprintf(why, sizeof(why), "their user had %u already", config->turn.quota);
	warn_of_limit(core, warnings, TURN_COUNTER_over_quota, why,
		"raise [turn] quota, or give each client a user name of its own");
	snprintf(why, sizeof(why), "their network had %u already", config->turn.prefix_quota);
	warn_of_limit(
		core, warnings, TURN_COUNTER_over_prefix_quota, why, "raise [turn] prefix-quota");
	snprintf(why, sizeof(why), "the relay had %u already", config->turn.total_quota);
	warn_of_limit(
		core, warnings, TURN_COUNTER_over_total_quota, why, "raise [turn] total-quota");
	warn_of_limit(core, warnings, TURN_COUNTER_no_port_ipv4,
		"no relayed port was free for IPv4", "widen [address] relay-ports");
	warn_of_limit(core, warnings, TURN_COUNTER_no_port_ipv6,
		"no relayed port was free for IPv6", "widen [address] relay-ports");
	warn_of_limit(core, warnings, TURN_COUNTER_over_new_allocations,
		"too many came in one second", "raise [guard] new-allocations");
	uint64_t full = turn_core_recent(core, TURN_COUNTER_no_room_in_dataplane);
	if (full)
		status_warn(warnings,
			"%llu requests were refused in the last %d minutes because the tables of "
			"relay-dataplane were full: raise [dataplane] mappings, then restart it",
			(unsigned long long)full, TURN_RECENT_MINUTES);
	warn_of_credentials(core, warnings);
}
