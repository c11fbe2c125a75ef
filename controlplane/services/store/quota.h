// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a recipient's queue has room for a new letter (offline message). The limits keep
// one sender from filling the queue. The local store and the Ceph store both use them. Any thread.
//
// Each source network has a quota in the queue, called its share. A letter counts against the share
// while the letter is stored. With N as the configured size of a queue, a new letter is accepted
// if:
//
//   - its source's share holds less than N/2, and all shares together hold less than N; or
//   - its source's share holds less than N/32, and all shares together hold less than 2N.
//
// Otherwise the letter must carry a proof of work. It is then accepted if:
//
//   - the queue's extra space of 8N has room. The letter goes there and counts against no share,
//     so it takes no room from clients that cannot compute a proof; or
//   - its source's share is empty, and the whole queue holds less than 16N.
#pragma once

#include "controlplane/services/store/store.h"

enum { QUOTA_STRETCH = 16 }; // a queue holds at most so many times its configured size

struct quota {
	// The space that a queue's letters use. `queue`: all letters. `shares`: those that count
	// against any share. `outside`: those in the extra space. `own`: those in the share of the
	// new letter's source.
	struct quota_use {
		uint32_t count, kib;
	} queue, shares, outside, own;
};

// Adds one stored letter of `kib` KiB to the totals in `quota`. Call it for each letter in the
// queue, before quota_judge. `share` is the id of the share that the stored letter counts against,
// or 0 for none. `letter` is the new letter that quota_judge will get.
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Returns 0 if the queue accepts the letter, or -EDQUOT. Sets letter->price to the difficulty of
// the required proof of work, or to 0 if a proof is not needed or would not help. Sets
// letter->charged to the id of the share that the letter counts against, or to 0 for none.
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
