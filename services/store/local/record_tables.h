// SPDX-License-Identifier: BSD-3-Clause
// Requests for records. They are collected, carried out on a thread, committed together, and then
// answered. While one group is on its way, the next one fills.
#pragma once

#include "services/store/local/record_table.h"

#include <uv.h>

// The lasting records, the last month, this one, and those ahead.
enum { TABLES_OPEN = 3 + STORE_MONTHS_AHEAD };

struct local_store;
struct record_tables_call; // record_tables.c

struct record_tables {
	char *folder;
	struct chain_keys lasting_keys;
	struct record_tables_call *first, **last;
	unsigned waiting; // records
	bool working, sweep_due;
	uv_work_t work;
	// The thread owns these while it works.
	struct record_tables_call *calls;
	struct chain chain;
	struct record_table open[TABLES_OPEN];
	uint32_t now_s;                  // 0: the clock has jumped, so nothing expires
	uint32_t month, oldest, cleaned; // now; earlier ones are over; earlier ones are deleted
	bool writes, grows, sweeps;
	unsigned mended;
	uint64_t lasting; // records
	int result;
};

[[nodiscard]] int record_tables_open(struct local_store *store, const char *folder);
void record_tables_close(struct local_store *store);
// Starts the collected requests, and a sweep if one is due.
void record_tables_send(struct local_store *store);
