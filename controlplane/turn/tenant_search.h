// SPDX-License-Identifier: BSD-3-Clause
// Finds the tenant whose secret has made a REST credential. Applications such as Synapse cannot put
// a tenant into the user name, so the secrets are tried in turn, the latest match first. A wrong
// password tries them all. Token buckets bound that work, in all and for each source prefix.
// The event loop's thread.
#pragma once

#include "lib/config/config.h"
#include "lib/rate/token_bucket.h"

enum {
	TENANT_SEARCH_FREE = 8,        // tenants that each request may try
	TENANT_SEARCH_RATE = 100000,   // further tries a second
	TENANT_SEARCH_SHARE = 8,       // a prefix gets one part of so many
	TENANT_SEARCH_PREFIXES = 1024, // prefixes whose tags collide share a bucket
};

// Zeros are a valid state.
struct tenant_search {
	uint16_t order[CONFIG_TENANTS_MAX]; // places in the configuration
	unsigned count;
	struct token_bucket total, prefixes[TENANT_SEARCH_PREFIXES];
};

// Returns the place, below `count`, for which `fits` is true; -ENOENT if there is none; -EAGAIN if
// a token bucket is empty.
int tenant_search_run(struct tenant_search *search, unsigned count, uint64_t prefix_tag,
	uint64_t now_ms, bool (*fits)(void *context, unsigned place), void *context);
