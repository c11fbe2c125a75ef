// SPDX-License-Identifier: BSD-3-Clause
// Copies the data of a local store into a pool that no machine serves yet. It only reads the local
// files. It blocks.
#pragma once

#include "services/store/move.h"
#include "services/store/rados/member.h"

enum { COPY_BATCH = 64, COPY_BATCH_BYTES = 16 << 20 };

struct copy {
	struct pool *pool;
	const struct member *member;
	uint32_t now; // epoch
	struct site_facts facts;
	struct tally tally;
	struct store_moved *moved;
	char *error; // STORE_ERROR_SIZE
	int result;  // the first error, which ends the copy
	struct transaction batch[COPY_BATCH];
	unsigned count;
	size_t bytes;
};

// Returns the next transaction of the batch, which the caller begins. bytes: about what it will
// write.
struct transaction *copy_next(struct copy *copy, size_t bytes);
// Writes the batch. Returns copy->result.
int copy_flush(struct copy *copy);
// Copies letters, chunks, prekeys and records. Returns copy->result.
int copy_all(struct copy *copy);
