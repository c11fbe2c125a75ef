// SPDX-License-Identifier: BSD-3-Clause
// See mail_round.h.
#include "endpoint/client/mailbox/mail_round.h"

enum { LOOK_MS = 250 };

static void on_done(void *context, const struct mailing_result *result)
{
	const struct mail_round *round = context;

	mailing_close(round->mailing);
	operation_resume(round->op, round->done(round->op, result));
}

static void stop(void *stage)
{
	const struct mail_round *round = stage;
	const struct mailing_result result = mailing_interrupt(round->mailing);

	on_done(stage, &result);
}

static void on_look(void *context)
{
	struct operation *op = context;
	struct mail_round *round = op->stage;
	const uint64_t done = mailing_progress(round->mailing);

	if (!round->put_off && mailing_is_put_off(round->mailing)) {
		round->put_off = true;
		operation_warn(op, REASON(MAIL_PUT_OFF));
	}
	if (!round->silent && mailing_is_silent(round->mailing)) {
		round->silent = true;
		operation_warn(op, REASON(MAIL_SILENT_YET));
	}
	if (round->progress != NULL && done > 0) // else nothing is known of an earlier try yet
		round->progress(op, done);
}

bool mail_round_begin(struct mail_round *round)
{
	struct operation *op = round->op;
	struct identity identity;

	if (operation_identity(op, &identity) == BR_OK)
		round->mailing = mailing_open(op, &identity, on_done, round);
	identity_wipe(&identity);
	if (round->mailing == NULL) {
		operation_resume(op, BR_ERROR);
		return false;
	}
	op->stop = stop;
	op->stage = round;
	timer_repeat(&op->timer, on_look, LOOK_MS);
	return true;
}
