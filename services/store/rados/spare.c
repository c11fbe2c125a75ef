// SPDX-License-Identifier: BSD-3-Clause
// The copy of `site` in another placement group. A machine starts from it, and issues and spends
// tokens by it, while `site` is silent. It has no progress, so nothing expires by it.
#include "services/store/rados/private.h"

#include <errno.h>

int ceph_spare_read(struct ceph_store *store, struct transaction *spare)
{
	layout_want_spare(spare);
	const int result = transactions_read(&store->pool, spare, 1);
	return spare->is_missing ? -EAGAIN : result;
}

// Reads the spare first and compares it in the write, so an older copy never replaces a newer one.
int ceph_spare_renew(struct ceph_store *store)
{
	struct transaction spare, site;
	bool differs = false;
	layout_want_spare(&spare);
	layout_want_site(&site);
	int result = transactions_read(&store->pool, &spare, 1);
	if (result == 0)
		result = transactions_read(&store->pool, &site, 1);
	for (unsigned i = 0; i < spare.count && result == 0 && !site.is_missing; i++) {
		const struct transaction_value old = spare.keys[i].value,
					       now = transaction_value(&site, spare.keys[i].key);
		differs |= old.size != now.size ||
			   (now.size > 0 && memcmp(old.bytes, now.bytes, now.size) != 0);
		transaction_keep(&spare, spare.keys[i].key);
	}
	for (unsigned i = 0; i < spare.count && differs; i++) {
		const struct transaction_value now = transaction_value(&site, spare.keys[i].key);
		transaction_set(&spare, spare.keys[i].key, now.bytes, now.size);
	}
	if (differs)
		result = transactions_write(&store->pool, &spare, 1);
	transactions_end(&spare, 1);
	transactions_end(&site, 1);
	return result;
}
