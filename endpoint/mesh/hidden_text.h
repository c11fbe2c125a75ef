// SPDX-License-Identifier: BSD-3-Clause
// The plaintext formats of a text message in a box, and of the receipt that confirms it. A box is
// one onion-routed packet (mesh/box.h). The numbers are field sizes in bytes.
//
//     text      version 1, kind 'h' 1, id 8, relay for the receipt: id 16, day 1, key 32, text
//     receipt   version 1, kind 'r' 1, id 8
//
// The receipt also travels in a box. It goes to the sender's address at the relay that the text
// names. If the text's relay field is all zeros, the sender wants no receipt. Zeros after a text or
// a receipt are padding. Pure functions, any thread.
#pragma once

#include "endpoint/core/sealed_message.h"

#include "lib/wire/box.h"

enum {
	HIDDEN_TEXT_ID = 8,
	HIDDEN_TEXT_HEADER = 59,
	HIDDEN_TEXT_MAX = BOX_PAYLOAD_MAX - SEALED_MESSAGE_OVERHEAD - HIDDEN_TEXT_HEADER,
	HIDDEN_RECEIPT_SIZE = 2 + HIDDEN_TEXT_ID,
};
static_assert(HIDDEN_TEXT_MAX == 550, "as released");

struct hidden_text {
	uint8_t id[HIDDEN_TEXT_ID]; // random message id, which stays the same in each retry
	bool wants_receipt;
	struct box_relay relay; // the sender's relay, to which the receipt goes
	const char *text;       // not owned by this struct, and without a terminating zero
	size_t size;
};

// Serializes a text message into `out`. Returns its size, HIDDEN_TEXT_HEADER + text->size.
size_t hidden_text_build(uint8_t *out, const struct hidden_text *text);
// Parses a text. Returns false if the data has another format.
bool hidden_text_parse(const uint8_t *data, size_t size, struct hidden_text *out);

void hidden_receipt_build(
	uint8_t out[static HIDDEN_RECEIPT_SIZE], const uint8_t id[static HIDDEN_TEXT_ID]);
// Returns true if the data is the receipt for the text with this id.
bool hidden_receipt_is(const uint8_t *data, size_t size, const uint8_t id[static HIDDEN_TEXT_ID]);
