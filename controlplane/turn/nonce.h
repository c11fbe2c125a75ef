// SPDX-License-Identifier: BSD-3-Clause
// Stateless nonces (RFC 8489 9.2): nothing is kept per client. A nonce is
//
//   "obMatJos2" | 4 characters: security features | 3: time | 16: keyed hash      (base64)
//
// and the hash covers features, time, and the client's and the server's transport address, so a
// nonce cannot be moved to another source, made to live longer, or be stripped of its feature bits
// (bid-down, 9.2.1). Each hour has a key. The keys come from the dataplane's secret, so nonces
// outlive a restart of the control plane. libwebrtc gives its relay up if an Allocate draws a 438.
//
// The router may move a client to another machine of a site between the challenge and the Allocate.
// So a site's machines sign with keys that come from the relay's key, and go by the wall clock.
#pragma once

#include "lib/net/address.h"

#include <stddef.h>
#include <stdint.h>

enum {
	NONCE_COOKIE_LENGTH = 13,
	NONCE_LENGTH = 32,
	NONCE_LIFETIME_MS = 3600 * 1000,
	NONCE_ANY_AGE = INT32_MAX, // as lifetime_s: accepts an hourly nonce for half a year
};

// RFC 8489 18.1: bit 0 is the most significant of 24.
enum nonce_feature {
	NONCE_PASSWORD_ALGORITHMS = 0x800000,
	NONCE_USERNAME_ANONYMITY = 0x400000,
};

struct nonce_signer {
	uint8_t secret[32];
	uint8_t key[2][32]; // [0] signs
	uint64_t hour;      // of [0]; meaningful once started
	bool started;
};

struct nonce_keys {
	struct nonce_signer own;
	struct nonce_signer site; // once started, it signs, and the nonces of both are valid
	uint64_t site_ms;         // the site's time
};

void nonce_keys_init(struct nonce_keys *keys);
// Takes the secret in place of a random one. Zeros: there is none.
void nonce_keys_share(struct nonce_keys *keys, const uint8_t secret[static 32]);
void nonce_keys_wipe(struct nonce_keys *keys);
// Rotates when it is time; called with every event.
void nonce_keys_advance(struct nonce_keys *keys, uint64_t now_ms);
// The same for the site's keys; called with every request. secret: the 32 bytes that all machines
// have, or nullptr outside of a site.
void nonce_keys_advance_site(struct nonce_keys *keys, const uint8_t *secret, uint64_t wall_s);

// Writes NONCE_LENGTH characters, not terminated. lifetime_s: [turn] nonce-lifetime; 0 is an hour.
void nonce_make(const struct nonce_keys *keys, unsigned lifetime_s, uint32_t features,
	const struct net_endpoint *client, const struct net_endpoint *server, uint64_t now_ms,
	char out[static NONCE_LENGTH]);
// Constant time in the hash.
bool nonce_valid(const struct nonce_keys *keys, unsigned lifetime_s, const uint8_t *nonce,
	size_t length, const struct net_endpoint *client, const struct net_endpoint *server,
	uint64_t now_ms);
// The features its cookie names; 0 when it does not begin with one. Says nothing of validity.
uint32_t nonce_features(const uint8_t *nonce, size_t length);
