// SPDX-License-Identifier: BSD-3-Clause
// Requests for prekeys: they are gathered, carried out on a thread, committed together, and then
// answered. While one group is on its way, the next one fills.
#pragma once

#include "services/store/local/prekey_month.h"
#include "services/store/store.h"

#include <uv.h>

enum { PILES_OPEN = 2, PILES_RECENT = 1 << 14 };

struct local_store;
struct pile_call; // prekey_batches.c

struct piles {
	char *folder; // where the months are
	struct pile_call *first, **last;
	unsigned waiting;
	bool working;
	uv_work_t work;
	// The thread's while it works.
	struct pile_call *calls;
	struct chain chain;
	struct piles_month months[PILES_OPEN];
	struct pile_taker {
		uint64_t who; // also for which address
		uint32_t until_s;
		struct pile_item item;
	} * recent; // PILES_RECENT: takers who get the same item again
	uint32_t now_s;
	uint32_t oldest, cleaned; // months: earlier ones are over; and are deleted
	uint32_t newest;          // a client names the month, and each one ahead costs a hash
	bool writes;
	unsigned mended; // months that were damaged
	int result;
};

int piles_open(struct local_store *store, const char *folder);
void piles_close(struct local_store *store);
// Returns the first month that is not over.
uint32_t piles_oldest_month(const struct local_store *store);
// Starts what has been gathered, and deletes months that are over.
void piles_send(struct local_store *store);
