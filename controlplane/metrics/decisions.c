// SPDX-License-Identifier: BSD-3-Clause
// What was decided and why, for the log at debug: sums of ten seconds, since a line for each
// decision would tell when somebody called.
#include "controlplane/metrics/series.h"

#include <string.h>

static const struct {
	const char *counter, *what;
} decisions[] = {
	{"allocate_ok", "Allocate granted"},
	{"first_challenges", "401, because the request had no credential, as is normal for a "
			     "client's first request"},
	{"unknown_names", "401, because neither user nor secret of [turn] matches the user name"},
	{"wrong_passwords", "401, because the password does not match the user name"},
	{"expired_credentials", "401, because the credential has expired"},
	{"over_quota", "486, because a user has as many allocations as [turn] quota allows"},
	{"over_prefix_quota",
		"486, because a network has as many allocations as [turn] prefix-quota allows"},
	{"no_port_ipv4", "508, because no relayed port of IPv4 is free"},
	{"no_port_ipv6", "508, because no relayed port of IPv6 is free"},
	{"over_new_allocations", "508, because of [guard] new-allocations"},
	{"no_descriptor", "508, because the dataplane may open no more sockets"},
	{"no_room_in_dataplane", "508, because the dataplane's tables are full"},
	{"token_rationed", "no answer, because too many tokens had to be checked"},
	{"amplification_refused",
		"no answer, because it would be too large for an unauthenticated sender"},
	{"error_403", "403, because [peers] forbids the peer"},
	{"error_437", "437, because the allocation does not exist, or already exists"},
	{"error_438", "438, because the nonce is old"},
	{"error_441", "441, because the allocation belongs to another credential"},
	{"blocked", "dropped by a rule of [guard]"},
	{"to_blocked", "dropped, because a rule of [guard] blocks the destination"},
	{"reply_budget", "dropped, because of [guard] reply-bytes"},
	{"punt_budget", "dropped, because of [guard] punts"},
	{"punt_total", "dropped, because of [guard] punts-total"},
	{"no_permission", "dropped, because the client has not permitted the peer"},
	{"no_allocation", "dropped, because no allocation has the port"},
	{"no_route", "dropped, because the kernel has no route"},
	{"neighbour_unresolved", "dropped, because the next hop does not answer"},
};

static uint64_t value(const struct series_totals *totals, const char *name)
{
	for (size_t i = 0; i < totals->count; i++)
		if (strcmp(totals->list[i].name, name) == 0)
			return totals->list[i].value;
	return 0;
}

void series_decisions(const struct series_totals *before, const struct series_totals *now,
	void (*tell)(void *context, uint64_t times, const char *what), void *context)
{
	for (size_t i = 0; i < sizeof(decisions) / sizeof(*decisions); i++) {
		const uint64_t was = value(before, decisions[i].counter);
		const uint64_t is = value(now, decisions[i].counter);
		if (is > was)
			tell(context, is - was, decisions[i].what);
	}
}
