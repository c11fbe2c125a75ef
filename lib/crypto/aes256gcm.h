// SPDX-License-Identifier: BSD-3-Clause
// AES-256-GCM (NIST SP 800-38D) with 12-byte nonces and 16-byte tags. One of two libraries does the
// work, with the same output:
//
// - libsodium, if the CPU has AES instructions. It is the fastest, and runs in constant time.
// - GnuTLS otherwise. On a CPU that lacks SSSE3 or carry-less multiplication, GnuTLS uses lookup
//   tables, so cache timing may leak keys. On other CPUs it runs in constant time.
//
// Call sodium_init first. Only one thread at a time may use a struct aes256gcm, because GnuTLS
// keeps state there.
#pragma once

#include <stdalign.h>
#include <stddef.h>
#include <stdint.h>

enum { AES256GCM_KEY_SIZE = 32, AES256GCM_NONCE_SIZE = 12, AES256GCM_TAG_SIZE = 16 };

// An expanded AES key, opaque to callers. The struct may be moved by copying. After copying it,
// call aes256gcm_end on only one of the copies.
struct aes256gcm {
	alignas(16) uint8_t schedule[512]; // libsodium's key schedule
	void *handle;                      // GnuTLS's cipher handle; NULL if libsodium is used
};

// Expands a key, and keeps no pointer to it. Returns 0, or -ENOMEM from GnuTLS. After a failure,
// the caller need not call aes256gcm_end.
[[nodiscard]] int aes256gcm_begin(
	struct aes256gcm *cipher, const uint8_t key[static AES256GCM_KEY_SIZE]);
// Works as aes256gcm_begin, but uses GnuTLS, which is faster than libsodium 1.0.18 for long
// messages.
[[nodiscard]] int aes256gcm_begin_bulk(
	struct aes256gcm *cipher, const uint8_t key[static AES256GCM_KEY_SIZE]);
// Encrypts `in`, and writes size + AES256GCM_TAG_SIZE bytes. The caller must never reuse a nonce
// with a key. out must not overlap in. in and aad may be NULL when their size is 0.
void aes256gcm_seal(const struct aes256gcm *cipher,
	const uint8_t nonce[static AES256GCM_NONCE_SIZE], const void *aad, size_t aad_size,
	const void *in, size_t size, uint8_t *out);
// Decrypts `in`, the ciphertext followed by its tag. size includes the tag. Returns 0, or -EBADMSG
// if it is not authentic; out is then zeroed.
[[nodiscard]] int aes256gcm_open(const struct aes256gcm *cipher,
	const uint8_t nonce[static AES256GCM_NONCE_SIZE], const void *aad, size_t aad_size,
	const uint8_t *in, size_t size, uint8_t *out);
// Wipes the key. Also accepts a zeroed struct.
void aes256gcm_end(struct aes256gcm *cipher);
