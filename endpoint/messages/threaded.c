// SPDX-License-Identifier: BSD-3-Clause
// See threaded.h.
#include "endpoint/messages/threaded.h"

#include <sodium.h>

enum { VERSION_1 = 1, KIND = 'k', NONCE = 2, CIPHERTEXT = NONCE + 24 };
_Static_assert(
	offsetof(struct threaded, content) == MESSAGE_ID_SIZE, "the struct is the plaintext");

size_t threaded_seal(
	const uint8_t key[static THREADS_KEY_SIZE], const struct threaded *message, uint8_t *out)
{
	out[0] = VERSION_1;
	out[1] = KIND;
	randombytes_buf(out + NONCE, CIPHERTEXT - NONCE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(out + CIPHERTEXT, NULL, (const uint8_t *)message,
		MESSAGE_ID_SIZE + message->size, out, NONCE, NULL, out + NONCE, key);
	return THREADED_OVERHEAD + message->size;
}

bool threaded_is(const uint8_t *data, size_t size)
{
	return size >= THREADED_OVERHEAD && size <= ENDPOINT_MESSAGE_MAX && data[0] == VERSION_1 &&
	       data[1] == KIND;
}

bool threaded_open(const uint8_t key[static THREADS_KEY_SIZE], const uint8_t *data, size_t size,
	struct threaded *out)
{
	if (!threaded_is(data, size))
		return false;
	out->size = size - THREADED_OVERHEAD;
	return crypto_aead_xchacha20poly1305_ietf_decrypt((uint8_t *)out, NULL, NULL,
		       data + CIPHERTEXT, size - CIPHERTEXT, data, NONCE, data + NONCE, key) == 0;
}
