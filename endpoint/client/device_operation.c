// SPDX-License-Identifier: BSD-3-Clause
// br_devices. Each action is a chain of steps, with one round of letters between two steps.
#include "endpoint/account/export.h"
#include "endpoint/account/grant.h"
#include "endpoint/client/mail_file.h"
#include "endpoint/client/mail_round.h"
#include "endpoint/client/mail_words.h"
#include "endpoint/client/private.h"
#include "endpoint/contact/app.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define FIRST "first"

enum { TIMEOUT_S = 10, JOIN_S = 600, WAIT_S = 10, PAUSE_MS = 1000 };

struct job;
// Returns the operation's result, or BR_RUNNING if it has begun a stage.
typedef int step_fn(struct job *j);

struct job {
	struct operation op;
	struct mail_round round;
	struct mailing_result result; // of the last round
	step_fn *next;

	// ---- this device, read before each step ----
	struct device_code self;
	struct device_list list; // as the first device has published it
	uint32_t term;           // the highest known one
	bool is_joining, is_further;
	bool is_unlisted;  // it has seen a list without itself
	bool is_displaced; // it was the first device, and another one is now

	struct device_code code;          // of the device that is added or removed
	uint8_t owner[ENDPOINT_KEY_SIZE]; // the identity key for which that code was made
	uint8_t recovery_code[ENDPOINT_KEY_SIZE];
	bool insists; // the user takes the first place back
	bool was_listed, has_rival, returns;
	struct grant grant;
	struct sent_file file; // of a large grant
	unsigned parts_sent;
	uint8_t part[GRANT_PART_MAX];
	uint64_t until_ms; // for joining
};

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

static int change(struct job *j, void (*how)(struct identity *identity, const void *job))
{
	struct identity identity = {.storage = j->op.storage};
	char error[IDENTITY_ERROR_SIZE];
	const int result = identity_change(&identity, how, j, error);

	identity_wipe(&identity);
	return operation_check_storage(&j->op, result, error);
}

static int change_account(struct job *j, own_change_fn *how)
{
	struct own_account own;
	const int code = operation_change_account(&j->op, &own, how, j);

	own_account_wipe(&own);
	return code;
}

static bool is_listed(const struct job *j, const uint8_t *key)
{
	return device_list_find(&j->list, key) < j->list.count;
}

// key NULL: the first device. Returns BR_OK.
static int report(struct job *j, const char *result, const uint8_t *key, const char *code)
{
	const bool is_this =
		key != NULL ? memcmp(key, j->self.key, ENDPOINT_KEY_SIZE) == 0 : !j->is_further;
	char id[DEVICE_ID_SIZE];

	operation_emit(&j->op,
		(struct br_event){.type = BR_DEVICE,
			.fields = json_pack("{s:s,s:s,s:s,s:b,s:s*}", "event", "device", "result",
				result, "device", key != NULL ? device_id(key, id) : FIRST,
				"current", is_this, "device_code", code)});
	return BR_OK;
}

// ---- rounds ----

static int on_round(struct operation *op, const struct mailing_result *result)
{
	((struct job *)op)->result = *result;
	return BR_OK;
}

static unsigned patience_ms(const struct job *j)
{
	const unsigned timeout_s = j->op.settings.timeout_s;

	return 1000 * (timeout_s > 0 ? timeout_s : TIMEOUT_S);
}

static bool begin_round(struct job *j, step_fn *next)
{
	j->next = next;
	j->round = (struct mail_round){.op = &j->op, .done = on_round};
	return mail_round_begin(&j->round);
}

// Leaves prekeys, and with them the list, at our relays.
static int publish(struct job *j, step_fn *next)
{
	if (begin_round(j, next))
		mailing_publish(j->round.mailing, patience_ms(j));
	return BR_RUNNING;
}

static int fetch(struct job *j, uint8_t wait_s, step_fn *next)
{
	if (begin_round(j, next)) {
		mailing_wait(j->round.mailing, wait_s);
		mailing_fetch(j->round.mailing, patience_ms(j));
	}
	return BR_RUNNING;
}

