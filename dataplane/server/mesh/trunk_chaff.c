// SPDX-License-Identifier: BSD-3-Clause
// See trunk_chaff.h.
#include "dataplane/server/mesh/trunk_chaff.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/stage/trunk.h"
#include "lib/crypto/random_wait.h"
#include "lib/wire/cell.h"

#include <sodium.h>

enum {
	LATE_MAX_US = 4000, // after a longer pause, the missed chaff is not made up for
	DRAWS_MAX = 16,
};

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

static void say(struct dataplane *dataplane, uint32_t slot, uint16_t generation, bool asks)
{
	const uint8_t nothing[CELL_LARGE_SIZE] = {TRUNK_CHAFF, asks};
	trunk_say(dataplane, slot, generation, NULL, nothing, sizeof(nothing));
}

// Sends the chaff that asks, and returns when the next is due. One Poisson process serves all
// slots, and each of its events draws one. That gives each trunk an independent Poisson process.
static uint64_t ask(struct dataplane *dataplane, uint64_t now)
{
	struct trunk_chaff *chaff = &dataplane->trunk.chaff;
	const uint32_t slots = dataplane->trunk.used_to;
	const uint64_t now_us = now * 1000;
	if (slots == 0 || publish_current(dataplane)->native.circuits == NULL)
		return UINT64_MAX;
	while (chaff->ask_us <= now_us) {
		const uint32_t slot = randombytes_uniform(slots);
		const struct trunk *trunk = &dataplane->trunk.table->trunks[slot];
		if (chaff->ask_us != 0 && trunk->live && !(trunk->flags & API_TRUNK_WAIT))
			say(dataplane, slot, trunk->generation, true);
		if (now_us - chaff->ask_us > LATE_MAX_US)
			chaff->ask_us = now_us - LATE_MAX_US;
		chaff->ask_us += 1 + random_wait(TRUNK_CHAFF_MS * 1000 / slots, draw, NULL);
	}
	return (chaff->ask_us + 999) / 1000;
}

static uint64_t answer(struct dataplane *dataplane, uint64_t now)
{
	struct trunk_chaff *chaff = &dataplane->trunk.chaff;
	uint64_t due = UINT64_MAX;
	unsigned kept = 0;
	for (unsigned i = 0; i < chaff->answer_count; i++) {
		const struct trunk_chaff_answer waits = chaff->answers[i];
		if (waits.due_ms <= now) {
			say(dataplane, waits.slot, waits.generation, false);
			continue;
		}
		due = waits.due_ms < due ? waits.due_ms : due;
		chaff->answers[kept++] = waits;
	}
	chaff->answer_count = kept;
	return due;
}

void trunk_chaff_tick(struct dataplane *dataplane)
{
	struct trunk_chaff *chaff = &dataplane->trunk.chaff;
	const uint64_t now = dataplane_now_ms();
	if (now < chaff->due_ms)
		return;
	// So chaff begins soon after circuits are switched on.
	uint64_t due = now + TRUNK_CHAFF_MS, its = answer(dataplane, now);
	due = its < due ? its : due;
	its = ask(dataplane, now);
	chaff->due_ms = its < due ? its : due;
}

// The round trip of another trunk, drawn by chance; 0: there is none.
static uint32_t round_trip_ms(const struct dataplane *dataplane, uint32_t but)
{
	const struct trunks *trunks = dataplane->trunk.table;
	const uint32_t slots = dataplane->trunk.used_to;
	// If few slots have a round trip, the search goes on from the last draw.
	for (uint32_t i = 0, slot = 0; slots > 1 && i < DRAWS_MAX + slots; i++) {
		slot = i < DRAWS_MAX ? randombytes_uniform(slots) : (slot + 1) % slots;
		const struct trunk_care *care = &dataplane->trunk.care[slot];
		if (slot != but && trunks->trunks[slot].live && care->round_trip_us != 0 &&
			care->generation == trunks->trunks[slot].generation)
			return care->round_trip_us / 1000;
	}
	return 0;
}

void trunk_chaff_asked(struct dataplane *dataplane, const struct trunk_event *event)
{
	struct trunk_chaff *chaff = &dataplane->trunk.chaff;
	unsigned same = 0;
	for (unsigned i = 0; i < chaff->answer_count; i++)
		same += chaff->answers[i].slot == event->slot;
	if (chaff->answer_count == TRUNK_CHAFF_ANSWERS || same == TRUNK_CHAFF_SHARE)
		return;
	const uint32_t wait =
		randombytes_uniform(2) == 0 ? 0 : round_trip_ms(dataplane, event->slot);
	const uint64_t due = dataplane_now_ms() + wait;
	chaff->answers[chaff->answer_count++] =
		(struct trunk_chaff_answer){due, event->slot, event->generation};
	if (due < chaff->due_ms)
		chaff->due_ms = due;
}

uint32_t trunk_chaff_left(const struct dataplane *dataplane)
{
	const struct trunks *trunks = dataplane->trunk.table;
	const uint64_t now = dataplane_now_ms(), due = dataplane->trunk.chaff.due_ms;
	if (trunks == NULL || trunks->live == 0)
		return UINT32_MAX;
	return due > now ? (uint32_t)(due - now) : 0;
}
