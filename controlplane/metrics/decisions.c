// SPDX-License-Identifier: BSD-3-Clause
// What was decided and why, for the log at debug: sums of ten seconds, since a line for each
// decision would tell when somebody called.
#include "controlplane/metrics/series.h"

#include "controlplane/turn/turn.h"

static const struct {
	struct counter_name counter;
	const char *what;
} decisions[] = {{COUNTER_TURN(allocate_ok), "Allocate granted"},
	{COUNTER_TURN(first_challenges),
		"401, because the request had no credential, as is normal for a "
		"client's first request"},
	{COUNTER_TURN(unknown_names),
		"401, because neither user nor secret of [turn] matches the user name"},
	{COUNTER_TURN(wrong_passwords), "401, because the password does not match the user name"},
	{COUNTER_TURN(expired_credentials), "401, because the credential has expired"},
	{COUNTER_TURN(over_quota),
		"486, because a user has as many allocations as [turn] quota allows"},
	{COUNTER_TURN(over_prefix_quota),
		"486, because a network has as many allocations as [turn] prefix-quota allows"},
	{COUNTER_TURN(no_port_ipv4), "508, because no relayed port of IPv4 is free"},
	{COUNTER_TURN(no_port_ipv6), "508, because no relayed port of IPv6 is free"},
	{COUNTER_TURN(over_new_allocations), "508, because of [guard] new-allocations"},
	{COUNTER_TURN(no_descriptor), "508, because the dataplane may open no more sockets"},
	{COUNTER_TURN(no_room_in_dataplane), "508, because the dataplane's tables are full"},
	{COUNTER_TURN(token_rationed), "no answer, because too many tokens had to be checked"},
	{COUNTER_TURN(amplification_refused),
		"no answer, because it would be too large for an unauthenticated sender"},
	{COUNTER_TURN(error_403), "403, because [peers] forbids the peer"},
	{COUNTER_TURN(error_437), "437, because the allocation does not exist, or already exists"},
	{COUNTER_TURN(error_438), "438, because the nonce is old"},
	{COUNTER_TURN(error_441), "441, because the allocation belongs to another credential"},
#define DROPPED(name, cause, remedy) {COUNTER_DROP(name), "dropped, because " cause},
	STATS_DROPS(DROPPED)
#undef DROPPED
};

void series_decisions(const struct series_totals *before, const struct series_totals *now,
	void (*tell)(void *context, uint64_t times, const char *what), void *context)
{
	for (size_t i = 0; i < sizeof(decisions) / sizeof(*decisions); i++) {
		const uint64_t was = series_value(before, decisions[i].counter);
		const uint64_t is = series_value(now, decisions[i].counter);
		if (is > was)
			tell(context, is - was, decisions[i].what);
	}
}