// Replaces the keys after a removal, and tells the devices, the contacts and the names.
static int announce(struct job *j, step_fn *next)
{
	if (begin_round(j, next))
		mailing_announce(j->round.mailing, j->insists, patience_ms(j));
	return BR_RUNNING;
}

static int fail_round(struct job *j, enum reason_code effect)
{
	return operation_fail(&j->op, j->result.code != BR_OK ? j->result.code : BR_ERROR,
		reason_wrap(j->result.why, effect, NULL));
}

static int end_publishing(struct job *j)
{
	return j->result.code == BR_OK ? BR_OK : fail_round(j, REASON_DEVICES_UNPUBLISHED);
}

// ---- list ----

static int report_list(struct job *j)
{
	report(j, "listed", NULL, NULL);
	for (unsigned i = 0; i < j->list.count; i++)
		report(j, "listed", j->list.keys[i], NULL);
	return BR_OK;
}

static int list_end(struct job *j)
{
	if (j->is_displaced)
		return operation_fail(&j->op, BR_ERROR, REASON(DEVICE_DISPLACED));
	if (!j->result.served)
		(void)fail_round(j, REASON_DEVICES_OUTDATED);
	return report_list(j);
}

static int list_begin(struct job *j)
{
	return publish(j, list_end);
}

// ---- join ----

static step_fn join_wait;

static int join_end(struct job *j)
{
	report(j, "joined", j->self.key, NULL);
	return j->result.served ? BR_OK : end_publishing(j);
}

static int join_poll(struct job *j)
{
	if (host_now_ms() >= j->until_ms)
		return operation_fail(&j->op, BR_PEER, REASON(JOIN_TIMEOUT));
	return fetch(j, WAIT_S, join_wait);
}

static void on_paused(void *context)
{
	operation_resume(context, BR_OK);
}

static int join_wait(struct job *j)
{
	if (!j->is_joining)
		return publish(j, join_end);
	if (j->result.code == BR_ERROR) // a notice has the reason
		return BR_ERROR;
	j->next = join_poll;
	timer_start(&j->op.timer, on_paused, PAUSE_MS); // a busy relay does not wait
	return BR_RUNNING;
}

// Lets a removed device take the first device's record, also if that has a new signing key.
static void forget_record(struct own_account *own, const void *job)
{
	own->record.count = 0;
	memcpy(own->joins, ((const struct job *)job)->op.contact.identity_key, ENDPOINT_KEY_SIZE);
}

// Returns true if the card that the user has given is one of this account.
static bool joins_own_card(struct job *j)
{
	uint8_t key[ENDPOINT_KEY_SIZE];

	memcpy(key, j->op.contact.identity_key, sizeof(key));
	return operation_follow_key(&j->op, key) == BR_OK &&
	       memcmp(key, j->self.identity, sizeof(key)) == 0;
}

static int join_show_code(struct job *j)
{
	char code[DEVICE_CODE_SIZE];

	if (!j->result.served)
		return fail_round(j, REASON_NOT_JOINED);
	if (is_listed(j, j->self.key) && joins_own_card(j))
		return join_end(j);
	if (j->has_rival) // that device does not know the keys that this one has made
		memcpy(j->self.identity, j->owner, ENDPOINT_KEY_SIZE);
	device_code_format(&j->self, j->op.contact.identity_key, code);
	report(j, "code", j->self.key, code);
	j->until_ms = host_now_ms() + JOIN_S * UINT64_C(1000);
	return j->is_joining ? join_poll(j) : change_account(j, forget_record);
}

// Looks for a former card whose first place another device has taken.
static void find_rival(struct job *j)
{
	struct endpoint_contact card;
	struct own_account own;

	if (operation_account(&j->op, &own) != BR_OK)
		return;
	own_account_wipe(&own);
	for (unsigned i = 0; i < own.former_count && !j->has_rival; i++) {
		j->has_rival = own.formers[i].is_taken &&
			       endpoint_contact_parse(own.formers[i].card, &card) == 0;
		if (j->has_rival)
			memcpy(j->owner, card.identity_key, ENDPOINT_KEY_SIZE);
	}
}

