// SPDX-License-Identifier: BSD-3-Clause
// See rations.h.
#include "services/wake/rations.h"

#include "lib/rate/token_bucket.h"

#include <sodium.h>

#include <search.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	ENTRIES_MAX = 1 << 21,
	SWEEP_S = 120,    // for a round through a small table
	SWEPT_BY_ADD = 4, // so that the sweep keeps up with any rate of new entries
	FULL_MS = 60000,
	BUCKETS = 2,
	BACKGROUND = PUSH_BURST + 1, // the rule of letters that APNs brings without an alert
	// FCM delays collapsible messages beyond 20 and one in 3 minutes. A card has two relays.
	COLLAPSE_MS = 2 * 180000,
	COLLAPSE_DEPTH_MS = 20 / 2 * COLLAPSE_MS,
};

static const struct rule {
	uint64_t cost, burst;
} rules[][BUCKETS] = {
	[PUSH_LETTER] = {{30000, 1}, {86400000 / 200, 200}},
	[PUSH_CALL] = {{RATIONS_CALL_GAP_MS, 1}, {3600000 / 20, 20}},
	[PUSH_TEST] = {{60000, 4}, {86400000 / 24, 24}},
	[BACKGROUND] = {{30000, 1}, {1800000, 2}}, // Apple allows two or three an hour
};

struct ration {
	struct ration_id id; // first: the key of the tree
	TAILQ_ENTRY(ration) link;
	struct token_bucket buckets[BUCKETS], collapsible;
	uint64_t paused_until;
	unsigned senders;
};

static int compare(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct ration_id));
}

void rations_open(struct rations *rations)
{
	*rations = (struct rations){0};
	randombytes_buf(rations->key, sizeof(rations->key));
	TAILQ_INIT(&rations->all);
}

void rations_close(struct rations *rations)
{
	tdestroy(rations->tree, free);
}

static void sweep(struct rations *rations, unsigned left, uint64_t now)
{
	struct ration *entry = TAILQ_FIRST(&rations->all), *next;
	for (; entry && left > 0; left--, entry = next) {
		next = TAILQ_NEXT(entry, link);
		TAILQ_REMOVE(&rations->all, entry, link);
		if (entry->paused_until > now || entry->buckets[0].full_at > now ||
			entry->buckets[1].full_at > now || entry->collapsible.full_at > now) {
			TAILQ_INSERT_TAIL(&rations->all, entry, link);
			continue;
		}
		tdelete(entry, &rations->tree, compare);
		rations->count--;
		free(entry);
	}
}

void rations_sweep(struct rations *rations, uint64_t now)
{
	sweep(rations, MIN(rations->count / SWEEP_S + 1, RATIONS_SWEPT_MAX), now);
}

struct ration_id rations_id(
	const struct rations *rations, const struct services_token *token, enum push_kind kind)
{
	const char *device = kind == PUSH_CALL && token->voip[0] ? token->voip : token->device;
	const bool is_background =
		kind == PUSH_LETTER && token->platform == SERVICES_APNS && !token->is_visible;
	struct ration_id id = {.rule = is_background ? BACKGROUND : (uint8_t)kind};
	uint8_t hash[crypto_shorthash_siphashx24_BYTES];
	crypto_shorthash_siphashx24(hash, (const uint8_t *)device, strlen(device), rations->key);
	memcpy(id.hash, hash, sizeof(id.hash));
	return id;
}

bool rations_are_background(struct ration_id id)
{
	return id.rule == BACKGROUND;
}

static struct ration *find(const struct rations *rations, struct ration_id id)
{
	struct ration **known = tfind(&id, &rations->tree, compare);
	return known ? *known : NULL;
}

static struct ration *find_or_add(struct rations *rations, struct ration_id id, uint64_t now)
{
	struct ration *known = find(rations, id);
	if (known)
		return known;
	sweep(rations, SWEPT_BY_ADD, now);
	struct ration *entry = rations->count < ENTRIES_MAX ? calloc(1, sizeof(*entry)) : NULL;
	if (!entry)
		return NULL;
	entry->id = id;
	if (!tsearch(entry, &rations->tree, compare)) {
		free(entry);
		return NULL;
	}
	TAILQ_INSERT_TAIL(&rations->all, entry, link);
	rations->count++;
	return entry;
}

uint64_t rations_take(struct rations *rations, struct ration_id id, unsigned senders, uint64_t now)
{
	struct ration *entry = find_or_add(rations, id, now);
	if (!entry) {
		rations->refusals++;
		return FULL_MS;
	}
	uint64_t allowed = entry->paused_until;
	if (rations_are_background(id)) // Apple counts for the device
		senders = 1;
	entry->senders = senders;
	for (unsigned i = 0; i < BUCKETS; i++) {
		const struct rule *rule = &rules[id.rule][i];
		const uint64_t depth = rule->cost * rule->burst;
		const uint64_t full_at =
			token_bucket_after(entry->buckets[i].full_at, now, rule->cost / senders);
		if (full_at > allowed + depth)
			allowed = full_at - depth;
	}
	if (allowed > now)
		return allowed - now;
	for (unsigned i = 0; i < BUCKETS; i++)
		token_bucket_charge(&entry->buckets[i], now, rules[id.rule][i].cost / senders);
	return 0;
}

enum push_kind rations_letter_kind(
	struct rations *rations, const struct services_token *token, uint64_t now)
{
	// A gateway decides this itself, and takes a push without a topic for a test.
	if (token->platform == SERVICES_APNS || push_is_gateway(token))
		return PUSH_LETTER;
	struct ration *entry = find(rations, rations_id(rations, token, PUSH_LETTER));
	return entry && token_bucket_take(&entry->collapsible, now, COLLAPSE_MS, COLLAPSE_DEPTH_MS)
		       ? PUSH_LETTER
		       : PUSH_BURST;
}

void rations_return(struct rations *rations, struct ration_id id, uint64_t paused_until)
{
	struct ration *entry = find(rations, id);
	if (!entry)
		return;
	for (unsigned i = 0; i < BUCKETS; i++) {
		const uint64_t cost = rules[id.rule][i].cost / entry->senders;
		if (entry->buckets[i].full_at >= cost)
			entry->buckets[i].full_at -= cost;
	}
	if (paused_until > entry->paused_until)
		entry->paused_until = paused_until;
}
