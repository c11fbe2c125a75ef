// SPDX-License-Identifier: BSD-3-Clause
// A fast hash of a 64-bit integer: MurmurHash3's finalizer. Each input bit affects each output bit.
// It is not cryptographic, so never use it to protect a secret. If an attacker can choose the
// input, first add a fresh random salt, so that the attacker cannot predict the hash.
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
