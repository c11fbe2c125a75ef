// SPDX-License-Identifier: BSD-3-Clause
// A token bucket in one 64-bit word: the generic cell rate algorithm (ITU-T I.371). The word is the
// time at which the bucket is full again. So zeroed memory is a full bucket, and no timer has to
// refill it.
//
// The caller chooses the clock, which must not wrap. All arguments are in the clock's unit. `cost`
// is the time that the bucket needs to regain the tokens taken. `depth` is the time that an empty
// bucket needs to fill. Only one thread may use a bucket.
#pragma once

#include <stdint.h>

struct token_bucket {
	uint64_t full_at;
};

// Returns the new value of a bucket's `full_at` (the time at which it is full again) if tokens
// worth `cost` are taken now. Changes no bucket.
static inline uint64_t token_bucket_after(uint64_t full_at, uint64_t now, uint64_t cost)
{
	return (full_at > now ? full_at : now) + cost;
}

// Tells if the bucket holds tokens worth `cost`.
static inline bool token_bucket_holds(
	const struct token_bucket *bucket, uint64_t now, uint64_t cost, uint64_t depth)
{
	return token_bucket_after(bucket->full_at, now, cost) <= now + depth;
}

// Takes tokens unconditionally, even more than the bucket holds. The bucket then refuses further
// tokens until it has regained the excess.
static inline void token_bucket_charge(struct token_bucket *bucket, uint64_t now, uint64_t cost)
{
	bucket->full_at = token_bucket_after(bucket->full_at, now, cost);
}

// Takes tokens worth `cost` and returns true, if the bucket holds them. Otherwise returns false.
static inline bool token_bucket_take(
	struct token_bucket *bucket, uint64_t now, uint64_t cost, uint64_t depth)
{
	if (!token_bucket_holds(bucket, now, cost, depth))
		return false;
	token_bucket_charge(bucket, now, cost);
	return true;
}

// Takes one token from a bucket that holds up to `burst` tokens and regains one every interval_us.
// Returns false if the bucket is empty.
static inline bool token_bucket_take_one(
	struct token_bucket *bucket, uint64_t now_ms, uint64_t interval_us, unsigned burst)
{
	return token_bucket_take(bucket, now_ms * 1000, interval_us, interval_us * burst);
}
