// SPDX-License-Identifier: BSD-3-Clause
// A transfer that leaves room for a voice on the same line (endpoint/quality/bucket.h), for
// programs of this repository. transfer.h has the rules.
#pragma once

#include "endpoint/transfer.h"

// Begins as endpoint_transfer_send, or with `narrow` as endpoint_transfer_send_narrow. yields:
// somebody talks now.
int transfer_send_yielding(struct endpoint_transfer **out,
	const struct endpoint_transfer_output *output, uint64_t size, bool narrow, bool yields,
	struct endpoint_time now);
// Tells a sender whether somebody talks. Call endpoint_transfer_tick after.
void transfer_yield(struct endpoint_transfer *transfer, bool yields, struct endpoint_time now);
