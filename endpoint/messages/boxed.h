// SPDX-License-Identifier: BSD-3-Clause
// Encrypts a text for sending in a box (one onion-routed packet, mesh/box.h), and checks the
// recipient's receipt for it. It uses a thread key: a symmetric key that the two users have kept
// from an earlier post-quantum hybrid handshake (account/threads.h). No I/O; thread-safe.
#pragma once

#include "endpoint/mesh/hidden_text.h"
#include "endpoint/messages/threaded.h"

enum { BOXED_TEXT_MAX = HIDDEN_TEXT_MAX - THREADED_OVERHEAD };

static_assert(THREADED_BOX_SIZE + SEALED_MESSAGE_OVERHEAD == BOX_PAYLOAD_MAX, "fills a box");

// A text to send, with its encryption key and message id. It holds secrets. The struct has no
// pointers or lengths, so another process can pass it to us, and we need not validate it.
struct boxed_text {
	uint8_t key[THREADS_KEY_SIZE], id[MESSAGE_ID_SIZE];
	char text[BOXED_TEXT_MAX]; // padded with zeros
};

// Encrypts the text under its thread key, with a new nonce. own: our relay, to which the receipt
// goes, or NULL if no receipt is wanted.
void boxed_text_seal(const struct boxed_text *text, const struct box_relay *own,
	uint8_t out[static THREADED_BOX_SIZE]);
// Returns true if the received `message` is the receipt for `text`.
bool boxed_text_is_confirmed(const struct boxed_text *text, const uint8_t *message, size_t size);
