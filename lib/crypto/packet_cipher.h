// SPDX-License-Identifier: BSD-3-Clause
// Encrypts and decrypts many packets under one key with AES-256-GCM. No branch or memory address
// depends on a secret. Any thread.
//
// The output is the same as with aes256gcm.h. But this module uses Intel's library IPsec-MB, which
// is four times as fast as GnuTLS. The library is loaded at first use, so a program can start even
// if the library is not installed.
#pragma once

#include <stddef.h>
#include <stdint.h>

struct packet_cipher; // an expanded key

// Returns true if the IPsec-MB library is installed, and the CPU has AES and PCLMULQDQ. Call the
// other functions only then.
bool packet_cipher_is_available(void);
// Expands a key, and keeps no pointer to it. Returns NULL if memory runs out.
struct packet_cipher *packet_cipher_new(const uint8_t key[static 32]);
void packet_cipher_free(struct packet_cipher *cipher); // also wipes the key
// Encrypts as aes256gcm_seal does, except that `out` may equal `in`.
void packet_cipher_seal(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const void *in, size_t size, uint8_t *out);
// Decrypts as aes256gcm_open does, except that `out` may equal `in`.
[[nodiscard]] int packet_cipher_open(const struct packet_cipher *cipher,
	const uint8_t nonce[static 12], const void *aad, size_t aad_size, const uint8_t *in,
	size_t size, uint8_t *out);
// Encrypts one block with plain AES-256.
void packet_cipher_block(
	const struct packet_cipher *cipher, const uint8_t in[static 16], uint8_t out[static 16]);
