// SPDX-License-Identifier: BSD-3-Clause
// Requests for prekeys: they are gathered, carried out on a thread, committed together, and then
// answered. While one group is on its way, the next one fills.
#pragma once

#include "services/store/local/prekey_month.h"
#include "services/store/store.h"

#include <uv.h>

enum { PREKEY_MONTHS_OPEN = 2, PREKEY_MONTHS_RECENT = 1 << 14 };

struct local_store;
struct prekey_batch_call; // prekey_batches.c

struct prekey_batches {
	char *folder; // where the months are
	struct prekey_batch_call *first, **last;
	unsigned waiting;
	bool working;
	uv_work_t work;
	// The thread's while it works.
	struct prekey_batch_call *calls;
	struct chain chain;
	struct prekey_month months[PREKEY_MONTHS_OPEN];
	struct prekey_batch_taker {
		uint64_t who; // also for which address
		uint32_t until_s;
		struct prekey_batch_item item;
	} * recent; // PREKEY_MONTHS_RECENT: takers who get the same item again
	uint32_t now_s;
	uint32_t oldest, cleaned; // months: earlier ones are over; and are deleted
	uint32_t newest;          // a client names the month, and each one ahead costs a hash
	bool writes;
	unsigned mended; // months that were damaged
	int result;
};

[[nodiscard]] int prekey_batches_open(struct local_store *store, const char *folder);
void prekey_batches_close(struct local_store *store);
// Returns the first month that is not over.
uint32_t prekey_oldest_month(const struct local_store *store);
// Starts what has been gathered, and deletes months that are over.
void prekey_batches_send(struct local_store *store);
