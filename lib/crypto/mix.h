// SPDX-License-Identifier: BSD-3-Clause
// Applies MurmurHash3's finalizer: each bit of x affects each bit of the result. It is fast, but
// not cryptographic, so no secret may depend on it. For a random selection, the caller adds a new
// salt to x, so that an attacker cannot choose a winning key.
#pragma once

#include <stdint.h>

static inline uint64_t mix64(uint64_t x)
{
	x ^= x >> 33;
	x *= 0xFF51AFD7ED558CCDu;
	x ^= x >> 33;
	x *= 0xC4CEB9FE1A85EC53u;
	return x ^ x >> 33;
}
