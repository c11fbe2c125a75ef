// SPDX-License-Identifier: BSD-3-Clause
// Lends received datagrams from one thread to one other, without a copy. The lender takes a buffer
// back when the borrower has passed its place. A ring has a place for each of the lender's buffers,
// so it is never full.
#pragma once

#include <stdalign.h>
#include <stdatomic.h>
#include <stdint.h>

enum { HANDOFF_CACHE_LINE = 64 };

struct handoff_datagram {
	const uint8_t *payload;
	uint32_t end, length;
};

// reclaimed <= read <= published <= written, modulo 2^32.
struct handoff {
	alignas(HANDOFF_CACHE_LINE) struct handoff_datagram *places;
	uint32_t mask;
	_Atomic uint32_t published;                              // lender: rw, borrower: ro
	alignas(HANDOFF_CACHE_LINE) _Atomic uint32_t read;       // lender: ro, borrower: rw
	alignas(HANDOFF_CACHE_LINE) uint32_t written, reclaimed; // the lender's
};

static inline struct handoff_datagram *handoff_at(const struct handoff *ring, uint32_t position)
{
	return &ring->places[position & ring->mask];
}
