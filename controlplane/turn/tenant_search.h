// SPDX-License-Identifier: BSD-3-Clause
// Finds the tenant whose secret has made a REST credential. Applications such as Synapse cannot put
// a tenant into the user name, so the secrets are tried in groups, the latest match first. A wrong
// password tries them all. Token buckets bound that work, in all and for each source prefix.
// The event loop's thread.
#pragma once

#include "lib/config/config.h"
#include "lib/rate/token_bucket.h"

// Work counts in blocks of SHA-1 or MD5. A secret takes about nine.
enum {
	TENANT_SEARCH_GROUP = 16,      // secrets; each request may try one group
	TENANT_SEARCH_RATE = 32000000, // further blocks a second
	TENANT_SEARCH_FAILURE = 8,     // a search that finds nothing counts so many times
	TENANT_SEARCH_SHARE = 8,       // a prefix gets one part of so many
	TENANT_SEARCH_PREFIXES = 1024, // prefixes whose tags collide share a bucket
};

// Zeros are a valid state.
struct tenant_search {
	uint16_t order[CONFIG_TENANTS_MAX * CONFIG_TENANT_SECRETS_MAX]; // the secrets' numbers
	unsigned count;
	struct token_bucket total, prefixes[TENANT_SEARCH_PREFIXES];
};

struct tenant_query {
	// Tries a group of secrets. Returns the index in `numbers` of one that fits, or -1.
	int (*try_group)(void *context, const uint16_t *numbers, unsigned count);
	void *context;
	unsigned blocks; // that a secret takes
	uint64_t prefix_tag;
};

// Returns the number, below `count`, of the secret that fits; -ENOENT if there is none; -EAGAIN if
// a token bucket is empty.
int tenant_search_run(struct tenant_search *search, unsigned count,
	const struct tenant_query *query, uint64_t now_ms);
