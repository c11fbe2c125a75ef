// SPDX-License-Identifier: BSD-3-Clause
// What the network of this host does to calls, found out within a second and a half, or 25 s on a
// slow line: for a user who asks why a call goes by the relay, or does not come about. `relaycall
// netcheck` tells more.
#pragma once

#include "endpoint/phone/phone.h"

#ifdef __cplusplus
extern "C" {
#endif

// From the worst to the best, for calls to people who have IPv4 alone.
enum phone_outlook {
	PHONE_OUTLOOK_UNKNOWN, // no relay answers, and the reason is not known
	PHONE_OUTLOOK_NONE,    // this network lets no UDP out, and TLS gets no answer
	PHONE_OUTLOOK_RELAYED, // only by the relay
	PHONE_OUTLOOK_PERHAPS, // by the relay, perhaps directly: it cannot show what the NAT does
	PHONE_OUTLOOK_SOME,    // directly to people whose network is simpler
	PHONE_OUTLOOK_MOST,    // directly after some seconds
	PHONE_OUTLOOK_DIRECT,
};

struct phone_network {
	enum phone_outlook calls;
	bool ipv6;                       // calls to people who have IPv6 go directly
	bool port_mapping;               // the router lets calls in on request
	struct endpoint_transport relay; // that answers; family 0: none does
	uint32_t round_trip_ms;          // to it
	const char *text;                // one English sentence for the user, static
};

struct uv_loop_s;
struct phone_network_check;

// Asks a relay, the router and the host itself, with some 200 small datagrams. `told` comes once
// from the loop; the check is freed after it, and what network points to is valid until it returns.
// relay is copied. 0; -EINVAL: relay has no address; -ENOMEM; or why there are no sockets. The
// loop's thread.
int phone_network_check_start(struct phone_network_check **out, struct uv_loop_s *loop,
	const struct phone_relay *relay,
	void (*told)(void *context, const struct phone_network *network), void *context);
// `told` does not come any more. Only before it. The loop may take a second more to end, and frees
// the check. NULL is fine. The loop's thread.
void phone_network_check_cancel(struct phone_network_check *check);

#ifdef __cplusplus
}
#endif
