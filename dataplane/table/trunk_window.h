// SPDX-License-Identifier: BSD-3-Clause
// Replay window for one sequence space of one trunk key: records which of the last 2,048 frame
// numbers have arrived. Unlike in IPsec and WireGuard, it has several writers. Two workers may
// decrypt frames of one sequence space at once, if its packets change queues or an attacker replays
// a frame from another port. So the window has no common upper edge. Each word names the block of
// numbers that it covers:
//
//    number = block (32) | place in the window (6) | bit (5), and some bits above that are zero
//    word   = block (32) | one bit for each of 32 numbers (32)
//
// A number is too old if its word covers a later block. A word that covers an earlier block is
// reset. Each packet does a compare-and-swap on one word, so only one of several duplicates passes.
// Zeroed memory is an empty window. Any worker.
#pragma once

#include <stdatomic.h>
#include <stdint.h>

enum {
	TRUNK_WINDOW_WORDS = 64,
	TRUNK_WINDOW_SIZE = TRUNK_WINDOW_WORDS * 32,
	// Blocks are compared as signed differences, so only half of their range is usable.
	TRUNK_NUMBER_BITS = 42,
};

struct trunk_window {
	_Atomic uint64_t words[TRUNK_WINDOW_WORDS];
};

static inline _Atomic uint64_t *trunk_window_word(struct trunk_window *window, uint64_t number)
{
	return &window->words[number / 32 % TRUNK_WINDOW_WORDS];
}

// Returns `word` with the number recorded, or 0 if the number is a replay or too old.
static inline uint64_t trunk_window_with(uint64_t word, uint64_t number)
{
	const uint32_t block = (uint32_t)(number / TRUNK_WINDOW_SIZE);
	const int32_t later = (int32_t)(block - (uint32_t)(word >> 32));
	const uint64_t bit = 1ull << number % 32;
	if (__builtin_expect(later != 0, 0))
		return later < 0 ? 0 : (uint64_t)block << 32 | bit;
	return word & bit ? 0 : word | bit;
}

// Returns true if the number is a replay, too old or out of range. Changes nothing. Call it before
// decrypting a frame.
static inline bool trunk_window_has(struct trunk_window *window, uint64_t number)
{
	return number >> TRUNK_NUMBER_BITS != 0 ||
	       trunk_window_with(atomic_load_explicit(
					 trunk_window_word(window, number), memory_order_relaxed),
		       number) == 0;
}

// Records the number of an authenticated frame. Returns false if a duplicate was recorded first.
static inline bool trunk_window_take(struct trunk_window *window, uint64_t number)
{
	_Atomic uint64_t *at = trunk_window_word(window, number);
	uint64_t word = atomic_load_explicit(at, memory_order_relaxed), with;
	do {
		with = trunk_window_with(word, number);
		if (with == 0)
			return false;
	} while (!atomic_compare_exchange_weak_explicit(
		at, &word, with, memory_order_relaxed, memory_order_relaxed));
	return true;
}
