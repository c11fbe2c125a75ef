// SPDX-License-Identifier: BSD-3-Clause
// See outlook.h.
#include "endpoint/netcheck/outlook.h"

static enum netcheck_calls by_nat(const struct netcheck_family *family, bool mapped)
{
	const struct behaviour *behaviour = &family->behaviour;
	if (family->nat != NETCHECK_YES || mapped ||
		behaviour->mapping == BEHAVIOUR_ENDPOINT_INDEPENDENT)
		return NETCHECK_CALLS_DIRECT;
	if (behaviour->mapping == BEHAVIOUR_UNKNOWN)
		return NETCHECK_CALLS_PERHAPS;
	switch (behaviour->allocation) {
	case BEHAVIOUR_PRESERVING:
	case BEHAVIOUR_SEQUENTIAL:
	case BEHAVIOUR_BLOCK:
		return NETCHECK_CALLS_MOST;
	default:
		return NETCHECK_CALLS_SOME;
	}
}

static bool is_blocked(enum netcheck_way way)
{
	return way == NETCHECK_DROPPED || way == NETCHECK_REFUSED;
}

struct netcheck_outlook netcheck_outlook(const struct netcheck_result *result, bool mapped)
{
	const struct netcheck_family *v4 = &result->families[0], *v6 = &result->families[1];
	struct netcheck_outlook out = {
		.v6 = v6->relay == NETCHECK_OPEN || result->nat64_length > 0};
	out.too_narrow = (v4->too_narrow || v6->too_narrow) && v4->mtu == 0 && v6->mtu == 0;
	if (out.too_narrow)
		out.calls = NETCHECK_CALLS_NONE;
	else if (v4->relay == NETCHECK_OPEN)
		out.calls =
			is_blocked(result->elsewhere) ? NETCHECK_CALLS_RELAYED : by_nat(v4, mapped);
	else if (out.v6)
		out.calls = NETCHECK_CALLS_RELAYED;
	else if (result->tls.reached == NETCHECK_YES)
		out.calls = NETCHECK_CALLS_RELAYED, out.tls = true;
	else if (is_blocked(v4->relay) || is_blocked(v6->relay))
		out.calls = NETCHECK_CALLS_NONE;
	return out;
}

const char *netcheck_calls_name(enum netcheck_calls calls)
{
	static const char *const names[NETCHECK_CALLS_KINDS] = {
		[NETCHECK_CALLS_UNKNOWN] = "unknown",
		[NETCHECK_CALLS_NONE] = "none",
		[NETCHECK_CALLS_RELAYED] = "by the relay",
		[NETCHECK_CALLS_PERHAPS] = "perhaps direct",
		[NETCHECK_CALLS_SOME] = "to some",
		[NETCHECK_CALLS_MOST] = "after a search",
		[NETCHECK_CALLS_DIRECT] = "direct",
	};
	return names[calls];
}

const char *netcheck_sentence(const struct netcheck_outlook *outlook)
{
	static const char *const sentences[NETCHECK_CALLS_KINDS][2] = {
		[NETCHECK_CALLS_UNKNOWN] =
			{"Calls from here cannot be assessed: the relay does not answer."},
		[NETCHECK_CALLS_NONE] = {"No calls are possible from here: this network lets no "
					 "UDP out, and the relay does not answer by TLS. If there "
					 "is a proxy, name it in https_proxy."},
		[NETCHECK_CALLS_RELAYED] = {"Calls from here go only by the relay: this network "
					    "lets UDP out to the relay and to nobody else.",
			"Calls from here go directly to everybody who has IPv6, and by the relay "
			"to the others."},
		[NETCHECK_CALLS_PERHAPS] =
			{"Calls from here go by the relay, and perhaps directly: netcheck cannot "
			 "tell how this network treats direct traffic.",
				"Calls from here go directly to everybody who has IPv6, and by the "
				"relay or "
				"perhaps directly to the others."},
		[NETCHECK_CALLS_SOME] = {"Calls from here go directly to people whose network is "
					 "simpler than this one, and by the relay to the others.",
			"Calls from here go directly to everybody who has IPv6 or a simpler "
			"network than this one, and by the relay to the others."},
		[NETCHECK_CALLS_MOST] = {"Calls from here find a direct path to most people within "
					 "seconds, and go by the relay until then.",
			"Calls from here go directly to everybody who has IPv6, and find a direct "
			"path to most others within seconds."},
		[NETCHECK_CALLS_DIRECT] = {"Calls from here go directly to almost everybody.",
			"Calls from here go directly to almost everybody."},
	};
	if (outlook->too_narrow)
		return "Calls from here fail: packets of 576 bytes do not get to the relay. Check "
		       "the "
		       "MTU of tunnels on the way.";
	if (outlook->tls)
		return "Calls from here go only by the relay, and by TLS: this network lets no UDP "
		       "out.";
	const char *both = sentences[outlook->calls][1];
	return outlook->v6 && both != NULL ? both : sentences[outlook->calls][0];
}
