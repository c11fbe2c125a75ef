// SPDX-License-Identifier: BSD-3-Clause
// See quota.h.
#include "controlplane/services/store/quota.h"

#include <errno.h>

enum { WHOLE = 64, CROWDED = 48, SHARE = 32, CROWDED_SHARE = 1, OVERFLOW_SHARE = 4 };

static void add(struct quota_use *use, uint32_t kib)
{
	use->count++;
	use->kib += kib;
}

void quota_include(
	struct quota *quota, const struct store_letter *letter, uint32_t share, uint32_t kib)
{
	add(&quota->queue, kib);
	if (share != 0 && share == letter->share)
		add(&quota->share, kib);
	if (share != 0 && share == letter->overflow)
		add(&quota->overflow, kib);
}

static bool is_below(struct quota_use use, const struct store_config *config, uint64_t parts)
{
	return (uint64_t)use.count * WHOLE < config->count * parts &&
	       (uint64_t)use.kib * WHOLE < config->kib * parts;
}

int quota_judge(
	const struct quota *quota, const struct store_config *config, struct store_letter *letter)
{
	if (quota->queue.count >= config->count ||
		quota->queue.kib + (1u << 2 * letter->size) > config->kib)
		return -EDQUOT;
	const bool is_crowded = !is_below(quota->queue, config, CROWDED);
	if (is_below(quota->share, config, is_crowded ? CROWDED_SHARE : SHARE))
		letter->charged = letter->share;
	else if (letter->overflow != 0 &&
		 is_below(quota->overflow, config, is_crowded ? OVERFLOW_SHARE : SHARE))
		letter->charged = letter->overflow;
	else
		return -EDQUOT;
	return 0;
}
