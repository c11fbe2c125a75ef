// SPDX-License-Identifier: BSD-3-Clause
// Makes and ends the protocol core for letters (struct mail), once for each dialog with a relay.
// The core holds the user's secret keys, so it lives no longer than the dialog.
#include "endpoint/client/mailbox/mailing_dialog.h"

#include "endpoint/client/base/private.h"
#include "endpoint/client/relay/token_file.h"
#include "lib/wire/native.h"

#include <string.h>

void mailing_end_core(struct mailing *g)
{
	mail_inbox_end(&g->inbox);
	mail_store_keep_copy(&g->file.store, false);
	mail_free(g->mail);
	g->mail = NULL;
}

static bool read_sent(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	const struct mail_inbox *inbox = context;

	if (inbox->sent->memory == NULL)
		return sent_file_read(inbox->sent, offset, out, size);
	memcpy(out, inbox->sent->memory + offset, size);
	return true;
}

// Returns true if a relay of ours has said that it admits by token. It may not have got one yet.
static bool own_wants_tokens(const struct mailing *g)
{
	for (size_t i = 0; i < g->plan.own_count; i++)
		if (g->credits[i].admission == NATIVE_ADMISSION_TOKEN)
			return true;
	return false;
}

// Returns a number that changes with all that the first device's bundles tell.
static uint32_t digest_of(const struct identity *identity)
{
	uint32_t card = 0;

	if (!identity->devices.is_further)
		memcpy(&card, identity->namespace_id, sizeof(card));
	return devices_digest(&identity->devices) + card;
}

// Makes the core with the keys of the dialog's mailbox.
static void create_core(
	struct mailing *g, struct identity *identity, const struct mail_calls *calls)
{
	const struct card_keys *keys = NULL;
	struct own_account own;

	memcpy(g->inbox.own_key, g->op->br->state.card.identity_key, MAIL_KEY_SIZE);
	// Another program may have replaced the keys, and a letter needs their record.
	if ((g->op->br->state.has_new_keys || g->name_job != NULL) &&
		g->handlers->load_account(g, identity, &own))
		keys = keyring_find(&own.ring, g->updates.is_at_former
						       ? g->plan.to.identity_key
						       : own.ring.keys[0].identity_key);
	if (keys != NULL) {
		card_keys_write(keys, identity);
		memcpy(g->inbox.own_key, keys->identity_key, MAIL_KEY_SIZE);
	}
	g->mail = mail_create(&(struct mail_owner){.namespace_id = identity->namespace_id,
				      .identity_seed = identity->identity_seed,
				      .delivery_seed = identity->delivery_seed},
		calls);
	if (keys != NULL && g->name_job != NULL)
		g->handlers->guard_name(g, &own);
	if (g->mail != NULL && keys != NULL)
		mail_set_keyring(g->mail, &own.ring);
	own_account_wipe(&own);
}

bool mailing_begin_core(struct mailing *g)
{
	struct mail_calls calls = mail_inbox_calls(&g->inbox);
	struct identity identity;

	if (g->mail != NULL)
		return true;
	if (operation_identity(g->op, &identity) != BR_OK)
		return false;
	calls.read_sent = read_sent;
	if (g->op->settings.tokens != NULL && (g->at_own || !own_wants_tokens(g))) {
		calls.token = g->at_own ? token_file_take : token_file_take_foreign;
		calls.token_context = g->op;
	}
	g->devices = digest_of(&identity);
	create_core(g, &identity, &calls);
	if (g->mail != NULL)
		mail_set_devices(g->mail, &identity.devices);
	identity_wipe(&identity);
	if (g->mail == NULL)
		return false;
	mail_use_memo(g->mail, &g->op->br->memo);
	g->handlers->set_record(g);
	if (g->announces || g->peeks)
		mail_skip_fetching(g->mail, g->peeks);
	if (g->updates.is_at_former)
		return true;
	mail_wait(g->mail, g->wait_s);
	g->wait_s = 0;
	if (!g->leaving || g->sealed || g->name_job != NULL || g->waking.goal == WAKING_RING)
		return true;
	mail_store_keep_copy(&g->file.store, g->text != NULL);
	if (g->text != NULL)
		mail_post_data(g->mail, g->kind, g->text, (size_t)g->size);
	else
		mail_post_file(g->mail, g->name, g->size, g->identity);
	if (g->text == NULL && g->inbox.sent->memory == NULL && g->op->settings.media_type != NULL)
		mail_post_type(g->mail, g->op->settings.media_type);
	mail_post_id(g->mail, g->result.id);
	return true;
}

bool mailing_drop_outdated_core(struct mailing *g)
{
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;
	const bool is_outdated = mailing_dialog(g)->place != MAIL_CONTACT && !g->downloads &&
				 identity_read(&identity, g->op->storage, error) == 0 &&
				 digest_of(&identity) != g->devices;

	identity_wipe(&identity);
	if (is_outdated)
		mailing_end_core(g);
	return is_outdated;
}

void mailing_end_post(struct mailing *g)
{
	enum mail_sent_state outcome = MAIL_UNSURE;

	if (!g->leaving || g->sealed || g->name_job != NULL || g->mail == NULL ||
		mail_is_posting(g->mail))
		return;
	if (mail_posted_expiry(g->mail) != 0) {
		outcome = MAIL_STORED;
	} else if (mail_file_read(&g->file) == 0) {
		const bool recorded = mail_post_is_recorded(g->mail, &g->file.state);
		if (mail_file_close(&g->file) == 0 && !recorded)
			return;
	}
	if (outcome != MAIL_STORED && mail_file_open(&g->file) == 0) {
		outcome = mail_post_end(g->mail, &g->file.state);
		if (mail_file_close(&g->file) != 0)
			outcome = MAIL_UNSURE;
	}
	const bool tries_other = outcome == MAIL_UNSURE && mail_trouble(g->mail) == MAIL_FLOODED &&
				 g->text != NULL && mail_plan_has_other(&g->plan);
	g->sealed = outcome != MAIL_REFUSED && !tries_other;
	g->result.kept_until = mail_posted_expiry(g->mail);
	g->result.unsure = outcome == MAIL_UNSURE;
}
