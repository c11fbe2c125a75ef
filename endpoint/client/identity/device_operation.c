// SPDX-License-Identifier: BSD-3-Clause
// br_devices: runs the steps of an action, and lists the devices. See device_job.h.
#include "endpoint/account/safety_number.h"
#include "endpoint/client/identity/device_job.h"
#include "endpoint/client/mailbox/mail_file.h"

// ---- state ----

// Reads this device's state. asks_again: the next round reads the first device's list anew.
static int look(struct job *j, bool asks_again)
{
	struct mail_file file = {.op = &j->op};
	struct identity identity;

	if (operation_identity(&j->op, &identity) != BR_OK)
		return BR_ERROR;
	identity_contact(&identity, &j->op.self);
	j->is_joining = identity.is_joining;
	j->is_further = identity.devices.is_further;
	j->term = identity.devices.term;
	j->list = identity.devices.others;
	memcpy(j->self.identity, j->op.self.identity_key, ENDPOINT_KEY_SIZE);
	device_key(j->is_further ? identity.devices.seed : identity.delivery_seed, j->self.key);
	identity_wipe(&identity);
	if (mail_file_open(&file) != 0)
		return BR_ERROR;
	const struct mail_person card = mail_person_of(&j->op.self);
	struct mail_roster *roster = mail_find_roster(&file.state, &card);
	j->is_displaced = !j->is_further && roster != NULL && roster->term > j->term;
	if (roster != NULL && roster->term > j->term)
		j->term = roster->term;
	// A backup's list may have removed devices, and a thief's list may have its own.
	for (unsigned i = j->list.count; j->is_displaced && roster->dated != 0 && i-- > 0;)
		if (device_list_find(&roster->devices, j->list.keys[i]) == roster->devices.count)
			device_list_remove(&j->list, j->list.keys[i]);
	if (roster != NULL && j->is_further) {
		j->list = roster->devices;
		j->is_unlisted = roster->dated != 0 &&
				 device_list_find(&j->list, j->self.key) == j->list.count;
		roster->checked = asks_again ? 0 : roster->checked;
		file.state.changed |= asks_again;
	}
	return mail_file_close(&file) == 0 ? BR_OK : BR_ERROR;
}

struct change {
	struct job *job;
	void (*how)(struct identity *identity, const void *job);
	int *result;
	char *error;
};

static void change_identity(struct own_account *own, const void *context)
{
	const struct change *change = context;
	struct identity identity = {.storage = change->job->op.storage};

	(void)own;
	*change->result = identity_change(&identity, change->how, change->job, change->error);
	identity_wipe(&identity);
}

// Holds the account's lock, because new keys come with the list that the account has.
int device_change(struct job *j, void (*how)(struct identity *identity, const void *job))
{
	char error[IDENTITY_ERROR_SIZE] = "";
	struct own_account own;
	int result = 0;
	const int code = operation_change_account(
		&j->op, &own, change_identity, &(struct change){j, how, &result, error});

	own_account_wipe(&own);
	return code != BR_OK ? code : operation_check_storage(&j->op, result, error);
}

int device_change_account(struct job *j, own_change_fn *how)
{
	struct own_account own;
	const int code = operation_change_account(&j->op, &own, how, j);

	own_account_wipe(&own);
	return code;
}

bool device_is_listed(const struct job *j, const uint8_t *key)
{
	return device_list_find(&j->list, key) < j->list.count;
}

static int report(
	struct job *j, const char *result, const uint8_t *key, const char *number, const char *code)
{
	const bool is_this =
		key != NULL ? memcmp(key, j->self.key, ENDPOINT_KEY_SIZE) == 0 : !j->is_further;
	char id[DEVICE_ID_SIZE];

	operation_emit(
		&j->op, (struct br_event){.type = BR_DEVICE,
				.fields = json_pack("{s:s,s:s,s:s,s:b,s:s*,s:s*}", "event",
					"device", "result", result, "device",
					key != NULL ? device_id(key, id) : FIRST, "current",
					is_this, "device_code", code, "safety_number", number)});
	return BR_OK;
}

int device_report(struct job *j, const char *result, const uint8_t *key)
{
	return report(j, result, key, NULL, NULL);
}

int device_report_code(
	struct job *j, const char *result, const struct device_code *code, const char *text)
{
	char number[SAFETY_NUMBER_SIZE];

	return report(j, result, code->key, safety_number_of_device(code, number), text);
}

// ---- rounds ----

static int on_round(struct operation *op, const struct mailing_result *result)
{
	((struct job *)op)->result = *result;
	return BR_OK;
}

unsigned device_patience_ms(const struct job *j)
{
	const unsigned timeout_s = j->op.settings.timeout_s;

	return 1000 * (timeout_s > 0 ? timeout_s : TIMEOUT_S);
}

