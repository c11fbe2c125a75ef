// SPDX-License-Identifier: BSD-3-Clause
// The messages of messages.h about the guard's rules and limits.
#pragma once

#include "lib/net/address.h"

#include <assert.h>
#include <stdint.h>

enum { API_GUARD_RULES_MAX = 4096 };

enum api_guard_action : uint8_t {
	API_GUARD_BLOCK = 1,
	API_GUARD_ALLOW = 2, // an exception within a blocked prefix
};

enum api_guard_origin : uint8_t {
	API_GUARD_CONFIGURED = 1, // stands in the configuration
	API_GUARD_ADDED = 2,      // set since the start
};

// The rule of a prefix of sources; the longest prefix that holds a source decides. API_GUARD_SET
// replaces the prefix's rule. 0; -EINVAL no prefix, or set bits behind its length; -ENOSPC too many
// rules. API_GUARD_REMOVE: -ENOENT the prefix has none. No live mapping ends by a rule.
struct api_guard_rule {
	struct net_prefix prefix;
	enum api_guard_action action;
	enum api_guard_origin origin;
	uint16_t reserved;
};
static_assert(sizeof(struct api_guard_rule) == 28, "wire");

// Per second; each from 1 to 10^9. The first three are of one source prefix (/24, /56) over all
// workers, punts_total is of all prefixes over all workers, new_allocations of each worker.
struct api_guard_limits {
	uint32_t reply_bytes;
	uint32_t punts;
	uint32_t punts_with_allocation;
	uint32_t punts_total;
	uint32_t new_allocations;
};
static_assert(sizeof(struct api_guard_limits) == 20, "wire");
