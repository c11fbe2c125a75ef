// SPDX-License-Identifier: BSD-3-Clause
// See holding.h.
#include "controlplane/onion/holding.h"

#include <sodium.h>

#include <stdlib.h>

enum { PROBES = 16, SWEEP_MS = 1000 };

struct onion_covered {
	uint64_t hash; // 0: free
	uint64_t until_ms;
	struct onion_held *held; // a list, the oldest first
	unsigned held_count;
};

struct onion_held {
	struct onion_held *next;
	struct box_opened box;
};

static struct onion_covered *find(struct onion_holding *holding, uint64_t hash, bool add)
{
	struct onion_covered *unused = NULL;

	if (add && !holding->covered)
		holding->covered = calloc(ONION_COVERED_MAX, sizeof(*holding->covered));
	for (unsigned i = 0; holding->covered && i < PROBES; i++) {
		struct onion_covered *entry =
			&holding->covered[((hash >> 32) + i) % ONION_COVERED_MAX];
		if (entry->hash == hash)
			return entry;
		if (add && !unused && entry->hash == 0)
			unused = entry;
	}
	if (unused) {
		unused->hash = hash;
		holding->covered_count++;
	}
	return unused;
}

static bool hold(
	struct onion_holding *holding, struct onion_covered *address, const struct box_opened *box)
{
	struct onion_held **link = &address->held;

	if (holding->held_count == ONION_HELD_MAX || address->held_count == ONION_HELD_EACH)
		return false;
	while (*link)
		link = &(*link)->next;
	*link = malloc(sizeof(**link));
	if (!*link)
		return false;
	**link = (struct onion_held){.box = *box};
	address->held_count++;
	holding->held_count++;
	return true;
}

static void release(
	struct onion_holding *holding, struct onion_covered *address, struct box_opened *out)
{
	struct onion_held *held = address->held;

	if (out)
		*out = held->box;
	address->held = held->next;
	address->held_count--;
	holding->held_count--;
	sodium_memzero(held, sizeof(*held));
	free(held);
}

bool onion_holding_take(
	struct onion_holding *holding, uint64_t hash, struct box_opened *box, uint64_t now_ms)
{
	// A box of another size would show in a loop's place, too.
	struct onion_covered *address =
		box->size == BOX_PAYLOAD_MAX ? find(holding, hash, box->loop) : NULL;

	if (!address)
		return false;
	if (!box->loop)
		return now_ms < address->until_ms && hold(holding, address, box);
	address->until_ms = now_ms + box->hold_s * UINT64_C(1000);
	if (address->held)
		release(holding, address, box);
	else // a loop that returns unchanged tells its device that nothing is held
		box->text[BOX_PAYLOAD + BOX_PAYLOAD_MAX - 1] ^= 1;
	return false;
}

bool onion_holding_expire(struct onion_holding *holding, uint64_t now_ms, struct box_opened *out)
{
	if (!holding->covered || now_ms < holding->sweep_ms)
		return false;
	for (; holding->sweep_at < ONION_COVERED_MAX; holding->sweep_at++) {
		struct onion_covered *address = &holding->covered[holding->sweep_at];
		if (address->hash == 0 || address->until_ms > now_ms)
			continue;
		if (address->held) {
			release(holding, address, out);
			return true;
		}
		*address = (struct onion_covered){0};
		holding->covered_count--;
	}
	holding->sweep_at = 0;
	holding->sweep_ms = now_ms + SWEEP_MS;
	if (holding->covered_count == 0)
		onion_holding_forget(holding);
	return false;
}

void onion_holding_forget(struct onion_holding *holding)
{
	for (unsigned i = 0; holding->held_count > 0; i++)
		while (holding->covered[i].held)
			release(holding, &holding->covered[i], NULL);
	holding->covered_count = holding->sweep_at = 0;
	if (holding->covered)
		sodium_memzero(holding->covered, ONION_COVERED_MAX * sizeof(*holding->covered));
	free(holding->covered);
	holding->covered = NULL;
}
