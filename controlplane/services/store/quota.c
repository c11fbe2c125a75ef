// SPDX-License-Identifier: BSD-3-Clause
// See quota.h.
#include "controlplane/services/store/quota.h"

#include "lib/wire/services.h"

#include <errno.h>

// In parts of a queue.
enum { WHOLE = 32, OPEN = 16, SHARED = 24, SHARE = 1, SOURCE_MAX = 30, PARTS_PER_BIT = 2 };

static void add(struct quota_use *use, uint32_t kib)
{
	use->count++;
	use->kib += kib;
}

void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib)
{
	add(&quota->queue, kib);
	if (share == letter->share)
		add(&quota->share, kib);
}

// Returns the whole parts of a queue that are used, by the tighter limit.
static uint64_t parts_of(struct quota_use use, const struct store_config *config)
{
	const uint64_t by_count = (uint64_t)use.count * WHOLE / config->count;
	const uint64_t by_kib = (uint64_t)use.kib * WHOLE / config->kib;
	return by_count > by_kib ? by_count : by_kib;
}

int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter)
{
	letter->price = 0;
	if (quota->queue.count >= config->count ||
		quota->queue.kib + (1u << 2 * letter->size) > config->kib)
		return -EDQUOT;
	const uint64_t used = parts_of(quota->queue, config);
	if (letter->share == 0 || used < OPEN ||
		(used < SHARED && parts_of(quota->share, config) < SHARE))
		return 0;
	if (parts_of(quota->share, config) >= SOURCE_MAX)
		return -EDQUOT;
	const uint64_t price = SERVICES_POSTAGE_MIN + (used - OPEN) / PARTS_PER_BIT;
	letter->price = price < SERVICES_POSTAGE_MAX ? (uint8_t)price : SERVICES_POSTAGE_MAX;
	return letter->postage >= letter->price ? 0 : -EDQUOT;
}
