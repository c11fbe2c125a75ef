// SPDX-License-Identifier: BSD-3-Clause
// See quota.h.
#include "services/store/quota.h"

#include "lib/wire/services.h"

#include <errno.h>

// In parts of a queue.
enum { WHOLE = 32, HALF = WHOLE / 2, SHARES_MAX = 2 * WHOLE, OUTSIDE_MAX = 8 * WHOLE };

static void add(struct quota_use *use, uint32_t kib)
{
	use->count++;
	use->kib += kib;
}

void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib)
{
	add(&quota->queue, kib);
	add(share != 0 ? &quota->shares : &quota->outside, kib);
	if (share == letter->share)
		add(&quota->own, kib);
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
	const uint32_t stretch = letter->share != 0 ? QUOTA_STRETCH : 1;
	const uint64_t own = parts_of(quota->own, config), shares = parts_of(quota->shares, config);
	const uint64_t outside = parts_of(quota->outside, config);

	letter->price = 0;
	letter->charged = letter->share;
	if (quota->queue.count >= config->count * stretch ||
		quota->queue.kib + (1u << 2 * letter->size) > config->kib * stretch)
		return -EDQUOT;
	if (letter->share == 0 || (own < HALF && shares < WHOLE) ||
		(own == 0 && shares < SHARES_MAX))
		return 0;
	if (outside < OUTSIDE_MAX)
		letter->charged = 0;
	else if (quota->own.count > 0)
		return -EDQUOT;
	const uint64_t price = SERVICES_POSTAGE_MIN + outside / HALF;
	letter->price = price < SERVICES_POSTAGE_MAX ? (uint8_t)price : SERVICES_POSTAGE_MAX;
	return letter->postage >= letter->price ? 0 : -EDQUOT;
}
