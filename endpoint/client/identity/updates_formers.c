// SPDX-License-Identifier: BSD-3-Clause
// Reads the relays that the user has left, and the cards with replaced keys. See updates.h.
//
// Senders stop when the prekeys there have expired. So reading outlasts the last upload by the life
// of prekeys, and by that of the last letter.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"

#include <time.h>

enum { DAY_S = 86400, LEFT_S = 90 * DAY_S, READ_S = 91 * DAY_S };
enum { PAUSE_MIN_S = 60, PAUSE_REACHED_S = 3600 };

static uint32_t since(uint32_t then)
{
	const uint32_t now = (uint32_t)time(NULL);

	return now > then ? now - then : 0;
}

static void note_dialog(struct own_account *own, const void *context)
{
	const struct mailing *g = context;
	struct own_former *former = &own->formers[g->updates.formers_left];
	const uint32_t now = (uint32_t)time(NULL);
	const uint32_t most = g->patience.reached ? PAUSE_REACHED_S : DAY_S;

	if (g->updates.formers_left >= own->former_count)
		return;
	former->is_taken = g->updates.is_displaced;
	if (g->inbox.shown > g->updates.shown || g->updates.is_needed)
		former->used = now;
	if (!g->updates.former_failed)
		former->failed = former->retry = 0;
	else if (former->failed == 0)
		former->failed = now;
	const uint32_t pause = PAUSE_MIN_S + since(former->failed);
	if (former->failed != 0)
		former->retry = now + (pause < most ? pause : most);
	if (g->updates.is_last_dialog && former->used != now)
		own_formers_drop(own, g->updates.formers_left);
}

static void end_former(struct mailing *g, struct own_account *own)
{
	const struct own_former *former = &own->formers[g->updates.formers_left];

	if (g->updates.is_displaced && (!former->is_taken || g->announces))
		operation_emit_reason(g->op, BR_NOTICE, NULL, REASON(FORMER_CARD_TAKEN));
	if (g->updates.former_failed || former->failed != 0 || g->inbox.shown > g->updates.shown ||
		g->updates.is_needed || g->updates.is_displaced != former->is_taken ||
		g->updates.is_last_dialog)
		(void)operation_change_account(g->op, own, note_dialog, g);
}

// Returns true if a contact with a released program may still use these keys.
static bool is_needed(struct mailing *g, const struct keyring *ring, const struct card_keys *keys)
{
	const struct contacts *book;
	bool needs = operation_contacts(g->op, &book) != BR_OK;

	for (size_t i = 0; !needs && i < book->count; i++) {
		const struct contacts_entry *entry = &book->entries[i];
		needs = !entry->blocked && !contacts_is_follower(book, entry->identity_key) &&
			contacts_known_keys(book, entry->identity_key, ring) == keys;
	}
	contacts_release(book);
	return needs;
}

// Returns true if a further device has not confirmed the new card, and so fetches at a former one.
static bool awaits_device(struct mailing *g, const struct own_account *own)
{
	struct mail_person device = mail_person_of(&g->op->br->state.card);
	bool awaits = false;

	if (!g->op->br->state.has_devices || own->record.count == 0 ||
		mail_file_read(&g->file) != 0)
		return false;
	const struct device_list *devices = &account_record_last(&own->record)->devices;
	for (unsigned i = 0; !awaits && i < devices->count; i++) {
		memcpy(device.delivery, devices->keys[i], MAIL_KEY_SIZE);
		awaits = mail_move_is_unconfirmed(&g->file.state, &device);
	}
	(void)mail_file_close(&g->file);
	return awaits;
}

// Returns false if the mailbox gets no dialog now.
static bool plan(struct mailing *g, const struct own_account *own, const struct own_former *former)
{
	const uint32_t now = (uint32_t)time(NULL);
	struct endpoint_contact card;

	if (endpoint_contact_parse(former->card, &card) != 0)
		return false;
	const struct card_keys *keys = keyring_find(&own->ring, card.identity_key);
	const bool is_own = mail_plan_find_own(&g->plan, card.relays) < g->plan.own_count;
	if (keys == NULL || (!is_own && former->retry > now && former->retry <= now + DAY_S))
		return false;
	g->updates.is_needed =
		is_own && since(former->used) > OWN_SERVED_S / 2 && is_needed(g, &own->ring, keys);
	// The record "waking" has room for two cards, and released programs know the oldest.
	g->updates.wakes_former =
		is_own && own_formers_served(own, now) >> (keys - own->ring.keys) == 1;
	g->updates.had_failed = former->failed != 0;
	enum mail_place place = is_own ? MAIL_FORMER_KEYS : MAIL_FORMER;
	const uint32_t served_s = is_own ? OWN_SERVED_S : LEFT_S;
	if (since(former->used) >= served_s && former->failed == 0 && awaits_device(g, own))
		g->updates.is_needed = true;
	g->updates.is_last_dialog = since(former->used) > served_s + READ_S;
	if (since(former->used) >= served_s && !g->updates.is_needed)
		place = MAIL_LEFT;
	mail_plan_add_former(&g->plan, &card, place);
	return true;
}

bool updates_plan_former(struct mailing *g)
{
	const bool was_at_former = g->updates.is_at_former;
	struct own_account own;

	g->updates.is_at_former = false;
	if ((!was_at_former && g->updates.formers_left == 0) || !updates_load(g, NULL, &own))
		return false;
	if (was_at_former)
		end_former(g, &own);
	while (!g->updates.is_at_former && g->updates.formers_left > 0)
		g->updates.is_at_former = plan(g, &own, &own.formers[--g->updates.formers_left]);
	own_account_wipe(&own);
	g->updates.former_failed = g->updates.is_displaced = false;
	g->updates.shown = g->inbox.shown;
	return g->updates.is_at_former;
}
