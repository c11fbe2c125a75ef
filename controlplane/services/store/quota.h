// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a recipient's queue accepts a letter (offline message), for the local and the
// Ceph store. Only letters that are still stored count. Any thread.
//
// A share consists of the letters that one source network has in a queue. A paid letter carries a
// proof of work (postage), and a free letter does not. The first matching row of the table admits
// the letter. The table's numbers are multiples of the configured size of a queue.
//
//     the letter is    if its source holds    and
//     free             less than 1/2          all shares hold less than 1
//     free             less than 1/32         all shares hold less than 2
//     paid             anything               the letters outside of shares are less than 8
//     paid             nothing                the queue holds less than 16
//
// A letter that the third row admits counts in no share. So paid letters take no space from clients
// that cannot pay.
#pragma once

#include "controlplane/services/store/store.h"

enum { QUOTA_STRETCH = 16 }; // a queue holds at most so many times its configured size

struct quota {
	// The space that letters use: in the whole queue, in all shares, outside of all shares,
	// and in the share of the new letter's source (`own`).
	struct quota_use {
		uint32_t count, kib;
	} queue, shares, outside, own;
};

// Adds one stored letter to the totals in `quota`. Call it for each letter in the queue before
// quota_judge decides on the new `letter`. `kib` is the stored letter's size. `share` identifies
// the stored letter's source, or is 0 if that letter belongs to no share.
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Returns 0 if the queue accepts the letter, or -EDQUOT. Sets letter->price to the proof of work
// that is required, and letter->charged to the share in which the letter counts.
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
