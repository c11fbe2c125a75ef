// SPDX-License-Identifier: BSD-3-Clause
// See grace.h.
#include "controlplane/site/grace.h"

#include "dataplane/api/keeper.h"

#include <stddef.h>

void grace_resume(struct grace *self, struct grace_health before, uint64_t now_ms)
{
	*self = (struct grace){
		.before = before, .until_ms = now_ms + GRACE_SETTLE_MS, .resumes = true};
}

static bool lags(struct grace_health actual, struct grace_health before)
{
	return (actual.unfit && !before.unfit) || (!actual.is_usable && before.is_usable);
}

struct grace_health grace_apply(struct grace *self, struct grace_health actual,
	enum grace_dataplane dataplane, uint64_t now_ms)
{
	if (self->resumes) {
		self->resumes = now_ms < self->until_ms && dataplane != GRACE_LEAVING &&
				lags(actual, self->before);
		if (!self->resumes)
			self->until_ms = 0;
	}
	if (dataplane == GRACE_LEAVING) // the next one also counts as awaited while it starts
		self->connected_ms = 0;
	if (dataplane == GRACE_CONNECTED)
		self->connected_ms = now_ms;
	else if (dataplane == GRACE_AWAITED && !self->resumes && self->connected_ms != 0 &&
		 now_ms < self->connected_ms + KEEPER_GAP_MS)
		self->until_ms = now_ms + GRACE_SETTLE_MS;
	else if (!self->resumes)
		self->until_ms = 0;
	if (now_ms >= self->until_ms)
		self->before = actual;
	return (struct grace_health){
		.unfit = self->before.unfit ? actual.unfit : NULL,
		.is_usable = self->before.is_usable || actual.is_usable,
		.faults = self->before.faults < actual.faults ? self->before.faults : actual.faults,
	};
}
