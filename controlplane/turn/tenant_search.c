// SPDX-License-Identifier: BSD-3-Clause
// See tenant_search.h.
#include "controlplane/turn/tenant_search.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

enum { SECOND_US = 1000000 };

int tenant_search_run(struct tenant_search *search, unsigned count,
	const struct tenant_query *query, uint64_t now_ms)
{
	struct token_bucket *prefix = &search->prefixes[query->prefix_tag % TENANT_SEARCH_PREFIXES];
	const uint64_t now_us = now_ms * 1000;
	// A search that has begun goes to its end, or the last tenants would never be found under
	// load.
	const bool may_go_on = token_bucket_holds(prefix, now_us, 0, SECOND_US) &&
			       token_bucket_holds(&search->total, now_us, 0, SECOND_US);

	if (search->count != count)
		for (search->count = 0; search->count < count; search->count++)
			search->order[search->count] = (uint16_t)search->count;
	unsigned first = 0;
	int found;
	while ((found = query->try_group(query->context, search->order + first,
			MIN(count - first, TENANT_SEARCH_GROUP + 0u))) < 0 &&
		first + TENANT_SEARCH_GROUP < count) {
		if (!may_go_on)
			return -EAGAIN;
		first += TENANT_SEARCH_GROUP;
	}
	const uint64_t cost_us = (uint64_t)first * query->blocks *
				 (found < 0 ? TENANT_SEARCH_FAILURE : 1) * SECOND_US /
				 TENANT_SEARCH_RATE;
	token_bucket_charge(prefix, now_us, cost_us * TENANT_SEARCH_SHARE);
	token_bucket_charge(&search->total, now_us, cost_us);
	if (found < 0)
		return -ENOENT;
	const unsigned at = first + (unsigned)found;
	const uint16_t number = search->order[at];
	memmove(search->order + 1, search->order, at * sizeof(*search->order));
	search->order[0] = number;
	return number;
}
