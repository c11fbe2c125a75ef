// SPDX-License-Identifier: BSD-3-Clause
// The copy of `site` in another placement group. A machine starts from it, and issues and spends
// tokens by it, while `site` is silent. It has no progress, so nothing expires by it.
#include "services/store/rados/private.h"

#include <errno.h>

int ceph_spare_read(struct ceph_store *store, struct visit *spare)
{
	layout_want_spare(spare);
	const int result = visits_read(&store->pool, spare, 1);
	return spare->is_missing ? -EAGAIN : result;
}

// Reads the spare first and compares it in the write, so an older copy never replaces a newer one.
int ceph_spare_renew(struct ceph_store *store)
{
	struct visit spare, site;
	bool differs = false;
	layout_want_spare(&spare);
	layout_want_site(&site);
	int result = visits_read(&store->pool, &spare, 1);
	if (result == 0)
		result = visits_read(&store->pool, &site, 1);
	for (unsigned i = 0; i < spare.count && result == 0 && !site.is_missing; i++) {
		const struct visit_value old = spare.keys[i].value,
					 now = visit_value(&site, spare.keys[i].key);
		differs |= old.size != now.size ||
			   (now.size > 0 && memcmp(old.bytes, now.bytes, now.size) != 0);
		visit_keep(&spare, spare.keys[i].key);
	}
	for (unsigned i = 0; i < spare.count && differs; i++) {
		const struct visit_value now = visit_value(&site, spare.keys[i].key);
		visit_set(&spare, spare.keys[i].key, now.bytes, now.size);
	}
	if (differs)
		result = visits_write(&store->pool, &spare, 1);
	visits_end(&spare, 1);
	visits_end(&site, 1);
	return result;
}
