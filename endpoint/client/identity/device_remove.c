// SPDX-License-Identifier: BSD-3-Clause
// Removes a further device, the first one, or all others. See device_job.h.
#include "endpoint/account/export.h"
#include "endpoint/client/identity/device_job.h"

#include <sodium.h>

#include <stdio.h>
#include <strings.h>
#include <time.h>

// ---- remove ----

static int remove_end(struct job *j)
{
	const int code = device_demand_first(j);

	if (code != BR_OK)
		return code;
	device_report(j, "removed", j->code.key);
	return device_end_publishing(j);
}

// Begins a term, so that no list with the device outranks the new one.
static void remove_device(struct identity *identity, const void *job)
{
	device_unlist(identity, job);
	if (identity->devices.term < DEVICES_TERM_MAX)
		identity->devices.term++;
}

static int remove_begin(struct job *j)
{
	return device_change(j, remove_device) == BR_OK ? device_announce(j, remove_end) : BR_ERROR;
}

static void become_first(struct identity *identity, const void *job)
{
	const struct job *j = job;
	// Two devices that do this at once choose different terms, so one of them wins.
	const uint32_t term = j->term + 1 + device_list_find(&j->list, j->self.key);

	identity->devices = (struct devices){
		.term = term < DEVICES_TERM_MAX ? term : DEVICES_TERM_MAX, .others = j->list};
	device_list_remove(&identity->devices.others, j->self.key);
}

// Makes the next export take a new code, because a removed device may know this one's key.
static void demand_keys(struct own_account *own, const void *job)
{
	(void)job;
	own->keys_due = (uint32_t)time(NULL) + OWN_SETTLE_S;
	sodium_memzero(own->code, sizeof(own->code));
	sodium_memzero(own->export_key, sizeof(own->export_key));
}

static int promote_end(struct job *j)
{
	if (j->is_displaced)
		return device_demand_first(j);
	device_report(j, "promoted", NULL);
	device_report_list(j); // it may be an old one, if the relay has lost the bundle
	return device_end_publishing(j);
}

static int promote_announce(struct job *j)
{
	return device_announce(j, promote_end);
}

// Waits for a device that takes the first place at the same time, so that only one makes new keys.
static int promote_settle(struct job *j)
{
	j->next = promote_announce;
	timer_start(&j->op.timer, device_on_paused,
		j->list.count > 0 && !j->insists ? OWN_SETTLE_S * 1000 : 0);
	return BR_RUNNING;
}

static int take_first_place(struct job *j)
{
	return device_change(j, become_first) == BR_OK &&
			       device_change_account(j, demand_keys) == BR_OK
		       ? device_publish(j, promote_settle)
		       : BR_ERROR;
}

// Drops the devices that may have been removed, or listed by a thief, while this one was off.
static void drop_doubtful(struct job *j, const struct own_account *own)
{
	const bool keeps_none =
		own->doubts_first || own_account_may_be_behind(own, (uint32_t)time(NULL));
	const unsigned count = j->list.count;

	for (unsigned i = count; own->record.count > 0 && i-- > 0;)
		if (memcmp(j->list.keys[i], j->self.key, ENDPOINT_KEY_SIZE) != 0 &&
			(keeps_none || (own->was_behind && !account_record_lists(
								   &own->record, j->list.keys[i]))))
			device_list_remove(&j->list, j->list.keys[i]);
	if (j->list.count < count)
		operation_warn(&j->op, REASON(DEVICES_DROPPED));
}

static int promote(struct job *j)
{
	if (!j->is_displaced && (!j->result.served || j->result.failed))
		return device_fail_round(j, REASON_FIRST_NOT_REMOVED);
	if (j->is_unlisted)
		return operation_fail(&j->op, BR_INVALID,
			REASON_FROM(REASON(DEVICE_UNLISTED), FIRST_NOT_REMOVED));
	struct own_account own;
	if (operation_account(&j->op, &own) != BR_OK)
		return BR_ERROR;
	memcpy(j->senior, own.seed, sizeof(j->senior));
	own_account_wipe(&own);
	j->insists = j->is_displaced;
	if (j->is_further)
		drop_doubtful(j, &own);
	return take_first_place(j);
}

// Empties this device's own queue, which it will not read again.
static int promote_begin(struct job *j)
{
	if (!j->is_further && !j->is_displaced)
		return operation_fail(&j->op, BR_INVALID, REASON(FIRST_REMOVES_ITSELF));
	return device_fetch(j, 0, promote);
}

// A first device may not know yet that it is displaced.
static int promote_check(struct job *j)
{
	return j->is_further ? promote_begin(j) : device_publish(j, promote_begin);
}

int device_remove_prepare(struct job *j, const char *text)
{
	char word[DEVICE_ID_SIZE + 1] = "", id[DEVICE_ID_SIZE];
	static const char spaces[] = " \t\r\n";

	text += strspn(text, spaces);
	snprintf(word, sizeof(word), "%.*s", (int)strcspn(text, spaces), text);
	if (strcasecmp(word, FIRST) == 0) {
		j->op.changes_place = true;
		j->next = promote_check;
		return BR_OK;
	}
	const int code = device_demand_first(j);
	if (code != BR_OK)
		return code;
	for (unsigned i = 0; i < j->list.count; i++) {
		if (strcasecmp(word, device_id(j->list.keys[i], id)) != 0)
			continue;
		memcpy(j->code.key, j->list.keys[i], ENDPOINT_KEY_SIZE);
		j->was_listed = true;
		j->next = remove_begin;
		return BR_OK;
	}
	return operation_fail(&j->op, BR_INVALID, REASON(UNKNOWN_DEVICE));
}

// ---- recover ----

static void delegate(struct own_account *own, const void *job)
{
	const struct job *j = job;

	if (!j->is_further) // the device of an imported export has the same key
		randombytes_buf(own->seed, sizeof(own->seed));
	own_account_delegate(own, j->senior, &j->list, (uint32_t)time(NULL));
}

// Keeps no other device, because a thief in the first place may have added some.
static int recover(struct job *j)
{
	uint8_t key[ENDPOINT_KEY_SIZE];
	struct own_account own;

	if (operation_account(&j->op, &own) != BR_OK)
		return BR_ERROR;
	own_account_wipe(&own);
	device_key(j->senior, key);
	if (account_record_find_signer(&own.record, key) == own.record.count)
		return operation_fail(&j->op, BR_INVALID, REASON(BAD_RECOVERY_CODE));
	j->list.count = 0;
	j->insists = true;
	return device_change_account(j, delegate) == BR_OK ? take_first_place(j) : BR_ERROR;
}

static int recover_begin(struct job *j)
{
	return j->is_further ? device_fetch(j, 0, recover) : device_publish(j, recover);
}

int device_recover_prepare(struct job *j, const char *code)
{
	export_code_parse(code, j->senior);
	j->op.changes_place = true;
	j->next = recover_begin;
	return BR_OK;
}
