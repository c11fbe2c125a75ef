// SPDX-License-Identifier: BSD-3-Clause
// Arithmetic on the counts of a site. Each machine collects its changes, and adds them to the
// object `site` once a beat. The changes of a machine that dies are lost, so counts can be slightly
// off. No I/O.
#pragma once

#include "services/store/rados/layout.h"

uint32_t tally_day_of(uint32_t epoch, uint32_t epoch_seconds);
// Adds to one day. A day that a later one has replaced is ignored.
void tally_add_day(struct tally *tally, const struct tally_day *change);
void tally_add_spent(struct tally *tally, uint32_t key_id, int64_t change);
uint64_t tally_spent(const struct tally *tally, uint32_t key_id);
void tally_add(struct tally *tally, const struct tally *changes);
// Drops the days before `oldest`, and the keys that accept no more. Returns the dropped letters.
uint64_t tally_expire(struct tally *tally, uint32_t oldest, const struct site_token_keys *keys);
void tally_sum(const struct tally *tally, struct store_counts *out);

static inline uint64_t tally_positive(int64_t count)
{
	return count > 0 ? (uint64_t)count : 0;
}
