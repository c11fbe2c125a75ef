// SPDX-License-Identifier: BSD-3-Clause
// See budget.h.
#include "services/budget.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { HOUR_S = 3600, SWEEPS = 60 }; // until all places were looked at

int budget_open(struct budget *budget, uint32_t places)
{
	randombytes_buf(budget->key, sizeof(budget->key));
	budget->mask = places - 1;
	budget->places = calloc(places, sizeof(*budget->places));
	return budget->places ? 0 : -ENOMEM;
}

void budget_close(struct budget *budget)
{
	free(budget->places);
	budget->places = NULL;
}

static struct budget_place *place_of(const struct budget *budget, const void *who, size_t size)
{
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, who, size, budget->key);
	return &budget->places[hash & budget->mask];
}

uint32_t budget_used(const struct budget *budget, const void *who, size_t size, uint32_t now)
{
	const struct budget_place *place = place_of(budget, who, size);
	return place->until > now ? place->used : 0;
}

void budget_use(struct budget *budget, const void *who, size_t size, uint32_t now, uint32_t until,
	int32_t amount)
{
	struct budget_place *place = place_of(budget, who, size);
	if (place->until <= now)
		*place = (struct budget_place){.until = until};
	// What was used before the end is forgotten, so it cannot be given back.
	if (amount >= 0 || place->used >= (uint32_t)-amount)
		place->used += (uint32_t)amount;
}

// ---- what runs out ----

// Lets out what has run out since. Whole KiB only: the rest of the time counts the next time.
static struct budget_place drained(const struct budget_place *place, uint32_t now, uint32_t rate)
{
	const uint32_t elapsed = now > place->until ? now - place->until : 0;
	const uint64_t out = (uint64_t)elapsed * rate / HOUR_S;
	if (out >= place->used)
		return (struct budget_place){.until = now};
	return (struct budget_place){
		.until = (now < place->until ? now : place->until) +
			 (uint32_t)((out * HOUR_S + rate - 1) / rate),
		.used = place->used - (uint32_t)out,
	};
}

uint32_t budget_level(
	const struct budget *budget, const void *who, size_t size, uint32_t now, uint32_t rate)
{
	return drained(place_of(budget, who, size), now, rate).used;
}

void budget_pour(struct budget *budget, const void *who, size_t size, uint32_t now, uint32_t rate,
	int32_t amount)
{
	struct budget_place *place = place_of(budget, who, size);
	*place = drained(place, now, rate);
	if (amount >= 0 || place->used >= (uint32_t)-amount)
		place->used += (uint32_t)amount;
	else
		place->used = 0;
}

void budget_sweep(struct budget *budget, uint32_t now, uint32_t rate)
{
	for (uint32_t i = 0; i <= budget->mask / SWEEPS; i++) {
		struct budget_place *place = &budget->places[budget->swept++ & budget->mask];
		const bool counts = rate ? drained(place, now, rate).used > 0 : place->until > now;
		if (!counts && place->until != 0) // so pages that were never used stay so
			*place = (struct budget_place){0};
	}
}
