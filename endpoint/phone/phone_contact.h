// SPDX-License-Identifier: BSD-3-Clause
// Converts between contact cards and the structs of phone.h, the API for calls. A card holds a
// user's public keys and relays. The functions here resolve the host names of a card's relays, and
// build our own card.
//
// To call a contact: endpoint_contact_parse -> phone_contact_resolve -> phone_call
#pragma once

#include "endpoint/phone/phone.h"
#include "endpoint/resolve.h"

#ifdef __cplusplus
extern "C" {
#endif

// Resolves the host names of one relay of a card, for use in phone_config.relays. Returns 0, or
// -EHOSTUNREACH with an error message in `why` if the relay has no address now. Blocks; any thread
// may call it. endpoint/resolve.h describes how NAT64 and proxies affect the result.
int phone_relay_resolve(const struct endpoint_contact_relay *relay, struct phone_relay *out,
	char why[ENDPOINT_RESOLVE_WHY_SIZE]);
// Resolves a card's relays for phone_call. Returns 0, or -EHOSTUNREACH if none of them has an
// address now. Blocks; any thread may call it.
int phone_contact_resolve(const struct endpoint_contact *card, struct phone_contact *out,
	char why[ENDPOINT_RESOLVE_WHY_SIZE]);

struct uv_loop_s;
struct phone_lookup;

// Resolves a card's relays without blocking. The loop calls `found` once with the result of
// phone_contact_resolve, and then frees the lookup. Copies card. Returns 0 or -ENOMEM. Call it on
// the loop's thread.
int phone_lookup_start(struct phone_lookup **out, struct uv_loop_s *loop,
	const struct endpoint_contact *card,
	void (*found)(
		void *context, int result, const struct phone_contact *contact, const char *why),
	void *context);
// Cancels a lookup that phone_lookup_start began. Call it on the thread of the lookup's libuv loop,
// and only before the lookup's callback has run. Then run that loop once more, so that it frees the
// lookup. Accepts NULL.
void phone_lookup_cancel(struct phone_lookup *lookup);

// Builds the user's contact card from the keys and relays in `config`. Returns 0, or -EINVAL if
// config has no relay. Any thread may call it.
//
// The card gets the relays' IP addresses. Behind a NAT64, these may be valid only on the local
// network. For a card with host names, call endpoint_contact_make instead, and fill in the relays.
int phone_config_contact(const struct phone_config *config, struct endpoint_contact *out);

#ifdef __cplusplus
}
#endif