bool device_begin_round(struct job *j, step_fn *next)
{
	j->next = next;
	j->round = (struct mail_round){.op = &j->op, .done = on_round};
	return mail_round_begin(&j->round);
}

int device_publish(struct job *j, step_fn *next)
{
	if (device_begin_round(j, next))
		mailing_publish(j->round.mailing, device_patience_ms(j));
	return BR_RUNNING;
}

int device_fetch(struct job *j, uint8_t wait_s, step_fn *next)
{
	if (device_begin_round(j, next)) {
		mailing_wait(j->round.mailing, wait_s);
		mailing_fetch(j->round.mailing, device_patience_ms(j));
	}
	return BR_RUNNING;
}

int device_announce(struct job *j, step_fn *next)
{
	if (device_begin_round(j, next))
		mailing_announce(
			j->round.mailing, j->insists ? j->senior : NULL, device_patience_ms(j));
	return BR_RUNNING;
}

int device_fail_round(struct job *j, enum reason_code effect)
{
	return operation_fail(&j->op, j->result.code != BR_OK ? j->result.code : BR_ERROR,
		reason_wrap(j->result.why, effect, NULL));
}

int device_end_publishing(struct job *j)
{
	return j->result.code == BR_OK ? BR_OK : device_fail_round(j, REASON_DEVICES_UNPUBLISHED);
}

void device_on_paused(void *context)
{
	operation_resume(context, BR_OK);
}

void device_unlist(struct identity *identity, const void *job)
{
	device_list_remove(&identity->devices.others, ((const struct job *)job)->code.key);
}

int device_demand_first(struct job *j)
{
	if (j->is_displaced)
		return operation_fail(&j->op, BR_ERROR, REASON(DEVICE_DISPLACED));
	return !j->is_further ? BR_OK
			      : operation_fail(&j->op, BR_INVALID, REASON(NOT_FIRST_DEVICE));
}

// ---- list ----

int device_report_list(struct job *j)
{
	device_report(j, "listed", NULL);
	for (unsigned i = 0; i < j->list.count; i++)
		device_report(j, "listed", j->list.keys[i]);
	return BR_OK;
}

static int list_end(struct job *j)
{
	if (j->is_displaced)
		return operation_fail(&j->op, BR_ERROR, REASON(DEVICE_DISPLACED));
	if (!j->result.served)
		(void)device_fail_round(j, REASON_DEVICES_OUTDATED);
	return device_report_list(j);
}

static int list_begin(struct job *j)
{
	return device_publish(j, list_end);
}

// ---- the operation ----

static void start(struct operation *op)
{
	operation_resume(op, look((struct job *)op, true));
}

static void resume(struct operation *op)
{
	struct job *j = (struct job *)op;
	int code = op->stopped ? BR_STOPPED : op->code;

	if (code == BR_OK)
		code = look(j, false);
	if (code == BR_OK)
		code = j->next(j);
	if (code == BR_OK &&
		(op->changes_place || j->was_listed)) // a waiting pull asks for the former queue
		(void)br_accept(op->br, op->br->receiver);
	if (code != BR_RUNNING)
		operation_finish(op, code);
}

static void destroy(struct operation *op)
{
	grant_free(&((struct job *)op)->grant);
}

static int prepare(struct job *j, const char *action, const char *argument)
{
	const bool joins = strcmp(action, "join") == 0, adds = strcmp(action, "add") == 0;
	const bool recovers = strcmp(action, "recover") == 0, checks = strcmp(action, "check") == 0;

	if (argument == NULL
			? strcmp(action, "list") != 0
			: !joins && !checks && !adds && !recovers && strcmp(action, "remove") != 0)
		return operation_fail(&j->op, BR_INVALID, REASON(BAD_DEVICE_ACTION));
	if (!joins && record_is_missing(j->op.storage, "identity"))
		return operation_fail(&j->op, BR_INVALID, REASON(NO_IDENTITY));
	j->op.queue_tag = 'd';
	j->next = list_begin;
	int code = joins ? device_join_prepare(j, argument) : look(j, false);
	if (code == BR_OK)
		code = operation_prepare_receiving(&j->op);
	if (code != BR_OK || joins || argument == NULL)
		return code;
	return (adds       ? device_add_prepare
		: checks   ? device_check_prepare
		: recovers ? device_recover_prepare
			   : device_remove_prepare)(j, argument);
}

int br_devices(struct br *br, const char *action, const char *argument, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct job), .start = start, .resume = resume, .destroy = destroy};
	struct job *j = operation_create(br, &kind, id);

	if (j == NULL)
		return BR_ERROR;
	return operation_submit(&j->op,
		action != NULL ? prepare(j, action, argument)
			       : client_refuse_null(br, "the action"),
		id);
}
