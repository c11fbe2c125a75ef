// SPDX-License-Identifier: BSD-3-Clause
// Computes the MACs by which relay-services, the relay's HTTPS daemon, recognises the tokens that
// it has issued. Only the issuing relay has the key. Any thread. There are three kinds of token:
//
// - cookie: a short-lived value that a client includes in its requests.
// - credit: allows a client to upload a number of bytes.
// - pass: allows another relay to forward its clients' requests to this relay.
#pragma once

#include "lib/wire/services.h"

#include <sodium.h>

#include <arpa/inet.h>
#include <string.h>

enum { SERVICES_CREDIT_ID_SIZE = 8, SERVICES_CREDIT_FIELDS = 16, SERVICES_HASH_SIZE = 16 };
enum { SERVICES_HASH_COOKIE = 'k', SERVICES_HASH_CREDIT = 'c', SERVICES_HASH_PASS = 'p' };

// Computes a token's MAC over the `size` bytes at `fields`. `kind` is SERVICES_HASH_COOKIE,
// SERVICES_HASH_CREDIT or SERVICES_HASH_PASS. A cookie uses only the MAC's first 12 bytes.
static inline void services_keyed_hash(const uint8_t secret[static SERVICES_KEY_SIZE], uint8_t kind,
	const uint8_t *fields, size_t size, uint8_t out[static SERVICES_HASH_SIZE])
{
	crypto_generichash_state state;
	crypto_generichash_init(&state, secret, SERVICES_KEY_SIZE, SERVICES_HASH_SIZE);
	crypto_generichash_update(&state, &kind, 1);
	crypto_generichash_update(&state, fields, size);
	crypto_generichash_final(&state, out, SERVICES_HASH_SIZE);
}

// Makes a credit (an allowance to upload `kib` KiB) or a pass (a forwarding relay's credential),
// depending on `kind`. `expiry` is in seconds since 1970.
static inline void services_credit_make(uint8_t out[static SERVICES_CREDIT_SIZE],
	const uint8_t secret[static SERVICES_KEY_SIZE], uint8_t kind,
	const uint8_t id[static SERVICES_CREDIT_ID_SIZE], uint32_t expiry, uint32_t kib)
{
	const uint32_t numbers[] = {htonl(expiry), htonl(kib)};
	memcpy(out, id, SERVICES_CREDIT_ID_SIZE);
	memcpy(out + SERVICES_CREDIT_ID_SIZE, numbers, sizeof(numbers));
	services_keyed_hash(
		secret, kind, out, SERVICES_CREDIT_FIELDS, out + SERVICES_CREDIT_FIELDS);
}
