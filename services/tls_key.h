// SPDX-License-Identifier: BSD-3-Clause
// The TLS key of relay-services. It is generated at each start, renewed after some weeks, and never
// leaves memory. Clients trust it only because the relay's own key has signed it.
#pragma once

#include <stdint.h>

struct tls_key {
	char certificate[2048], key[1024]; // PEM
	uint8_t hash[32];                  // SHA-256 of the SubjectPublicKeyInfo
	uint32_t valid_until;              // of the signature; seconds since 1970
};

// Generates a key and a self-signed certificate. Returns 0 or -EIO.
int tls_key_make(struct tls_key *out, uint32_t now);
// Returns true if less than half of the key's lifetime remains, so a new key is due. That also
// happens if the clock was far behind when the key was made.
bool tls_key_is_old(const struct tls_key *key, uint32_t now);
