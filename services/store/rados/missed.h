// SPDX-License-Identifier: BSD-3-Clause
// The addresses of new letters of which some machine has not heard. They are told again when more
// machines acknowledge a notification than did then. No I/O; the caller holds the store's lock.
#pragma once

#include <stdint.h>

enum { MISSED_MAX = 1 << 18 }; // beyond this, the oldest are dropped

struct missed {
	uint8_t (*ring)[32]; // NULL: it is empty
	unsigned first, count;
	unsigned due;     // of the oldest addresses, which are to be told again
	unsigned hearers; // the fewest that one of the others has had
};

void missed_add(struct missed *missed, const uint8_t address[static 32], unsigned hearers);
// Decides which addresses are due. Forgets all if the machines that missed them are gone for good.
void missed_review(struct missed *missed, unsigned hearers, unsigned machines);
// Takes the next address that is due. Returns false if there is none.
bool missed_take(struct missed *missed, uint8_t out[static 32]);
void missed_clear(struct missed *missed);
