// SPDX-License-Identifier: BSD-3-Clause
// See clocks.h.
#include "services/store/rados/clocks.h"

#include "services/store/rados/jobs.h"
#include "services/store/rados/layout.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { SILENT_BEATS = 5, FORGET_BEATS = 3600, RESTART_S = 900, DAY_S = 86400, SETTLE_MS = 600000 };

static bool runs(const struct clock_member *member)
{
	return member->silent < SILENT_BEATS;
}

static bool follows(uint32_t now_s, uint32_t then_s, int64_t most_s)
{
	const int64_t since = (int64_t)now_s - then_s;
	return since >= -CLOCKS_NEAR_S && since <= most_s;
}

// Tells whether the clock has run evenly since it was last trusted.
static bool is_steady(const struct clocks *clocks, uint32_t now_s, uint64_t now_ms)
{
	if (clocks->trusted_ms == 0)
		return follows(now_s, clocks->own.trusted, RESTART_S);
	const uint32_t passed_s = (uint32_t)((now_ms - clocks->trusted_ms) / 1000);
	return follows(now_s, clocks->own.trusted + passed_s, CLOCKS_NEAR_S);
}

unsigned clocks_running(const struct clocks *clocks)
{
	unsigned count = 1;
	for (unsigned i = 0; i < clocks->count; i++)
		count += runs(&clocks->others[i]);
	return count;
}

unsigned clocks_recent(const struct clocks *clocks, uint32_t seconds)
{
	unsigned count = 1;
	for (unsigned i = 0; i < clocks->count; i++)
		count += follows(clocks->own.time, clocks->others[i].entry.time, seconds);
	return count;
}

uint32_t clocks_kept_epochs(const struct clocks *clocks)
{
	uint32_t most = clocks->own.epochs;
	for (unsigned i = 0; i < clocks->count; i++)
		if (clocks->others[i].entry.epochs > most)
			most = clocks->others[i].entry.epochs;
	return most;
}

// Believes a step of up to a day, as the local store does.
static enum clock_verdict judge_alone(const struct clocks *clocks, uint32_t now_s, uint64_t now_ms)
{
	uint32_t last = clocks->own.trusted;
	for (unsigned i = 0; i < clocks->count; i++)
		if (clocks->others[i].entry.trusted > last)
			last = clocks->others[i].entry.trusted;
	if (last == 0 || llabs((long long)now_s - last) <= DAY_S ||
		is_steady(clocks, now_s, now_ms))
		return CLOCK_TRUSTED;
	if (clocks->count > 0)
		return CLOCK_ALONE;
	return clocks->doubted_ms && now_ms >= clocks->doubted_ms + SETTLE_MS ? CLOCK_TRUSTED
									      : CLOCK_SETTLES;
}

static enum clock_verdict vote(const struct clocks *clocks, uint32_t now_s, uint64_t now_ms)
{
	unsigned agreeing = 1, heard_against = 0;
	bool wins_tie = is_steady(clocks, now_s, now_ms);
	for (unsigned i = 0; i < clocks->count; i++) {
		const struct clock_member *other = &clocks->others[i];
		if (!runs(other))
			continue;
		if (follows(now_s, other->entry.time, CLOCKS_NEAR_S)) {
			agreeing++;
			continue;
		}
		heard_against += !other->is_unheard;
		// A new process cannot tell a step of its clock from the time of its restart.
		if (clocks->trusted_ms == 0 && other->entry.trusted == other->entry.time)
			wins_tie = false;
	}
	if (2 * agreeing + wins_tie > clocks_running(clocks))
		return CLOCK_TRUSTED;
	return heard_against > 0 ? CLOCK_OUTVOTED : CLOCK_COMPARES;
}

enum clock_verdict clocks_judge(struct clocks *clocks, uint32_t now_s, uint64_t now_ms)
{
	const enum clock_verdict verdict = clocks_running(clocks) == 1
						   ? judge_alone(clocks, now_s, now_ms)
						   : vote(clocks, now_s, now_ms);
	clocks->own.time = now_s;
	clocks->own.beats++;
	if (verdict == CLOCK_TRUSTED) {
		clocks->own.trusted = now_s;
		clocks->trusted_ms = now_ms;
		clocks->doubted_ms = 0;
	} else if (clocks->doubted_ms == 0) {
		clocks->doubted_ms = now_ms;
	}
	return verdict;
}

