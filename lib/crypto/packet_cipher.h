// SPDX-License-Identifier: BSD-3-Clause
// AES-256-GCM as aes256gcm.h has it, for many packets under one key: IPsec-MB's, which takes a
// quarter of GnuTLS's time. The library is loaded when it is first asked for, so programs run
// without it. It takes no branch and no address from a secret. Any thread.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct packet_cipher; // an expanded key

// Whether the library is there, and the processor has AES and PCLMULQDQ. The other functions are
// only for where it is.
bool packet_cipher_is_available(void);
// NULL: there is no memory. key is not kept.
struct packet_cipher *packet_cipher_new(const uint8_t key[static 32]);
void packet_cipher_free(struct packet_cipher *cipher); // wipes
// As aes256gcm_seal, but out may be in.
void packet_cipher_seal(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const void *in, size_t size, uint8_t *out);
// As aes256gcm_open, but out may be in.
int packet_cipher_open(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const uint8_t *in, size_t size, uint8_t *out);
// One block, enciphered by AES-256 alone.
void packet_cipher_block(
	const struct packet_cipher *cipher, const uint8_t in[static 16], uint8_t out[static 16]);
