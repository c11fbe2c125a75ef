// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a recipient's queue has room for a new letter (offline message), so that one
// sender cannot fill the queue. The local store and the Ceph store both use this code. Any thread.
//
// The letters from one source network form that network's "share" of the queue. If the share is too
// large, further letters need a proof of work. Such letters go into an extra space, outside all
// shares. So they take no space from clients that cannot compute a proof.
//
// With N as the queue's configured size, a letter needs no proof of work in two cases:
//   - The sender's share is below N/2, and all shares together are below N.
//   - The sender's share is below N/32, and all shares together are below 2N.
//
// The extra space holds 8N. When it is full, a proof helps only a sender whose share is empty.
#pragma once

#include "services/store/store.h"

// The hard limit on the size of a queue, as a multiple of its configured size.
enum { QUOTA_STRETCH = 16 };

struct quota {
	// The number and total size of the letters that are stored in:
	//   queue    the whole queue
	//   shares   all source networks' shares together
	//   outside  the extra space for letters with a proof of work
	//   own      the share of the network that sends the new letter
	struct quota_use {
		uint32_t count, kib;
	} queue, shares, outside, own;
};

// Adds one stored letter to the totals in `quota`. Call it for each letter in the queue, before
// quota_judge.
//   letter  the new letter that waits for the decision; only its source network is read
//   share   the id of the network whose share holds the stored letter; 0 for no share
//   kib     the size of the stored letter
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Returns 0 if the queue accepts the new letter, or -EDQUOT. Sets two members of `letter`:
//   price    the difficulty of the required proof of work; 0 if none is needed or none would help
//   charged  the id of the network whose share takes the letter; 0 for no share
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
