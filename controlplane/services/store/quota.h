// SPDX-License-Identifier: BSD-3-Clause
// Decides for both stores whether a queue takes a letter. Only letters that wait count. Any thread.
//
// A share may hold half of the queue. One person can have several shares: IPv4, IPv6, and other
// relays. So the last quarter of the queue is only for shares that hold little.
#pragma once

#include "controlplane/services/store/store.h"

struct quota {
	struct quota_use {
		uint32_t count, kib;
	} queue, share, overflow; // the last two are those of the new letter
};

// Counts a letter that waits in the queue of the new `letter`.
void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib);
// Returns 0 or -EDQUOT, and sets letter->charged.
int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter);
