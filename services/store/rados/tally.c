// SPDX-License-Identifier: BSD-3-Clause
// See tally.h.
#include "services/store/rados/tally.h"

enum { DAY_S = 86400 };

uint32_t tally_day_of(uint32_t epoch, uint32_t epoch_seconds)
{
	return (uint32_t)((uint64_t)epoch * epoch_seconds / DAY_S);
}

void tally_add_day(struct tally *tally, const struct tally_day *change)
{
	struct tally_day *day = &tally->days[change->day % TALLY_DAYS];
	if (change->day < day->day)
		return;
	if (change->day > day->day)
		*day = (struct tally_day){.day = change->day};
	day->letters += change->letters;
	day->kib += change->kib;
	day->chunks += change->chunks;
	day->chunk_kib += change->chunk_kib;
}

// Returns the key's place, else a free one, else SITE_TOKEN_KEYS.
static unsigned place_of(const struct tally *tally, uint32_t key_id)
{
	unsigned place = SITE_TOKEN_KEYS;
	for (unsigned i = 0; i < SITE_TOKEN_KEYS; i++) {
		if (tally->tokens[i].id == key_id)
			return i;
		if (tally->tokens[i].id == 0)
			place = i;
	}
	return place;
}

void tally_add_spent(struct tally *tally, uint32_t key_id, int64_t change)
{
	const unsigned place = place_of(tally, key_id);
	if (place == SITE_TOKEN_KEYS)
		return;
	tally->tokens[place].id = key_id;
	tally->tokens[place].spent += change;
}

uint64_t tally_spent(const struct tally *tally, uint32_t key_id)
{
	const unsigned place = place_of(tally, key_id);
	return place < SITE_TOKEN_KEYS ? tally_positive(tally->tokens[place].spent) : 0;
}

void tally_add(struct tally *tally, const struct tally *changes)
{
	for (unsigned i = 0; i < TALLY_DAYS; i++)
		tally_add_day(tally, &changes->days[i]);
	for (unsigned i = 0; i < SITE_TOKEN_KEYS; i++)
		tally_add_spent(tally, (uint32_t)changes->tokens[i].id, changes->tokens[i].spent);
	tally->lasting += changes->lasting;
}

uint64_t tally_expire(struct tally *tally, uint32_t oldest, const struct site_token_keys *keys)
{
	uint64_t letters = 0;
	for (struct tally_day *day = tally->days; day < tally->days + TALLY_DAYS; day++)
		if (day->day < oldest) {
			letters += tally_positive(day->letters);
			*day = (struct tally_day){0};
		}
	for (unsigned i = 0; i < SITE_TOKEN_KEYS; i++) {
		bool accepts = false;
		for (unsigned k = 0; k < keys->count; k++)
			accepts |= keys->keys[k].id == tally->tokens[i].id &&
				   keys->keys[k].state != SITE_TOKEN_RETIRED;
		if (!accepts)
			tally->tokens[i].id = tally->tokens[i].spent = 0;
	}
	return letters;
}

void tally_sum(const struct tally *tally, struct store_counts *out)
{
	for (const struct tally_day *day = tally->days; day < tally->days + TALLY_DAYS; day++) {
		out->letters += tally_positive(day->letters);
		out->bytes += tally_positive(day->kib) * 1024;
		out->chunks += tally_positive(day->chunks);
		out->chunk_bytes += tally_positive(day->chunk_kib) * 1024;
	}
	out->lasting = tally_positive(tally->lasting);
}
