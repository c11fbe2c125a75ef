// SPDX-License-Identifier: BSD-3-Clause
// Repeats lasting updates until they are confirmed (docs/users/accounts.md#long-absences). See
// updates.h.
//
// A repetition is made from the present state. So a removed contact, device or room ends it.
#include "endpoint/account/contacts_keys.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/client/identity/updates.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/store/rooms.h"
#include "endpoint/mail/mail_lapse.h"

#include <stdlib.h>

// Returns the `since` of the own devices' lapsed updates of this kind, or 0 if there are none.
static uint32_t own_since(
	const struct own_account *own, const struct mail_lapses *lapses, uint8_t kind)
{
	uint32_t since = 0;

	for (size_t i = 0; own->record.count > 0 && i < lapses->count; i++) {
		const struct mail_lapse *lapse = &lapses->all[i];
		if (lapse->kind == kind && keyring_find(&own->ring, lapse->identity) != NULL &&
			(since == 0 || lapse->since < since))
			since = lapse->since;
	}
	return since;
}

static bool add_for_contact(struct mailing *g, const struct own_account *own,
	const struct rooms *rooms, const struct mail_lapse *lapse)
{
	const struct contacts_entry *entry =
		contacts_find_account(rooms->contacts, lapse->identity);
	const struct letter_content move = updates_move();

	if (entry == NULL)
		return true;
	if (lapse->kind == 'g')
		return updates_repeat_rooms(g, own, rooms, entry, lapse->since);
	return lapse->kind != 'm' || !updates_may_know_card(g, rooms->contacts, entry) ||
	       updates_add_for_contact(g, entry, &move, lapse->since);
}

static bool add_moves_and_rooms(
	struct mailing *g, const struct own_account *own, const struct mail_lapses *lapses)
{
	const struct letter_content move = updates_move();
	struct rooms rooms;

	if (mail_file_open(&g->file) != 0)
		return false;
	const int code = rooms_open(&rooms, g->op, false);
	bool is_added = code == BR_OK;
	if (is_added && own_since(own, lapses, 'm') != 0)
		is_added = updates_add_for_devices(g, own, &move, 0);
	if (is_added && own_since(own, lapses, 'g') != 0)
		is_added = updates_repeat_rooms(g, own, &rooms, NULL, 0);
	for (size_t i = 0; is_added && i < lapses->count; i++)
		if (lapses->all[i].is_first)
			is_added = add_for_contact(g, own, &rooms, &lapses->all[i]) &&
				   updates_make_room(g);
	(void)rooms_close(&rooms, code);
	return g->file.state.store != NULL && mail_file_close(&g->file) == 0 && is_added;
}

static bool repeat(struct mailing *g, const struct mail_lapses *lapses)
{
	struct own_account own;

	if (!updates_load(g, NULL, &own))
		return false;
	const uint32_t unshared = own_since(&own, lapses, 's');
	const bool is_told = add_moves_and_rooms(g, &own, lapses) &&
			     (unshared == 0 || updates_share_contacts(g, &own, unshared));
	own_account_wipe(&own);
	return is_told;
}

void updates_repeat_lapsed(struct mailing *g)
{
	struct mail_lapses lapses;

	if (mail_file_read(&g->file) != 0)
		return;
	const int found = mail_lapses_find(&g->file.state, &lapses);
	if (mail_file_close(&g->file) == 0 && found > 0 && repeat(g, &lapses) &&
		mail_file_open(&g->file) == 0) {
		mail_lapses_end(&g->file.state, &lapses);
		(void)mail_file_close(&g->file);
	}
	free(lapses.all);
}
