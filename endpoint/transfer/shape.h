// SPDX-License-Identifier: BSD-3-Clause
// File and text transfers with extra options, for the library's own use. A transfer can send
// shorter packets (frames), or slow down to leave bandwidth for a voice call. In all else, these
// transfers work as endpoint/transfer.h describes.
#pragma once

#include "endpoint/transfer.h"

struct transfer_shape {
	// Use short frames that fit into a circuit (an onion path through several relays), as
	// endpoint_transfer_send_narrow does.
	bool narrow;
	bool yields; // leave bandwidth for a voice call that is running now
	// Bytes by which each frame is shortened, so that the caller can add its own encryption
	// overhead. Must be below 100.
	unsigned margin;
};

// Works as endpoint_transfer_send, with the frame size and pacing of `shape`.
int transfer_send(struct endpoint_transfer **out, const struct endpoint_transfer_output *output,
	uint64_t size, struct transfer_shape shape, struct endpoint_time now);
// Works as endpoint_transfer_receive, for frames that the sender has shortened by `margin` bytes.
// `margin` must equal the value in the sender's struct transfer_shape.
int transfer_receive(struct endpoint_transfer **out, const struct endpoint_transfer_output *output,
	uint64_t size, unsigned margin);
// Sets whether a sending transfer leaves bandwidth for a voice call. Call endpoint_transfer_tick
// afterwards.
void transfer_yield(struct endpoint_transfer *transfer, bool yields, struct endpoint_time now);
