// SPDX-License-Identifier: BSD-3-Clause
// Applies MurmurHash3's finalizer: each bit of x affects each bit of the result. It is fast, but
// not cryptographic, so no secret may depend on it. To pick an entry by its hash, first add a new
// random salt to x. An attacker then cannot choose an x that is picked.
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