static void become_further(struct identity *identity, const void *job)
{
	identity->devices =
		(struct devices){.term = ((const struct job *)job)->term, .is_further = true};
	randombytes_buf(identity->devices.seed, sizeof(identity->devices.seed));
}

static int join_as_first(struct job *j)
{
	if (!j->is_displaced)
		find_rival(j);
	if (!j->is_displaced && !j->has_rival)
		return operation_fail(&j->op, BR_INVALID,
			joins_own_card(j) ? REASON(JOIN_ON_FIRST_DEVICE) : REASON(IDENTITY_IN_USE));
	return change(j, become_further) == BR_OK
		       ? (j->has_rival ? announce : publish)(j, join_show_code)
		       : BR_ERROR;
}

static int join_begin(struct job *j)
{
	return publish(j, j->is_joining || j->is_further ? join_show_code : join_as_first);
}

static int join_prepare(struct job *j, const char *card)
{
	struct operation *op = &j->op;
	struct reason why;

	if (contacts_card(card, &op->contact, &why) != 0)
		return operation_fail(op, BR_INVALID, why);
	if (op->settings.app != 0 && op->settings.app != app_tag(op->contact.peer.namespace_id))
		return operation_fail(op, BR_INVALID, REASON(CARD_OF_OTHER_APP));
	const int result = identity_begin_joining(op->storage, &op->contact, &why);
	if (result != 0)
		return operation_fail(op, result == -EEXIST ? BR_INVALID : BR_ERROR, why);
	op->joins = op->changes_place = true;
	j->next = join_begin;
	return BR_OK;
}

// ---- add ----

static void list_device(struct identity *identity, const void *job)
{
	(void)device_list_add(&identity->devices.others, ((const struct job *)job)->code.key);
}

static void unlist_device(struct identity *identity, const void *job)
{
	device_list_remove(&identity->devices.others, ((const struct job *)job)->code.key);
}

static int add_fail(struct job *j)
{
	if (!j->was_listed && !j->result.unsure && change(j, unlist_device) != BR_OK)
		return BR_ERROR;
	if (j->result.trouble == MAIL_NO_KEYS || j->result.trouble == MAIL_BAD_KEYS)
		return operation_fail(&j->op, BR_PEER, REASON(NO_DEVICE_WAITS));
	return fail_round(j, REASON_DEVICE_NOT_ADDED);
}

// Gives op->self the keys of the card that the new device was given.
static int take_owner(struct job *j)
{
	struct identity identity;

	memcpy(j->op.self.identity_key, j->owner, ENDPOINT_KEY_SIZE);
	if (operation_keys(&j->op, &identity) != BR_OK)
		return BR_ERROR;
	identity_contact(&identity, &j->op.self);
	identity_wipe(&identity);
	return BR_OK;
}

// Sends the next part of the grant.
static int add_send(struct job *j)
{
	struct operation *op = &j->op;
	uint8_t id[MAIL_ID_SIZE];
	// A device that has joined signs its prekeys with our identity key.
	const bool has_joined = j->was_listed && j->result.trouble == MAIL_BAD_KEYS;

	if (!has_joined && (j->parts_sent == 0 ? !j->result.served : j->result.kept_until == 0))
		return add_fail(j);
	if (j->parts_sent == 0)
		(void)end_publishing(j);
	const bool is_large = j->grant.size > GRANT_LETTERS_MAX;
	const size_t size = grant_part(&j->grant, j->parts_sent++, j->part);
	if (size == 0 || (is_large && j->parts_sent > 1) || has_joined)
		return report(j, "added", j->code.key, NULL);
	if (take_owner(j) != BR_OK)
		return BR_ERROR;
	struct endpoint_contact to = op->self;
	memcpy(to.identity_key, j->code.identity, ENDPOINT_KEY_SIZE);
	memcpy(to.peer.delivery_key, j->code.key, ENDPOINT_KEY_SIZE);
	randombytes_buf(id, sizeof(id));
	j->file.memory = j->grant.data;
	randombytes_buf(&j->file.was, sizeof(j->file.was)); // no two uploads may share a key
	if (!begin_round(j, add_send))
		return BR_RUNNING;
	if (is_large)
		mailing_leave_file(j->round.mailing, id, &to, MAIL_GRANT_NAME, &j->file,
			j->grant.size, patience_ms(j));
	else
		mailing_leave_text(j->round.mailing, id, &to, 'd', (const char *)j->part, size,
			patience_ms(j));
	return BR_RUNNING;
}

