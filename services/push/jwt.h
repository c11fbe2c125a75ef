// SPDX-License-Identifier: BSD-3-Clause
// Signed JSON Web Tokens (RFC 7519), by ES256 or RS256. Any thread.
#pragma once

#include "services/push/p256.h"

#include <jansson.h>
#include <openssl/types.h>

enum { JWT_SIZE = 2560 };

struct jwt_key {
	EVP_PKEY *rsa; // NULL: `secret` signs
	uint8_t secret[P256_SECRET_SIZE];
};

// Reads a private key of that kind from PEM. Returns false if there is none.
bool jwt_key_read(struct jwt_key *key, const char *pem, bool is_rsa);
void jwt_key_free(struct jwt_key *key);
// Writes a token, and releases the claims. key_id may be NULL.
bool jwt_sign(
	char out[static JWT_SIZE], const struct jwt_key *key, const char *key_id, json_t *claims);
