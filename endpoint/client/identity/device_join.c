// SPDX-License-Identifier: BSD-3-Clause
// Adds a device: "join" on the new one, "check" and "add" on the first. See device_job.h.
#include "endpoint/client/identity/device_job.h"
#include "endpoint/client/mailbox/mail_file.h"
#include "endpoint/contact/app.h"

#include <sodium.h>

#include <errno.h>
#include <time.h>

// ---- join ----

static int join_wait(struct job *j);

static int join_end(struct job *j)
{
	device_report(j, "joined", j->self.key);
	return j->result.served ? BR_OK : device_end_publishing(j);
}

static int join_poll(struct job *j)
{
	if (host_now_ms() >= j->until_ms)
		return operation_fail(&j->op, BR_PEER, REASON(JOIN_TIMEOUT));
	return device_fetch(j, WAIT_S, join_wait);
}

static int join_wait(struct job *j)
{
	if (!j->is_joining)
		return device_publish(j, join_end);
	if (j->result.code == BR_ERROR) // a notice has the reason
		return BR_ERROR;
	j->next = join_poll;
	timer_start(&j->op.timer, device_on_paused, PAUSE_MS); // a busy relay does not wait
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

// Keeps what a thief has written on the removed device from leaving under the new keys.
static int rejoin(struct job *j)
{
	struct mail_file file = {.op = &j->op};

	if (mail_file_open(&file) != 0)
		return BR_ERROR;
	mail_abandon_all(&file.state);
	return mail_file_close(&file) == 0 ? device_change_account(j, forget_record) : BR_ERROR;
}

// Puts the account's original key into the code, because a rival first device knows no later one.
static void show_original_key(struct job *j)
{
	struct own_account own;

	if (operation_account(&j->op, &own) != BR_OK)
		return;
	if (own_formers_served(&own, (uint32_t)time(NULL)) >> (own.ring.count - 1) != 0)
		memcpy(j->self.identity, own.ring.keys[own.ring.count - 1].identity_key,
			ENDPOINT_KEY_SIZE);
	own_account_wipe(&own);
}

static int join_show_code(struct job *j)
{
	char code[DEVICE_CODE_SIZE];

	if (!j->result.served)
		return device_fail_round(j, REASON_NOT_JOINED);
	const bool is_listed = device_is_listed(j, j->self.key);
	if (is_listed && joins_own_card(j))
		return join_end(j);
	if (is_listed && !j->op.br->state.has_new_keys) // new ones may be a thief's
		return operation_fail(&j->op, BR_INVALID, REASON(IDENTITY_IN_USE));
	if (is_listed)
		show_original_key(j);
	if (j->has_rival) // that device does not know the keys that this one has made
		memcpy(j->self.identity, j->owner, ENDPOINT_KEY_SIZE);
	device_code_format(&j->self, j->op.contact.identity_key, code);
	device_report_code(j, "code", &j->self, code);
	j->until_ms = host_now_ms() + JOIN_S * UINT64_C(1000);
	return j->is_joining ? join_poll(j) : is_listed ? BR_OK : rejoin(j);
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
	return device_change(j, become_further) == BR_OK ? device_announce(j, join_show_code)
							 : BR_ERROR;
}

static int join_begin(struct job *j)
{
	return device_publish(j, j->is_joining || j->is_further ? join_show_code : join_as_first);
}

int device_join_prepare(struct job *j, const char *card)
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

static int add_fail(struct job *j)
{
	if (!j->was_listed && !j->result.unsure && device_change(j, device_unlist) != BR_OK)
		return BR_ERROR;
	if (j->result.trouble == MAIL_NO_KEYS || j->result.trouble == MAIL_BAD_KEYS)
		return operation_fail(&j->op, BR_PEER, REASON(NO_DEVICE_WAITS));
	return device_fail_round(j, REASON_DEVICE_NOT_ADDED);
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
		(void)device_end_publishing(j);
	const bool is_large = j->grant.size > GRANT_LETTERS_MAX;
	const size_t size = grant_part(&j->grant, j->parts_sent++, j->part);
	if (size == 0 || (is_large && j->parts_sent > 1) || has_joined)
		return device_report(j, "added", j->code.key);
	if (take_owner(j) != BR_OK)
		return BR_ERROR;
	struct endpoint_contact to = op->self;
	memcpy(to.identity_key, j->code.identity, ENDPOINT_KEY_SIZE);
	memcpy(to.peer.delivery_key, j->code.key, ENDPOINT_KEY_SIZE);
	randombytes_buf(id, sizeof(id));
	j->file.memory = j->grant.data;
	randombytes_buf(&j->file.was, sizeof(j->file.was)); // no two uploads may share a key
	if (!device_begin_round(j, add_send))
		return BR_RUNNING;
	if (is_large)
		mailing_leave_file(j->round.mailing, id, &to, MAIL_GRANT_NAME, &j->file,
			j->grant.size, device_patience_ms(j));
	else
		mailing_leave_text(j->round.mailing, id, &to, 'd', (const char *)j->part, size,
			device_patience_ms(j));
	return BR_RUNNING;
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
		own_formers_add_keys(own, keys, (uint32_t)time(NULL));
	own->keys_round = 0;
}

// Lists the device before it gets the identity, so that a repeated command finishes the work.
static int add_begin(struct job *j)
{
	int code = device_demand_first(j);

	j->was_listed = device_is_listed(j, j->code.key);
	if (code == BR_OK && !device_list_add(&j->list, j->code.key))
		code = operation_fail(&j->op, BR_INVALID, REASON(TOO_MANY_DEVICES));
	if (code == BR_OK)
		code = j->returns ? device_change_account(j, serve_returning) : make_grant(j);
	if (code == BR_OK)
		code = device_change(j, list_device);
	return code == BR_OK ? (j->op.br->state.has_new_keys ? device_announce : device_publish)(
				       j, add_send)
			     : code;
}

int device_add_prepare(struct job *j, const char *code)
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

// ---- check ----

static int check_report(struct job *j)
{
	const int code = device_demand_first(j);

	return code == BR_OK ? device_report_code(j, "checked", &j->code, NULL) : code;
}

int device_check_prepare(struct job *j, const char *code)
{
	const int result = device_add_prepare(j, code);

	j->next = check_report;
	return result;
}
