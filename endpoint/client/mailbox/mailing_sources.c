// SPDX-License-Identifier: BSD-3-Clause
// Chooses the relays of mailing_download. A file lies where its letter was, also after a move.
#include "endpoint/client/mailbox/mailing_dialog.h"

#include <string.h>

static bool may_have_file(struct mailing *g, const struct endpoint_contact_relay *relay)
{
	bool has = false;

	if (mail_file_read(&g->file) != 0)
		return false;
	for (uint32_t i = 0; i < g->file.state.incoming_count && !has; i++) {
		const struct mail_incoming *file = &g->file.state.incomings[i];
		has = mail_inbox_wants(&g->inbox, file) &&
		      (!relay->has_key || memcmp(relay->key, file->relay_key, MAIL_KEY_SIZE) == 0);
	}
	return mail_file_close(&g->file) == 0 && has;
}

void mailing_plan_source(struct mailing *g)
{
	struct mail_plan *plan = &g->plan;
	struct endpoint_contact card;
	struct own_account own;

	mail_plan_clear(plan);
	g->updates.is_at_former = false;
	for (; plan->count == 0 && g->next_source < plan->own_count; g->next_source++)
		if (may_have_file(g, &plan->own[g->next_source]))
			plan->dialogs[plan->count++] =
				(struct plan_dialog){MAIL_FILES, PLAN_OWN, g->next_source, 0};
	if (plan->count > 0 || !g->handlers->load_account(g, NULL, &own))
		return;
	while (plan->count == 0 && g->next_source < plan->own_count + own.former_count) {
		const struct own_former *former = &own.formers[g->next_source++ - plan->own_count];
		if (endpoint_contact_parse(former->card, &card) == 0 &&
			mail_plan_find_own(plan, card.relays) == plan->own_count &&
			may_have_file(g, card.relays))
			mail_plan_add_former(plan, &card, MAIL_FILES);
	}
	g->updates.is_at_former = plan->count > 0;
	own_account_wipe(&own);
}
