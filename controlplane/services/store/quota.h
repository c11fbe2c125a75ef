// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a recipient's queue has room for a new letter (offline message), so that one
// sender cannot fill the queue. The local store and the Ceph store both use this code. Any thread.
//
// A "share" is the space that the letters from one source network take in a queue. N is the
// configured size of a queue. A letter is accepted for free in two cases:
//
//   - The sender's share is below N/2, and all shares together are below N.
//   - The sender's share is below N/32, and all shares together are below 2N.
//
// Any other letter needs a proof of work. It goes into an extra space of 8N, outside the shares. If
// that space is full, only a sender whose share is empty can still add such a letter.
#pragma once

#include "controlplane/services/store/store.h"

// The hard limit on the size of a queue, as a multiple of its configured size.
enum { QUOTA_STRETCH = 16 };

struct quota {
	// The number and total size of the stored letters:
	//   queue    in the whole queue
	//   shares   in the shares of all source networks together
	//   outside  in the extra space for letters with a proof of work
	//   own      in the share of the new letter's sender
	struct quota_use {
		uint32_t count, kib;
	} queue, shares, outside, own;
};

// Adds one stored letter to the totals in `quota`. Call it for each letter in the queue, before
// quota_judge.
//   letter  the new letter that waits for the decision
//   share   the stored letter's source network (its store_letter.charged), or 0 for none
//   kib     the stored letter's size in KiB
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Returns 0 if the queue accepts the letter, or -EDQUOT. Sets letter->price to the difficulty of
// the required proof of work, or to 0 if a proof is not needed or would not help. Sets
// letter->charged to the id of the share that the letter counts against, or to 0 for none.
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