static int demand_first(struct job *j)
{
	if (j->is_displaced)
		return operation_fail(&j->op, BR_ERROR, REASON(DEVICE_DISPLACED));
	return !j->is_further ? BR_OK
			      : operation_fail(&j->op, BR_INVALID, REASON(NOT_FIRST_DEVICE));
}

static int make_grant(struct job *j)
{
	char error[RECORD_ERROR_SIZE];
	struct identity identity;

	if (operation_identity(&j->op, &identity) != BR_OK)
		return BR_ERROR;
	const int result = grant_make(&j->grant, &identity, error);
	identity_wipe(&identity);
	return operation_check_storage(&j->op, result, error);
}

// Serves the card that a device had at its removal, so that it gets the new keys there.
static void serve_returning(struct own_account *own, const void *job)
{
	const struct card_keys *keys =
		keyring_find(&own->ring, ((const struct job *)job)->code.identity);

	if (keys != NULL)
		own_formers_serve(own, keys, (uint32_t)time(NULL));
	own->keys_round = 0;
}

// Lists the device before it gets the identity, so that a repeated command finishes the work.
static int add_begin(struct job *j)
{
	int code = demand_first(j);

	j->was_listed = is_listed(j, j->code.key);
	if (code == BR_OK && !device_list_add(&j->list, j->code.key))
		code = operation_fail(&j->op, BR_INVALID, REASON(TOO_MANY_DEVICES));
	if (code == BR_OK)
		code = j->returns ? change_account(j, serve_returning) : make_grant(j);
	if (code == BR_OK)
		code = change(j, list_device);
	return code == BR_OK ? (j->op.br->state.has_new_keys ? announce : publish)(j, add_send)
			     : code;
}

static int add_prepare(struct job *j, const char *code)
{
	const char *wrong = "";
	struct own_account own;

	if (operation_account(&j->op, &own) != BR_OK)
		return BR_ERROR;
	for (unsigned i = 0; wrong != NULL && i < own.ring.count; i++) {
		memcpy(j->owner, own.ring.keys[i].identity_key, ENDPOINT_KEY_SIZE);
		wrong = device_code_parse(code, j->owner, &j->code);
	}
	j->returns = keyring_find(&own.ring, j->code.identity) != NULL;
	own_account_wipe(&own);
	j->next = add_begin;
	return wrong == NULL ? BR_OK
			     : operation_fail(&j->op, BR_INVALID, REASON(BAD_DEVICE_CODE, wrong));
}

// ---- remove ----

static int remove_end(struct job *j)
{
	const int code = demand_first(j);

	if (code != BR_OK)
		return code;
	report(j, "removed", j->code.key, NULL);
	return end_publishing(j);
}

// Begins a term, so that no list with the device outranks the new one.
static void remove_device(struct identity *identity, const void *job)
{
	unlist_device(identity, job);
	if (identity->devices.term < DEVICES_TERM_MAX)
		identity->devices.term++;
}

static int remove_begin(struct job *j)
{
	// The account has to exist before, or it would not notice the removal.
	return change_account(j, NULL) == BR_OK && change(j, remove_device) == BR_OK
		       ? announce(j, remove_end)
		       : BR_ERROR;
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
		return demand_first(j);
	report(j, "promoted", NULL, NULL);
	report_list(j); // it may be an old one, if the relay has lost the bundle
	return end_publishing(j);
}

