// SPDX-License-Identifier: BSD-3-Clause
// The certificates and TLS versions that were in force at one time. Sessions keep their store
// alive, so a new one may come while they last. One thread fills a store, and then all may use it.
#pragma once

#include <gnutls/gnutls.h>

#include <stddef.h>

struct tls_store;

enum { TLS_NAME_SIZE = 256 }; // a host name with its final 0

// Returns an empty store, or NULL without memory.
struct tls_store *tls_store_new(bool tls13_only);
// Adds a chain and its key, in PEM. Returns 0, -ENOMEM, or -EKEYREJECTED if they are no pair.
int tls_store_add(struct tls_store *store, const char *chain, size_t chain_length, const char *key,
	size_t key_length);
// Counts one more user, who releases it as well. Returns the store, which may be NULL.
struct tls_store *tls_store_hold(struct tls_store *store);
void tls_store_release(struct tls_store *store);

gnutls_priority_t tls_store_priorities(const struct tls_store *store);
bool tls_store_allows(const struct tls_store *store, gnutls_protocol_t version);
// Returns the certificates that are valid for a server name (RFC 9525 6.3). If there is none,
// returns the first certificate and the others for its name. NULL: no memory.
gnutls_certificate_credentials_t tls_store_choose(struct tls_store *store, const char *name);
