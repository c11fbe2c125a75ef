// SPDX-License-Identifier: BSD-3-Clause
// How much of a file to ask for at a time while somebody talks on the same line. A receiver cannot
// pace what TCP sends it, but no more than one answer can wait before the line. A slice that takes
// longer than the quickest one has kept the line busy for that much. No I/O.
#pragma once

#include <stdint.h>

enum { SLICE_MIN = 512, SLICE_MAX = 64 << 10 };

struct slices {
	uint32_t size;     // bytes to ask for next
	uint64_t least_us; // of a request
};

void slices_begin(struct slices *slices);
// Takes the time from a request to the end of its answer of `size` bytes.
void slices_took(struct slices *slices, uint32_t size, uint64_t us);
