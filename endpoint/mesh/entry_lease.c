// SPDX-License-Identifier: BSD-3-Clause
// See entry_lease.h.
#include "endpoint/mesh/entry_lease.h"

#include "endpoint/core/register_message.h"
#include "lib/crypto/epoch.h"

#include <sodium.h>

enum {
	LIFETIME_S = 600,
	TOKENS_MAX = 2, // refused in a row; a relay must not empty the user's file
};

size_t entry_lease_request(const struct entry_lease *lease, const uint8_t *transaction,
	const uint8_t *cookie, uint8_t out[static NATIVE_MESSAGE_MAX])
{
	static const uint8_t zeros[EPOCH_NAMESPACE_SIZE];
	uint8_t key[BLINDING_KEY_SIZE], address[EPOCH_ADDRESS_SIZE];
	struct blinding_secret secret;
	blinding_secret_expand(&secret, lease->seed);
	blinding_secret_public(key, &secret);
	epoch_address(address, zeros, key, 0);
	const struct native_register message = {.transaction = transaction,
		.cookie = cookie,
		.lifetime = LIFETIME_S,
		.epoch = lease->epoch,
		.device = key,
		.address = address,
		.key = key};
	const size_t size = register_message_build(
		out, NATIVE_MESSAGE_MAX, message, lease->has_token ? &lease->token : NULL, &secret);
	sodium_memzero(&secret, sizeof(secret));
	return size;
}

static void drop_token(struct entry_lease *lease)
{
	lease->has_token = false;
	sodium_memzero(&lease->token, sizeof(lease->token));
}

void entry_lease_granted(struct entry_lease *lease)
{
	drop_token(lease);
	lease->taken = 0;
}

bool entry_lease_refused(struct entry_lease *lease, unsigned reason)
{
	switch (reason) {
	case NATIVE_REFUSED_TOKEN_WANTED:
		if (!lease->has_token && lease->taken < TOKENS_MAX) {
			lease->has_token = lease->take_token(lease->token_context, &lease->token);
			lease->taken = lease->has_token ? lease->taken + 1 : TOKENS_MAX;
		}
		return lease->has_token;
	case NATIVE_REFUSED_TOKEN_BAD:
	case NATIVE_REFUSED_TOKEN_SPENT: // perhaps by another circuit, so the lease may exist
		drop_token(lease);
		return true;
	default:
		return false;
	}
}
