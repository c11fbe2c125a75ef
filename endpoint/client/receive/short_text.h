// SPDX-License-Identifier: BSD-3-Clause
// Receives a text message that has come in a box or as a datagram, with or without a thread.
#pragma once

#include "endpoint/client/cover/receipts.h"

enum short_text {
	SHORT_TEXT_DROPPED,   // no text, a refused one, or a repeat
	SHORT_TEXT_NOT_TAKEN, // by the application
	SHORT_TEXT_TAKEN,
	SHORT_TEXT_CONFIRMING, // taken, and its receipt has still to leave
};

// Handles an ENDPOINT_MESSAGE.
enum short_text short_text_receive(
	struct receipts *receipts, struct session_relay *relay, const struct endpoint_event *event);
