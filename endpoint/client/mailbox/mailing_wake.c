// SPDX-License-Identifier: BSD-3-Clause
// Reports what a dialog has done about waking.
#include "endpoint/client/mailbox/mailing_dialog.h"

static const struct meaning {
	const char *state; // NULL: no event
	int code;
	enum reason_code reason;
} meanings[] = {
	[WAKING_PENDING] = {"pending", BR_OK, REASON_PUSH_PENDING},
	[WAKING_ACTIVE] = {"active", BR_OK, REASON_PUSH_ACTIVE},
	[WAKING_OFF] = {"off", BR_OK, REASON_PUSH_OFF},
	[WAKING_GONE] = {"gone", BR_INVALID, REASON_PUSH_GONE},
	[WAKING_NOT_OFFERED] = {"failed", BR_UNREACHABLE, REASON_PUSH_NOT_OFFERED},
	[WAKING_NO_KEY] = {"failed", BR_UNREACHABLE, REASON_PUSH_NO_KEY},
	[WAKING_REJECTED] = {"failed", BR_INVALID, REASON_PUSH_REJECTED},
	[WAKING_UNREACHED] = {"failed", BR_UNREACHABLE, REASON_PUSH_UNREACHED},
	[WAKING_REFUSED] = {"failed", BR_UNREACHABLE, REASON_PUSH_REFUSED},
	[WAKING_UNREAD] = {"failed", BR_ERROR, REASON_STORAGE},
};

static struct reason add_answer(struct reason why, const struct services_wake_reason *answer)
{
	char text[SERVICES_REASON_TEXT_SIZE];

	return answer->status == 0
		       ? why
		       : REASON_FROM(why, PUSH_ANSWERED, services_wake_reason_format(answer, text));
}

static void emit(struct mailing *g, const char *state, struct reason why)
{
	operation_emit(g->op, (struct br_event){.type = BR_WAKING,
				      .fields = json_pack("{s:s,s:s,s:i,s:I}", "event", "waking",
					      "state", state, "relay", (int)mailing_dialog(g)->own,
					      "until", (json_int_t)g->waking.until),
				      .why = &why});
}

static void report(struct mailing *g)
{
	const struct mail_waking *w = &g->waking;
	const struct meaning *meaning = &meanings[w->outcome];
	struct reason why = reason_make(meaning->reason, REASON_VALUES(w->error));
	const bool has_failed = meaning->code != BR_OK;

	if (!w->has_missed)
		why = add_answer(why, &w->reason);
	else if (!g->updates.is_at_former)
		emit(g, "failed", add_answer(REASON(PUSH_MISSED), &w->reason));
	if (w->goal != WAKING_RENEW && has_failed) {
		g->result.code = meaning->code;
		g->result.why = why;
	}
	g->result.wakes |= w->outcome != WAKING_UNSETTLED && !has_failed;
	if (meaning->state == NULL || g->updates.is_at_former || w->goal == WAKING_GET_KEY ||
		(w->goal == WAKING_RENEW && !w->is_notable &&
			(!has_failed || w->outcome == WAKING_NOT_OFFERED)))
		return;
	emit(g, meaning->state, why);
}

void mailing_end_waking(struct mailing *g)
{
	if (g->waking.goal != WAKING_RING)
		report(g);
	else if (g->waking.outcome == WAKING_ACTIVE)
		g->result.wakes = g->sealed = true; // the contact's other relay is not asked
	g->waking = (struct mail_waking){.storage = g->op->storage, .goal = g->waking.goal};
}
