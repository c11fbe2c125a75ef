// SPDX-License-Identifier: BSD-3-Clause
// Our own contact from our secrets, and what people compare of an identity key.
#include "endpoint/contact.h"

#include "lib/crypto/derive.h"
#include "lib/crypto/blinding.h"

#include <sodium.h>

#include <stdio.h>
#include <string.h>

static void public_of(uint8_t out[ENDPOINT_KEY_SIZE], const uint8_t seed[ENDPOINT_KEY_SIZE])
{
	struct blinding_secret secret;
	blinding_secret_expand(&secret, seed);
	blinding_secret_public(out, &secret);
	sodium_memzero(&secret, sizeof(secret));
}

void endpoint_contact_make(struct endpoint_contact *out,
	const uint8_t namespace_id[ENDPOINT_KEY_SIZE],
	const uint8_t identity_seed[ENDPOINT_KEY_SIZE],
	const uint8_t delivery_seed[ENDPOINT_KEY_SIZE])
{
	memset(out, 0, sizeof(*out));
	memcpy(out->peer.namespace_id, namespace_id, ENDPOINT_KEY_SIZE);
	public_of(out->identity_key, identity_seed);
	public_of(out->peer.delivery_key, delivery_seed);
}

const char *endpoint_contact_fingerprint(
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], char text[ENDPOINT_CONTACT_FINGERPRINT_SIZE])
{
	uint8_t hash[16];
	char *end = text;

	DERIVE(hash, sizeof(hash), "Blindrelay identity fingerprint 1",
		{identity_key, ENDPOINT_KEY_SIZE});
	for (unsigned i = 0; i < sizeof(hash); i += 2)
		end += sprintf(end, "%s%02x%02x", i == 0 ? "" : " ", hash[i], hash[i + 1]);
	return text;
}
