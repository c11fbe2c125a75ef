// SPDX-License-Identifier: BSD-3-Clause
// Reports what a visit has done about waking.
#include "endpoint/client/mailing_visit.h"

#include <stdio.h>

static const struct meaning {
	const char *state; // NULL: no event
	int code;
	const char *text;
} meanings[] = {
	[WAKING_PENDING] = {"pending", BR_OK,
		"the relay has sent a test push, and waits for this device to confirm it with the "
		"push's payload"},
	[WAKING_ACTIVE] = {"active", BR_OK, "the relay wakes this device"},
	[WAKING_OFF] = {"off", BR_OK,
		"the relay no longer sends push notifications to this device"},
	[WAKING_GONE] = {"gone", BR_INVALID,
		"the push provider has ended the subscription: get a new subscription"},
	[WAKING_NOT_OFFERED] = {"failed", BR_UNREACHABLE,
		"the relay sends no push notifications: ask its operator to set [push] enabled"},
	[WAKING_NO_KEY] = {"failed", BR_UNREACHABLE,
		"the relay has no APNs or FCM key for this app: subscribe through the app's push "
		"gateway"},
	[WAKING_REJECTED] = {"failed", BR_INVALID,
		"the test push was rejected: check the subscription, and that it was made with "
		"this client's VAPID key"},
	[WAKING_UNREACHED] = {"failed", BR_UNREACHABLE,
		"the push server is busy, or the relay cannot reach it: try again later. A private "
		"address or a port other than 443 must be listed in the relay's [push] allow"},
	[WAKING_REFUSED] = {"failed", BR_UNREACHABLE,
		"the relay does not accept the subscription now: try again later"},
	[WAKING_UNREAD] = {"failed", BR_ERROR, NULL},
};

static void report(struct mailing *g)
{
	const struct mail_waking *w = &g->waking;
	const struct meaning *meaning = &meanings[w->outcome];
	const char *text = meaning->text != NULL ? meaning->text : w->error;
	const bool has_failed = meaning->code != BR_OK;

	if (w->goal != WAKING_RENEW && has_failed) {
		g->result.code = meaning->code;
		snprintf(g->result.text, sizeof(g->result.text), "%s", text);
	}
	g->result.wakes |= w->outcome != WAKING_UNSETTLED && !has_failed;
	if (meaning->state == NULL || w->goal == WAKING_GET_KEY ||
		(w->goal == WAKING_RENEW && !w->is_news &&
			(!has_failed || w->outcome == WAKING_NOT_OFFERED)))
		return;
	operation_emit(
		g->op, (struct br_event){.type = BR_WAKING,
			       .fields = json_pack("{s:s,s:s,s:i,s:I}", "event", "waking", "state",
				       meaning->state, "relay", (int)mailing_visit(g)->own, "until",
				       (json_int_t)w->until),
			       .description = text});
}

void mailing_end_waking(struct mailing *g)
{
	if (g->waking.goal != WAKING_RING)
		report(g);
	else if (g->waking.outcome == WAKING_ACTIVE)
		g->result.wakes = g->sealed = true; // the contact's other relay is not asked
	g->waking = (struct mail_waking){.storage = g->op->storage, .goal = g->waking.goal};
}
