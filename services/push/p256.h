// SPDX-License-Identifier: BSD-3-Clause
// Wraps OpenSSL's P-256 operations for keys that are plain byte arrays. Each function returns false
// for an invalid key. The functions are thread-safe.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum { P256_SECRET_SIZE = 32, P256_POINT_SIZE = 65, P256_SIGNATURE_SIZE = 64 };

// Multiplies `point` by the scalar `secret`. If `point` is NULL, it uses the generator, which gives
// the public key. Points are in uncompressed form.
bool p256_multiply(uint8_t out[static P256_POINT_SIZE],
	const uint8_t secret[static P256_SECRET_SIZE], const uint8_t *point);
// Signs by ECDSA with SHA-256, and writes r and s.
bool p256_sign(uint8_t out[static P256_SIGNATURE_SIZE],
	const uint8_t secret[static P256_SECRET_SIZE], const void *message, size_t size);