static int promote_announce(struct job *j)
{
	return announce(j, promote_end);
}

// Waits for a device that takes the first place at the same time, so that only one makes new keys.
static int promote_settle(struct job *j)
{
	j->next = promote_announce;
	timer_start(&j->op.timer, on_paused,
		j->list.count > 0 && !j->insists ? OWN_SETTLE_S * 1000 : 0);
	return BR_RUNNING;
}

static int take_first_place(struct job *j)
{
	return change(j, become_first) == BR_OK && change_account(j, demand_keys) == BR_OK
		       ? publish(j, promote_settle)
		       : BR_ERROR;
}

static int promote(struct job *j)
{
	if (!j->is_displaced && (!j->result.served || j->result.failed))
		return fail_round(j, REASON_FIRST_NOT_REMOVED);
	if (j->is_unlisted)
		return operation_fail(&j->op, BR_INVALID,
			REASON_FROM(REASON(DEVICE_UNLISTED), FIRST_NOT_REMOVED));
	j->insists = j->is_displaced;
	return take_first_place(j);
}

// Empties this device's own queue, which it will not read again.
static int promote_begin(struct job *j)
{
	if (!j->is_further && !j->is_displaced)
		return operation_fail(&j->op, BR_INVALID, REASON(FIRST_REMOVES_ITSELF));
	return fetch(j, 0, promote);
}

static int remove_prepare(struct job *j, const char *text)
{
	char word[DEVICE_ID_SIZE + 1] = "", id[DEVICE_ID_SIZE];
	static const char spaces[] = " \t\r\n";

	text += strspn(text, spaces);
	snprintf(word, sizeof(word), "%.*s", (int)strcspn(text, spaces), text);
	if (strcasecmp(word, FIRST) == 0) {
		j->op.changes_place = true;
		j->next = promote_begin;
		return BR_OK;
	}
	const int code = demand_first(j);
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
	own_account_delegate(own, j->recovery_code, &j->list, (uint32_t)time(NULL));
}

// Keeps no other device, because a thief in the first place may have added some.
static int recover(struct job *j)
{
	uint8_t key[ENDPOINT_KEY_SIZE];
	struct own_account own;

	if (operation_account(&j->op, &own) != BR_OK)
		return BR_ERROR;
	own_account_wipe(&own);
	device_key(j->recovery_code, key);
	if (account_record_find_signer(&own.record, key) == own.record.count)
		return operation_fail(&j->op, BR_INVALID, REASON(BAD_RECOVERY_CODE));
	j->list.count = 0;
	j->insists = true;
	return change_account(j, delegate) == BR_OK ? take_first_place(j) : BR_ERROR;
}

static int recover_begin(struct job *j)
{
	return j->is_further ? fetch(j, 0, recover) : publish(j, recover);
}

static int recover_prepare(struct job *j, const char *code)
{
	export_code_parse(code, j->recovery_code);
	j->op.changes_place = true;
	j->next = recover_begin;
	return BR_OK;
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
	const bool recovers = strcmp(action, "recover") == 0;

	if (argument == NULL ? strcmp(action, "list") != 0
			     : !joins && !adds && !recovers && strcmp(action, "remove") != 0)
		return operation_fail(&j->op, BR_INVALID, REASON(BAD_DEVICE_ACTION));
	if (!joins && record_is_missing(j->op.storage, "identity"))
		return operation_fail(&j->op, BR_INVALID, REASON(NO_IDENTITY));
	j->op.lane = 'd';
	j->next = list_begin;
	int code = joins ? join_prepare(j, argument) : look(j, false);
	if (code == BR_OK)
		code = operation_prepare_receiving(&j->op);
	if (code != BR_OK || joins || argument == NULL)
		return code;
	return (adds ? add_prepare : recovers ? recover_prepare : remove_prepare)(j, argument);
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
