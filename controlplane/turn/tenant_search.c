// SPDX-License-Identifier: BSD-3-Clause
// See tenant_search.h.
#include "controlplane/turn/tenant_search.h"

#include <errno.h>
#include <string.h>

enum { SECOND_US = 1000000, TRY_US = SECOND_US / TENANT_SEARCH_RATE };

int tenant_search_run(struct tenant_search *search, unsigned count, uint64_t prefix_tag,
	uint64_t now_ms, bool (*fits)(void *context, unsigned place), void *context)
{
	struct token_bucket *prefix = &search->prefixes[prefix_tag % TENANT_SEARCH_PREFIXES];
	const uint64_t now_us = now_ms * 1000;
	// A search that has begun goes to its end, or the last tenants would never be found under
	// load.
	const bool may_go_on = token_bucket_holds(prefix, now_us, 0, SECOND_US) &&
			       token_bucket_holds(&search->total, now_us, 0, SECOND_US);

	if (search->count != count)
		for (search->count = 0; search->count < count; search->count++)
			search->order[search->count] = (uint16_t)search->count;
	for (unsigned i = 0; i < count; i++) {
		const uint16_t place = search->order[i];
		if (i >= TENANT_SEARCH_FREE) {
			if (!may_go_on)
				return -EAGAIN;
			token_bucket_charge(prefix, now_us, (uint64_t)TRY_US * TENANT_SEARCH_SHARE);
			token_bucket_charge(&search->total, now_us, TRY_US);
		}
		if (fits(context, place)) {
			memmove(search->order + 1, search->order, i * sizeof(*search->order));
			search->order[0] = place;
			return place;
		}
	}
	return -ENOENT;
}
