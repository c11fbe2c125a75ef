// SPDX-License-Identifier: BSD-3-Clause
// br_files, br_fetch and br_discard: the files that letters have named, and that wait at a relay.
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/client/mailbox/mail_inbox.h"
#include "endpoint/client/mailbox/mail_round.h"
#include "endpoint/client/base/private.h"

#include <sodium.h>
#include <string.h>

enum { TIMEOUT_S = 10 };

struct file_job {
	struct operation op;
	uint8_t id[MAIL_ID_SIZE];
	struct mail_round round;
};

// Lists the files that the application may fetch. id: the only one to list; NULL: all.
static int list(struct operation *op, const uint8_t *id, br_event_fn *each, void *context)
{
	struct mail_inbox inbox = {.op = op, .wanted = id};
	struct mail_file file = {.op = op};
	bool more = true;

	if (mail_file_read(&file) != 0)
		return BR_ERROR;
	for (uint32_t i = 0; more && i < file.state.incoming_count; i++) {
		const struct mail_incoming *one = &file.state.incomings[i];
		json_t *offer =
			mail_inbox_wants(&inbox, one) ? mail_inbox_offer(&inbox, one) : NULL;
		more = offer == NULL || client_item(each, context, offer);
	}
	mail_inbox_end(&inbox);
	return mail_file_close(&file) == 0 && !inbox.failed ? BR_OK : BR_ERROR;
}

int br_files(struct br *br, br_event_fn *each, void *context)
{
	if (each == NULL)
		return client_refuse_null(br, "the callback");
	const int code = operation_find_self(&br->base);
	return code == BR_OK ? list(&br->base, NULL, each, context) : code;
}

static bool note_found(void *found, const struct br_event *item)
{
	(void)item;
	*(bool *)found = true;
	return false;
}

static int check_waiting(struct file_job *job)
{
	bool found = false;
	const int code = list(&job->op, job->id, note_found, &found);

	return code != BR_OK || found ? code
				      : operation_fail(&job->op, BR_INVALID, REASON(FILE_UNKNOWN));
}

static int on_fetched(struct operation *op, const struct mailing_result *result)
{
	if (result->code == BR_STOPPED)
		return BR_STOPPED;
	if (result->shown > 0 && !result->failed) {
		if ((op->flags & BR_STREAM) == 0) // the receipt is due
			client_fetch_now(op->br);
		return BR_OK;
	}
	if (op->notice.code != REASON_UNSPECIFIED)
		return BR_ERROR;
	if (result->why.code != REASON_UNSPECIFIED)
		return operation_fail(op, result->code, result->why);
	const int code = check_waiting((struct file_job *)op);
	return code != BR_OK ? code : operation_fail(op, BR_ERROR, REASON(FETCH_FAILED));
}

static void fetch(struct operation *op)
{
	struct file_job *job = (struct file_job *)op;
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;
	const int code = check_waiting(job);

	if (code != BR_OK) {
		operation_resume(op, code);
		return;
	}
	job->round = (struct mail_round){.op = op, .done = on_fetched};
	if (!mail_round_begin(&job->round))
		return;
	timer_stop(&op->timer); // each piece reports its progress
	op->notice = REASON(UNSPECIFIED);
	mailing_download(
		job->round.mailing, job->id, (op->flags & BR_STREAM) != 0, timeout_s * 1000);
}

static void continue_stream(struct operation *op, br_id id, bool yes)
{
	if (yes && id == op->id)
		mailing_continue(((struct file_job *)op)->round.mailing);
}

// Runs from the loop, because the callback of an offer holds the lock of the state.
static void discard(struct operation *op)
{
	const struct file_job *job = (struct file_job *)op;
	struct mail_file file = {.op = op};

	if (mail_file_open(&file) != 0) {
		operation_resume(op, BR_ERROR);
		return;
	}
	for (uint32_t i = 0; i < file.state.incoming_count; i++) {
		struct mail_incoming *one = &file.state.incomings[i];
		if (one->kept != MAIL_FILE_WAITS || memcmp(one->id, job->id, MAIL_ID_SIZE) != 0)
			continue;
		one->kept = MAIL_FILE_DISCARDED;
		file.state.changed = true;
		client_fetch_now(op->br);
	}
	operation_resume(op, mail_file_close(&file) == 0 ? BR_OK : BR_ERROR);
}

static int submit(struct br *br, const struct operation_kind *kind, const char *file,
	unsigned flags, br_id *id)
{
	struct file_job *job = operation_create(br, kind, id);

	if (job == NULL)
		return BR_ERROR;
	struct operation *op = &job->op;
	op->flags = flags;
	if (file == NULL || strlen(file) != 2 * sizeof(job->id) ||
		sodium_hex2bin(job->id, sizeof(job->id), file, strlen(file), NULL, NULL, NULL) != 0)
		return operation_submit(
			op, operation_fail(op, BR_INVALID, REASON(FILE_UNKNOWN)), id);
	return operation_submit(op, operation_prepare_receiving(op), id);
}

int br_fetch(struct br *br, const char *file, unsigned flags, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct file_job), .start = fetch, .answer = continue_stream};

	if (flags != BR_STREAM && (flags != 0 || br->base.settings.directory == NULL))
		return operation_fail(&br->base, BR_INVALID, REASON(BAD_FETCH_FLAGS));
	return submit(br, &kind, file, flags, id);
}

int br_discard(struct br *br, const char *file, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct file_job), .start = discard};

	return submit(br, &kind, file, 0, id);
}
