// SPDX-License-Identifier: BSD-3-Clause
// See identity_proof.h.
#include "endpoint/relaycall/identity_proof.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

static const char name[] = "Blindrelay delivery key 1";

enum { FORMAT = 1, SIGNED_SIZE = sizeof(name) + ENDPOINT_KEY_SIZE + ENDPOINT_KEY_SIZE };

static void write_signed(uint8_t out[static SIGNED_SIZE], const struct endpoint_peer *peer)
{
	memcpy(out, name, sizeof(name));
	memcpy(out + sizeof(name), peer->namespace_id, ENDPOINT_KEY_SIZE);
	memcpy(out + sizeof(name) + ENDPOINT_KEY_SIZE, peer->delivery_key, ENDPOINT_KEY_SIZE);
}

void identity_proof_make(uint8_t out[static IDENTITY_PROOF_SIZE], const struct identity *identity)
{
	uint8_t message[SIGNED_SIZE], secret[crypto_sign_SECRETKEYBYTES];
	struct endpoint_contact own;

	identity_contact(identity, &own);
	write_signed(message, &own.peer);
	crypto_sign_seed_keypair(own.identity_key, secret, identity->identity_seed);
	out[0] = FORMAT;
	crypto_sign_detached(out + 1, NULL, message, sizeof(message), secret);
	sodium_memzero(secret, sizeof(secret));
}

int identity_proof_check(const uint8_t *answer, size_t size, const struct endpoint_contact *contact)
{
	uint8_t message[SIGNED_SIZE];

	if (size != IDENTITY_PROOF_SIZE || answer[0] != FORMAT)
		return -ENOENT;
	write_signed(message, &contact->peer);
	if (crypto_sign_verify_detached(
		    answer + 1, message, sizeof(message), contact->identity_key) != 0)
		return -EBADMSG;
	return 0;
}
