// SPDX-License-Identifier: BSD-3-Clause
// Resolves the host names of relays to IP addresses and ports. The relays come from a contact card,
// which lists a user's public keys and relays.
//
// Resolve the names before endpoint_create. Resolve them again after each event
// ENDPOINT_UNREACHABLE, because the relay may have a new address. Pass the results to
// endpoint_set_relays.
#pragma once

#include "endpoint/contact.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { ENDPOINT_RESOLVE_WHY_SIZE = 512 };

// Resolves a relay's host names, and writes the addresses to `out` in the order of the contact
// card. Returns their number. If that is 0, writes an error message to `why`, which may be NULL.
// Any thread. May block for seconds.
//
// On an IPv6-only network, `out` also gets the NAT64 form of each IPv4 address (RFC 7050). If no
// name resolves but https_proxy is set, `out` gets the dummy address 255.255.255.255. That address
// means: connect through the proxy, and let the proxy resolve the name.
size_t endpoint_resolve(const struct endpoint_contact_relay *relay,
	struct endpoint_transport out[ENDPOINT_RELAYS_MAX], char why[ENDPOINT_RESOLVE_WHY_SIZE]);

struct uv_loop_s;
struct endpoint_lookup;

// Runs endpoint_resolve in the background. When it has finished, the loop passes the addresses to
// the callback `found`, and then frees the lookup. The function keeps no pointer to `relay`.
// Returns 0 or -ENOMEM. Call it on the loop's thread.
int endpoint_lookup_start(struct endpoint_lookup **out, struct uv_loop_s *loop,
	const struct endpoint_contact_relay *relay,
	void (*found)(void *context, const struct endpoint_transport *addresses, size_t count,
		const char *why),
	void *context);
// Cancels and frees a background lookup that has not yet called its result callback. Accepts NULL.
// Call it on the thread of the lookup's libuv loop. Then run that loop once more to finish the
// cleanup.
void endpoint_lookup_cancel(struct endpoint_lookup *lookup);

#ifdef __cplusplus
}
#endif
