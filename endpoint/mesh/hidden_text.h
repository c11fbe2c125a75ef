// SPDX-License-Identifier: BSD-3-Clause
// The plaintext formats of a text message and of the receipt that confirms it. Each travels in a
// box, which is one onion-routed packet (mesh/box.h).
//
//     offset  bytes  field
//          0      1  version: 1
//          1      1  kind: 'h' for a text, 'r' for a receipt
//          2      8  message id; a receipt ends here
//         10     16  id of the sender's relay; all zeros if no receipt is wanted
//         26      1  the day on which the following key is valid
//         27     32  that relay's public key for boxes
//         59         the text
//
// The recipient sends the receipt to the sender's address at that relay. Zeros after a text or a
// receipt are padding. Pure functions, any thread.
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
[[nodiscard]] bool hidden_text_parse(const uint8_t *data, size_t size, struct hidden_text *out);

void hidden_receipt_build(
	uint8_t out[static HIDDEN_RECEIPT_SIZE], const uint8_t id[static HIDDEN_TEXT_ID]);
// Returns true if the data is the receipt for the text with this id.
bool hidden_receipt_is(const uint8_t *data, size_t size, const uint8_t id[static HIDDEN_TEXT_ID]);
