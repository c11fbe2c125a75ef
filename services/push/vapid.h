// SPDX-License-Identifier: BSD-3-Clause
// The Authorization header of Web Push (RFC 8292), and a cache of it. Each entry is sealed under
// its device's VAPID secret, so the cache tells nothing once the token is gone. One thread.
#pragma once

#include "services/push/jwt.h"

#include <time.h>

enum { VAPID_SLOTS = 1 << 16, VAPID_SIZE = JWT_SIZE + 104 };

// Begins as zeros.
struct vapid_cache {
	uint8_t key[32];
	uint64_t nonce;
	struct vapid_entry *slots[VAPID_SLOTS];
};

// Writes the header's value, which is valid for at least six more hours. `contact` may be empty,
// and is the same for all calls with one cache. Returns false if the secret is unusable.
bool vapid_authorize(struct vapid_cache *cache, char out[static VAPID_SIZE],
	const uint8_t secret[static P256_SECRET_SIZE], const char *origin, const char *contact,
	time_t now);
void vapid_cache_free(struct vapid_cache *cache);
