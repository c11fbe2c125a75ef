// SPDX-License-Identifier: BSD-3-Clause
// See missed.h.
#include "services/store/rados/missed.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

static void drop_oldest(struct missed *missed)
{
	sodium_memzero(missed->ring[missed->first], sizeof(*missed->ring));
	missed->first = (missed->first + 1) % MISSED_MAX;
	missed->count--;
	missed->due -= missed->due > 0;
}

void missed_add(struct missed *missed, const uint8_t address[static 32], unsigned hearers)
{
	if (!missed->ring)
		missed->ring = calloc(MISSED_MAX, sizeof(*missed->ring));
	if (!missed->ring)
		return;
	if (missed->count == MISSED_MAX)
		drop_oldest(missed);
	if (missed->count == missed->due || hearers < missed->hearers)
		missed->hearers = hearers;
	memcpy(missed->ring[(missed->first + missed->count++) % MISSED_MAX], address,
		sizeof(*missed->ring));
}

void missed_review(struct missed *missed, unsigned hearers, unsigned machines)
{
	if (missed->count > 0 && hearers > missed->hearers)
		missed->due = missed->count;
	else if (missed->count == 0 || (missed->due == 0 && machines <= missed->hearers))
		missed_clear(missed);
}

bool missed_take(struct missed *missed, uint8_t out[static 32])
{
	if (missed->due == 0)
		return false;
	memcpy(out, missed->ring[missed->first], sizeof(*missed->ring));
	drop_oldest(missed);
	return true;
}

void missed_clear(struct missed *missed)
{
	while (missed->count > 0)
		drop_oldest(missed);
	free(missed->ring);
	*missed = (struct missed){0};
}
