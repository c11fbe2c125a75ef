// SPDX-License-Identifier: BSD-3-Clause
// See register_message.h.
#include "endpoint/core/register_message.h"

#include "lib/wire/token.h"

#include <sodium.h>

#include <assert.h>
#include <string.h>

static void write_mac(const struct endpoint_token *token, uint8_t *message, size_t covered)
{
	struct voprf_output output;
	uint8_t key[TOKEN_KEY_SIZE];
	static_assert(sizeof(output.bytes) == sizeof(token->output), "VOPRF output");
	memcpy(output.bytes, token->output, sizeof(output.bytes));
	token_key(key, &output);
	token_mac(message + covered, key, message, covered);
	sodium_memzero(&output, sizeof(output));
	sodium_memzero(key, sizeof(key));
}

size_t register_message_build(uint8_t *out, size_t room, struct native_register message,
	const struct endpoint_token *token, const struct blinding_secret *secret)
{
	uint8_t input[sizeof(NATIVE_SIGNATURE_CONTEXT) + NATIVE_MESSAGE_MAX];
	if (token != NULL) {
		message.admission = NATIVE_ADMISSION_TOKEN;
		message.token.key_id = token->key_id;
		message.token.nonce = token->nonce;
	}
	const size_t size = native_register_build(out, room, &message);
	assert(size != 0);
	if (token != NULL)
		write_mac(token, out, native_token_covered(size));
	const size_t input_size = native_signature_input(input, out, size);
	blinding_sign(out + native_signed(size), input, input_size, secret, message.key);
	return size;
}
