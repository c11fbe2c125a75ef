// SPDX-License-Identifier: BSD-3-Clause
// Encrypts and decrypts the body of a Web Push message (RFC 8291). The body is a single aes128gcm
// record (RFC 8188). The functions are thread-safe.
#pragma once

#include "services/push/p256.h"

enum { ECE_SALT_SIZE = 16, ECE_AUTH_SIZE = 16, ECE_OVERHEAD = 103, ECE_PLAIN_MAX = 128 };

// The sender's ephemeral key and salt. Both must be random and new for each message.
struct ece_sender {
	uint8_t secret[P256_SECRET_SIZE], salt[ECE_SALT_SIZE];
};

struct ece_receiver {
	uint8_t secret[P256_SECRET_SIZE], auth[ECE_AUTH_SIZE];
};

// Encrypts a message into size + ECE_OVERHEAD bytes. Returns false for an invalid key.
[[nodiscard]] bool ece_seal(uint8_t *out, const void *plain, size_t size,
	const struct ece_sender *sender, const uint8_t p256dh[static P256_POINT_SIZE],
	const uint8_t auth[static ECE_AUTH_SIZE]);
// Decrypts a body that has no padding, and writes size - ECE_OVERHEAD bytes. Returns false if the
// body is invalid.
[[nodiscard]] bool ece_open(uint8_t out[static ECE_PLAIN_MAX], const uint8_t *body, size_t size,
	const struct ece_receiver *receiver);
