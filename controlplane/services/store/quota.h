// SPDX-License-Identifier: BSD-3-Clause
// Decides for both stores whether a queue takes a letter. Only letters that wait count. Any thread.
//
//     the queue is     it takes
//     below 1/2        any letter
//     below 3/4        a letter whose source holds less than its share, or one with postage
//     fuller           a letter with postage, if its source holds less than 15/16
//
// Shares serve the clients that cannot pay postage. The price depends only on how full the queue
// is, so neither further networks nor a restart lower it.
#pragma once

#include "controlplane/services/store/store.h"

struct quota {
	struct quota_use {
		uint32_t count, kib;
	} queue, share; // the share is that of the new letter
};

// Counts a letter that waits in the queue of the new `letter`.
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Returns 0 or -EDQUOT, and sets letter->price.
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
