// SPDX-License-Identifier: BSD-3-Clause
// Encrypts a short message under a thread key: a symmetric key that two users have kept from an
// earlier handshake (account/threads.h). The format (docs/protocol/client-formats.md):
//
//     bytes  field
//         1  version: 1
//         1  kind: 'k', or 'b' in a box
//        24  nonce
//        16  message id, encrypted with XChaCha20-Poly1305
//         n  content, encrypted together with the id
//        16  authentication tag
//
// A box is one onion-routed packet (mesh/box.h). In a box, zeros pad the content to a fixed size.
// The nonce is random, so no nonce repeats after a backup is restored. No I/O; any thread.
#pragma once

#include "endpoint/account/threads.h"
#include "endpoint/messages/message_id.h"

enum {
	THREADED_OVERHEAD = 2 + 24 + MESSAGE_ID_SIZE + 16,
	THREADED_CONTENT_MAX = ENDPOINT_MESSAGE_MAX - THREADED_OVERHEAD,
	// The fixed size in bytes of an encrypted message for a box. It is less than a box's
	// payload, because endpoint_seal_message then adds a second layer of encryption.
	THREADED_BOX_SIZE = 609,
};

struct threaded {
	uint8_t id[MESSAGE_ID_SIZE];
	uint8_t content[THREADED_CONTENT_MAX];
	size_t size; // bytes used in `content`
};

// Encrypts a message under a thread key. Returns the size, THREADED_OVERHEAD + message->size.
size_t threaded_seal(
	const uint8_t key[static THREADS_KEY_SIZE], const struct threaded *message, uint8_t *out);
// Pads the message's content with zeros to the fixed size of a box, and encrypts it under a thread
// key. The content must fit into a box.
void threaded_seal_box(const uint8_t key[static THREADS_KEY_SIZE], struct threaded *message,
	uint8_t out[static THREADED_BOX_SIZE]);
// Returns true if the bytes have the format that threaded_seal_box writes. Checks no key.
bool threaded_is_box(const uint8_t *data, size_t size);
// Returns true if the bytes have the format of a message under a thread key. Checks no key.
bool threaded_is(const uint8_t *data, size_t size);
// Decrypts a message. Returns false if the bytes are not a valid message under this key.
[[nodiscard]] bool threaded_open(const uint8_t key[static THREADS_KEY_SIZE], const uint8_t *data,
	size_t size, struct threaded *out);
