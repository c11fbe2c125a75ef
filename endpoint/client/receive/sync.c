// SPDX-License-Identifier: BSD-3-Clause
// br_sync and br_receive: fetch letters once, or until br_end.
#include "endpoint/client/mailbox/mail_round.h"
#include "endpoint/client/receive/mail_watch.h"
#include "endpoint/client/base/private.h"

enum { TIMEOUT_S = 10 };

struct syncing {
	struct operation op;
	struct mail_round round;
	struct mail_watch watch;
};

static int on_done(struct operation *op, const struct mailing_result *result)
{
	op->partial = result->served && result->code == BR_UNREACHABLE;
	return result->why.code == REASON_UNSPECIFIED
		       ? result->code
		       : operation_fail(op, result->code, result->why);
}

static void start(struct operation *op)
{
	struct mail_round *round = &((struct syncing *)op)->round;
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;

	*round = (struct mail_round){.op = op, .done = on_done};
	if (!mail_round_begin(round))
		return;
	if (op->settings.wait_s > 0) // an idle device has no progress to look at
		timer_stop(&op->timer);
	mailing_wait(round->mailing, (uint8_t)op->settings.wait_s);
	mailing_fetch(round->mailing, timeout_s * 1000);
}

int br_sync(struct br *br, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct syncing), .start = start};
	struct operation *op = operation_create(br, &kind, id);

	return op != NULL ? operation_submit(op, operation_prepare_receiving(op), id) : BR_ERROR;
}

static void start_receiving(struct operation *op)
{
	op->tells_once = true;
	if (op->settings.once) {
		start(op);
		return;
	}
	op->br->receiver = op->id;
	mail_watch_poll(&((struct syncing *)op)->watch, op);
}

// Ends the wait for letters at br_accept.
static void hurry(struct operation *op, br_id id, bool yes)
{
	if (yes && id == op->id && !op->settings.once)
		start_receiving(op);
}

static void end_receiving(struct operation *op)
{
	if (op->br->receiver == op->id) {
		op->br->receiver = 0;
		op->br->online = (struct online){0};
	}
	operation_finish(op, op->code);
}

int br_receive(struct br *br, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct syncing),
		.start = start_receiving,
		.resume = end_receiving,
		.answer = hurry};
	struct operation *op = operation_create(br, &kind, id);

	return op != NULL ? operation_submit(op, operation_prepare_receiving(op), id) : BR_ERROR;
}
