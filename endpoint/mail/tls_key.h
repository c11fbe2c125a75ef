// SPDX-License-Identifier: BSD-3-Clause
// The key of a TLS server, as relays sign it: SHA-256 of its certificate's SubjectPublicKeyInfo.
#pragma once

#include <stdint.h>

enum { TLS_KEY_SIZE = 32 };

// The certificate that was read last. Each request needs the key, and parsing is slow.
struct tls_key_cache {
	uint8_t certificate_hash[32], key[TLS_KEY_SIZE];
};

// session: a gnutls_session_t after its handshake. False: there is none.
bool tls_key_read(void *session, struct tls_key_cache *cache, uint8_t out[static TLS_KEY_SIZE]);
