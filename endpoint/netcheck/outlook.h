// SPDX-License-Identifier: BSD-3-Clause
// What a network means for those who call from there. Plain functions, any thread.
#pragma once

#include "endpoint/netcheck/netcheck.h"

enum netcheck_calls {
	NETCHECK_CALLS_UNKNOWN, // no relay answers, nobody knows why
	NETCHECK_CALLS_NONE,    // no UDP gets out, and TLS does not reach the relay
	NETCHECK_CALLS_RELAYED, // only to the relay
	NETCHECK_CALLS_PERHAPS, // to the relay; it cannot show what the NAT does
	NETCHECK_CALLS_SOME,    // direct where the other side's network is simpler
	NETCHECK_CALLS_MOST,    // direct after a search
	NETCHECK_CALLS_DIRECT,
	NETCHECK_CALLS_KINDS,
};

struct netcheck_outlook {
	enum netcheck_calls calls; // to people who have IPv4 alone
	bool v6;                   // and directly to those who have IPv6
	bool tls;                  // the relay is reached by TLS alone
	bool too_narrow;           // only tiny packets get to the relay
};

// mapped: the router gives ports on request.
struct netcheck_outlook netcheck_outlook(const struct netcheck_result *result, bool mapped);
// "direct", "after a search", "to some", "perhaps direct", "by the relay", "none", "unknown".
const char *netcheck_calls_name(enum netcheck_calls calls);
// One sentence for people, static.
const char *netcheck_sentence(const struct netcheck_outlook *outlook);
