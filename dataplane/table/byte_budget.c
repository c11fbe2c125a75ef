// SPDX-License-Identifier: BSD-3-Clause
// See byte_budget.h. Owner worker; open and close: main lcore.
#include "dataplane/table/byte_budget.h"

#include "dataplane/table/memory.h"

#include <sodium.h>

enum {
	LONG_TICKS = 1 << 20, // in which all is regained
	EARLIER_TICKS = 64,   // a tick that is further back has wrapped
};

bool byte_budget_open(struct byte_budget *budget, uint64_t hz, int socket)
{
	*budget = (struct byte_budget){.hz = hz};
	randombytes_buf(&budget->key, sizeof(budget->key));
	budget->slots = table_memory_take(BYTE_BUDGET_SLOTS, sizeof(*budget->slots), socket);
	return budget->slots != NULL;
}

void byte_budget_close(struct byte_budget *budget)
{
	table_memory_give(budget->slots, BYTE_BUDGET_SLOTS, sizeof(*budget->slots));
	budget->slots = NULL;
}

// Empties the slots that have spent more than a lower rate allows.
static void slots_cut(struct byte_budget *budget)
{
	for (unsigned i = 0; i < BYTE_BUDGET_SLOTS; i++)
		if (budget->slots[i] > budget->clock.limit)
			budget->slots[i] = budget->clock.limit;
}

void byte_budget_advance(struct byte_budget *budget, uint32_t rate, uint32_t tick)
{
	// A worker may ask with a time that it has read before the last one.
	if (budget->tick - tick > EARLIER_TICKS) {
		const uint32_t elapsed = tick - budget->tick;
		const uint64_t regained =
			(elapsed < LONG_TICKS ? elapsed : LONG_TICKS) * budget->per_tick +
			budget->fraction;
		budget->clock.now += regained >> 8;
		budget->fraction = (uint8_t)regained;
		budget->tick = tick;
	}
	budget->clock.limit = budget->clock.now + rate;
	if (rate == budget->rate)
		return;
	if (rate < budget->rate)
		slots_cut(budget);
	budget->rate = rate;
	budget->per_tick = ((uint64_t)rate << (TICKS_SHIFT + 8)) / budget->hz;
}
