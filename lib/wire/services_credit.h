// SPDX-License-Identifier: BSD-3-Clause
// The keyed hashes by which relay-services recognises the values that it has issued. A cookie is a
// short-lived value that a client repeats in its requests. A credit is a sender's upload allowance.
// A pass admits another relay that forwards requests. Only the issuing relay can compute the
// hashes. Any thread.
#pragma once

#include "lib/wire/services.h"

#include <sodium.h>

#include <arpa/inet.h>
#include <string.h>

enum { SERVICES_CREDIT_ID_SIZE = 8, SERVICES_CREDIT_FIELDS = 16, SERVICES_HASH_SIZE = 16 };
enum { SERVICES_HASH_COOKIE = 'k', SERVICES_HASH_CREDIT = 'c', SERVICES_HASH_PASS = 'p' };

// Computes the keyed hash of `fields`. `kind` is one of SERVICES_HASH_COOKIE, _CREDIT and _PASS. A
// cookie contains the first 12 bytes of the result.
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
