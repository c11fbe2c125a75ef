// SPDX-License-Identifier: BSD-3-Clause
// See slices.h.
#include "endpoint/client/mailbox/slices.h"

enum { BUSY_US = 13000 }; // that a slice may have the line

void slices_begin(struct slices *slices)
{
	*slices = (struct slices){.size = SLICE_MIN, .least_us = UINT64_MAX};
}

void slices_took(struct slices *slices, uint32_t size, uint64_t us)
{
	uint64_t next = slices->size;

	if (us < slices->least_us)
		slices->least_us = us;
	const uint64_t busy_us = us - slices->least_us;
	if (size <= SLICE_MIN) // the way itself may have become longer
		slices->least_us += busy_us / 8;
	if (busy_us > BUSY_US)
		next = busy_us < 2 * BUSY_US ? next * BUSY_US / busy_us : next / 2;
	else if (size >= next) // the end of a block says nothing of more
		next += next / 8;
	slices->size = next < SLICE_MIN ? SLICE_MIN : next > SLICE_MAX ? SLICE_MAX : (uint32_t)next;
}
