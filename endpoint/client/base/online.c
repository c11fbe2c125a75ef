// SPDX-License-Identifier: BSD-3-Clause
// See online.h.
#include "endpoint/client/base/online.h"

#include "endpoint/client/base/private.h"

void online_note(struct operation *op, unsigned relay, size_t count, bool answers)
{
	struct online *o = &op->br->online;
	const unsigned all = (1u << count) - 1;

	if (op->br->receiver == 0)
		return;
	o->silent = answers ? o->silent & ~(1u << relay) : o->silent | 1u << relay;
	const bool is_lost = (o->silent & all) == all;
	if ((!answers && !is_lost) || (o->is_known && o->is_lost == is_lost))
		return;
	o->is_known = true;
	o->is_lost = is_lost;
	operation_emit(op, (struct br_event){.type = BR_ONLINE,
				   .id = op->br->receiver,
				   .fields = json_pack("{s:b}", "online", answers)});
}

bool online_is_lost(const struct operation *op)
{
	return op->br->online.is_lost;
}
