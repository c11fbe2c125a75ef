// SPDX-License-Identifier: BSD-3-Clause
// See grace.h.
#include "controlplane/site/grace.h"

#include "dataplane/api/keeper.h"

#include <stddef.h>

struct grace_health grace_apply(struct grace *self, struct grace_health actual,
	enum grace_dataplane dataplane, uint64_t now_ms)
{
	if (dataplane == GRACE_CONNECTED)
		self->connected_ms = now_ms;
	else if (dataplane == GRACE_AWAITED && self->connected_ms != 0 &&
		 now_ms < self->connected_ms + KEEPER_GAP_MS)
		self->until_ms = now_ms + GRACE_SETTLE_MS;
	else
		self->until_ms = 0;
	if (now_ms >= self->until_ms)
		self->before = actual;
	return (struct grace_health){
		.unfit = self->before.unfit ? actual.unfit : NULL,
		.is_usable = self->before.is_usable || actual.is_usable,
		.faults = self->before.faults < actual.faults ? self->before.faults : actual.faults,
	};
}
