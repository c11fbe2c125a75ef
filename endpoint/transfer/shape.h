// SPDX-License-Identifier: BSD-3-Clause
// Variants of the transfers in transfer.h, for the library's own use. They can use shorter frames,
// or leave bandwidth for a voice call (endpoint/quality/bucket.h). The rules of transfer.h apply.
#pragma once

#include "endpoint/transfer.h"

struct transfer_shape {
	// Use short frames that fit into a circuit (an onion path through several relays), as
	// endpoint_transfer_send_narrow does.
	bool narrow;
	bool yields;     // leave bandwidth for a voice call that is running now
	unsigned margin; // bytes that the caller adds to each frame; below 100
};

// Works as endpoint_transfer_send, with the frame size and pacing of `shape`.
int transfer_send(struct endpoint_transfer **out, const struct endpoint_transfer_output *output,
	uint64_t size, struct transfer_shape shape, struct endpoint_time now);
// Works as endpoint_transfer_receive. `margin` must equal the sender's shape.margin.
int transfer_receive(struct endpoint_transfer **out, const struct endpoint_transfer_output *output,
	uint64_t size, unsigned margin);
// Sets whether a sending transfer leaves bandwidth for a voice call. Call endpoint_transfer_tick
// afterwards.
void transfer_yield(struct endpoint_transfer *transfer, bool yields, struct endpoint_time now);
