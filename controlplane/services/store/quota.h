// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a recipient's queue accepts a letter, for the local and the Ceph store. Only
// letters that are still stored count. Any thread.
//
// A source network's letters in a queue are its share. A paid letter carries a proof of work
// (postage). In the table, the unit is the configured size of a queue, and the first row that fits
// admits the letter.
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
	struct quota_use {
		uint32_t count, kib;
	} queue, shares, outside, own; // `own` is the usage of the new letter's source
};

// Adds one stored letter to `quota`, the usage of the queue that the new `letter` is for. `kib` is
// the stored letter's size. `share` identifies its source, or is 0 if it counts in no source's
// share.
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Decides whether the queue accepts the letter. Returns 0 or -EDQUOT, and sets letter->price and
// letter->charged.
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
