// SPDX-License-Identifier: BSD-3-Clause
// Sizes the requests (slices) of a download that shares a link with a call. A receiver cannot pace
// TCP, but with one request at a time, only one answer can queue at the link. A slice's time beyond
// that of the fastest slice shows how long it occupied the link. No I/O.
#pragma once

#include <stdint.h>

enum { SLICE_MIN = 512, SLICE_MAX = 64 << 10 };

struct slices {
	uint32_t size;     // bytes to ask for next
	uint64_t least_us; // duration of the fastest request
};

void slices_begin(struct slices *slices);
// Adapts the slice size. us: the time from a request to the end of its answer of `size` bytes.
void slices_took(struct slices *slices, uint32_t size, uint64_t us);
