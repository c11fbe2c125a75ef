// SPDX-License-Identifier: BSD-3-Clause
// The cover traffic of a listener (docs/protocol/cover.md). Boxes leave to each own relay at random
// times. A coin makes each one a loop, which returns, or a drop, which does not. A text or a
// receipt replaces a drop, and the relay delivers an incoming box in the place of a loop.
//
// Invariant: no text or receipt changes whether or when a datagram leaves.
#pragma once

#include "endpoint/client/cover/receipts.h"

struct cover;

// Opens the socket for senders, whose texts then wait for cover_begin. Returns an enum br_result.
int cover_reserve(struct operation *op, int *socket);
// Starts the traffic, which takes over that socket and the sending of receipts. NULL: the reason is
// reported.
struct cover *cover_begin(struct session *session, struct receipts *receipts, int *socket);
// Looks at each event of the session. Returns true if the event needs no further handling.
// NULL is fine here and below.
bool cover_event(
	struct cover *cover, const struct session_relay *relay, const struct endpoint_event *event);
// Stops the traffic while the session's cores exist. The loop frees it.
void cover_end(struct cover *cover);
