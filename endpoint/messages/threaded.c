// SPDX-License-Identifier: BSD-3-Clause
// See threaded.h.
#include "endpoint/messages/threaded.h"

#include <sodium.h>

enum { VERSION_1 = 1, KIND = 'k', KIND_BOX = 'b', NONCE = 2, CIPHERTEXT = NONCE + 24 };
static_assert(offsetof(struct threaded, content) == MESSAGE_ID_SIZE, "the struct is the plaintext");

static size_t seal(uint8_t kind, const uint8_t key[static THREADS_KEY_SIZE],
	const struct threaded *message, uint8_t *out)
{
	out[0] = VERSION_1;
	out[1] = kind;
	randombytes_buf(out + NONCE, CIPHERTEXT - NONCE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(out + CIPHERTEXT, NULL, (const uint8_t *)message,
		MESSAGE_ID_SIZE + message->size, out, NONCE, NULL, out + NONCE, key);
	return THREADED_OVERHEAD + message->size;
}

size_t threaded_seal(
	const uint8_t key[static THREADS_KEY_SIZE], const struct threaded *message, uint8_t *out)
{
	return seal(KIND, key, message, out);
}

void threaded_seal_box(const uint8_t key[static THREADS_KEY_SIZE], struct threaded *message,
	uint8_t out[static THREADED_BOX_SIZE])
{
	while (message->size < THREADED_BOX_SIZE - THREADED_OVERHEAD)
		message->content[message->size++] = 0;
	seal(KIND_BOX, key, message, out);
}

bool threaded_is_box(const uint8_t *data, size_t size)
{
	return size == THREADED_BOX_SIZE && data[0] == VERSION_1 && data[1] == KIND_BOX;
}

bool threaded_is(const uint8_t *data, size_t size)
{
	return size >= THREADED_OVERHEAD && size <= ENDPOINT_MESSAGE_MAX && data[0] == VERSION_1 &&
	       (data[1] == KIND || threaded_is_box(data, size));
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
