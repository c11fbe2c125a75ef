// SPDX-License-Identifier: BSD-3-Clause
// See holding.h.
#include "controlplane/onion/holding.h"

#include <sodium.h>

#include <stdlib.h>

enum { PROBES = 16, SWEEP_MS = 1000 };

struct onion_covered {
	uint64_t hash; // 0: free
	uint64_t until_ms;
	unsigned held_count;
};

struct onion_held {
	struct onion_held *next;
	struct onion_covered *address;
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
	if (unused)
		unused->hash = hash;
	return unused;
}

static bool hold(
	struct onion_holding *holding, struct onion_covered *address, const struct box_opened *box)
{
	struct onion_held **link = &holding->held;

	if (holding->held_count == ONION_HELD_MAX || address->held_count == ONION_HELD_EACH)
		return false;
	while (*link)
		link = &(*link)->next;
	*link = malloc(sizeof(**link));
	if (!*link)
		return false;
	**link = (struct onion_held){.address = address, .box = *box};
	address->held_count++;
	holding->held_count++;
	return true;
}

static void release(struct onion_holding *holding, struct onion_held **link, struct box_opened *out)
{
	struct onion_held *held = *link;

	if (out)
		*out = held->box;
	*link = held->next;
	held->address->held_count--;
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
	struct onion_held **link = &holding->held;

	if (!address)
		return false;
	if (!box->loop)
		return now_ms < address->until_ms && hold(holding, address, box);
	address->until_ms = now_ms + box->hold_s * UINT64_C(1000);
	while (*link && (*link)->address != address)
		link = &(*link)->next;
	if (*link)
		release(holding, link, box);
	else // a loop that returns unchanged tells its device that nothing is held
		box->text[BOX_PAYLOAD + BOX_PAYLOAD_MAX - 1] ^= 1;
	return false;
}

bool onion_holding_expire(struct onion_holding *holding, uint64_t now_ms, struct box_opened *out)
{
	bool any = false;

	if (!holding->covered || now_ms < holding->sweep_ms)
		return false;
	for (struct onion_held **link = &holding->held; *link; link = &(*link)->next)
		if ((*link)->address->until_ms <= now_ms) {
			release(holding, link, out);
			return true;
		}
	for (unsigned i = 0; i < ONION_COVERED_MAX; i++) {
		if (holding->covered[i].until_ms <= now_ms)
			holding->covered[i] = (struct onion_covered){0};
		else
			any = true;
	}
	holding->sweep_ms = now_ms + SWEEP_MS;
	if (!any)
		onion_holding_forget(holding);
	return false;
}

void onion_holding_forget(struct onion_holding *holding)
{
	while (holding->held)
		release(holding, &holding->held, NULL);
	if (holding->covered)
		sodium_memzero(holding->covered, ONION_COVERED_MAX * sizeof(*holding->covered));
	free(holding->covered);
	holding->covered = NULL;
}