// ---- the object ----

static void note_silence(const struct clocks *clocks, struct clock_member *member)
{
	member->is_unheard = true;
	for (const struct clock_member *old = clocks->others; old < clocks->others + clocks->count;
		old++) {
		if (strcmp(old->id, member->id) != 0)
			continue;
		const bool is_same = memcmp(&old->entry, &member->entry, sizeof(old->entry)) == 0;
		member->silent = is_same ? old->silent + 1 : 0;
		member->is_unheard = is_same && old->is_unheard;
	}
}

static void take_entries(struct clocks *clocks, const struct transaction *transaction)
{
	struct clock_member read[CLOCKS_MAX] = {0};
	struct clock_entry own = {0};
	unsigned count = 0;
	for (unsigned i = 0; i < transaction->count && i < CLOCKS_MAX; i++) {
		const struct transaction_key *key = &transaction->keys[i];
		if (key->value.size != sizeof(own) || strlen(key->key) != CLOCKS_ID_SIZE - 1)
			continue;
		if (strcmp(key->key, clocks->id) == 0) {
			memcpy(&own, key->value.bytes, sizeof(own));
			continue;
		}
		memcpy(read[count].id, key->key, CLOCKS_ID_SIZE);
		memcpy(&read[count].entry, key->value.bytes, sizeof(own));
		note_silence(clocks, &read[count]);
		count++;
	}
	memcpy(clocks->others, read, sizeof(read));
	clocks->count = count;
	// The entry of an earlier process counts. An operator who removes the object resets it.
	if (clocks->own.beats == 0 || own.beats == 0) {
		clocks->own = own;
		clocks->trusted_ms = 0;
	}
}

// Writes our entry to both objects, and removes machines that are gone.
static void set_entries(const struct clocks *clocks, struct transaction *first,
	struct transaction *spare, bool forgets)
{
	transaction_set(first, clocks->id, &clocks->own, sizeof(clocks->own));
	for (unsigned i = 0; i < clocks->count && forgets; i++)
		if (clocks->others[i].silent >= FORGET_BEATS &&
			!follows(clocks->own.time, clocks->others[i].entry.trusted, DAY_S))
			transaction_set(first, clocks->others[i].id, NULL, 0);
	for (unsigned i = 0; i < spare->count && !clocks->uses_spare; i++)
		if (transaction_value(first, spare->keys[i].key).size == 0)
			transaction_set(spare, spare->keys[i].key, NULL, 0);
	transaction_set(spare, clocks->id, &clocks->own, sizeof(clocks->own));
}

int clocks_exchange(struct clocks *clocks, struct pool *pool, uint32_t epochs)
{
	struct transaction transactions[2], *first = &transactions[0], *spare = &transactions[1];
	enum clock_verdict verdict = CLOCK_COMPARES;
	transaction_begin(first, CLOCKS_OBJECT);
	transaction_scan(first, "", CLOCKS_MAX);
	transaction_begin(spare, SPARE CLOCKS_OBJECT);
	transaction_scan(spare, "", CLOCKS_MAX);
	transactions_read(pool, transactions, 2);
	clocks->uses_spare = first->result == -EAGAIN && spare->count > 0;
	const struct transaction *used = clocks->uses_spare ? spare : first;
	if (used->result == 0) {
		take_entries(clocks, used);
		clocks->own.epochs = epochs;
		verdict = clocks_judge(clocks, (uint32_t)time(NULL), jobs_now_ms());
		set_entries(clocks, first, spare, verdict == CLOCK_TRUSTED);
		transactions_write(
			pool, transactions, 2); // skips a transaction whose read has failed
	}
	const int result = used->result;
	transactions_end(transactions, 2);
	return result != 0 ? result : (int)verdict;
}
