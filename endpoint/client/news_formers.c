// SPDX-License-Identifier: BSD-3-Clause
// Reads the relays that the user has left. See news.h.
//
// Senders stop when the prekeys there have expired. So reading outlasts the last upload by the life
// of prekeys, and by that of the last letter.
#include "endpoint/client/mailing_visit.h"

#include <time.h>

enum { DAY_S = 86400, UPLOAD_S = 90 * DAY_S, READ_S = UPLOAD_S + 91 * DAY_S };
enum { PAUSE_MIN_S = 60, PAUSE_REACHED_S = 3600 };

static uint32_t since(uint32_t then)
{
	const uint32_t now = (uint32_t)time(NULL);

	return now > then ? now - then : 0;
}

static void note_visit(struct own_account *own, const void *context)
{
	const struct mailing *g = context;
	struct own_former *former = &own->formers[g->news.formers_left];
	const uint32_t now = (uint32_t)time(NULL);
	const uint32_t most = g->patience.reached ? PAUSE_REACHED_S : DAY_S;

	if (g->news.formers_left >= own->former_count)
		return;
	if (g->inbox.shown > g->news.shown)
		former->used = now;
	if (!g->news.former_failed)
		former->failed = former->retry = 0;
	else if (former->failed == 0)
		former->failed = now;
	const uint32_t pause = PAUSE_MIN_S + since(former->failed);
	if (former->failed != 0)
		former->retry = now + (pause < most ? pause : most);
	if (since(former->used) > READ_S)
		own_account_drop_former(own, g->news.formers_left);
}

static void end_former(struct mailing *g, struct own_account *own)
{
	const struct own_former *former = &own->formers[g->news.formers_left];
	char error[RECORD_ERROR_SIZE];

	if (g->news.former_failed || former->failed != 0 || g->inbox.shown > g->news.shown ||
		since(former->used) > READ_S)
		(void)operation_check_storage(g->op,
			own_account_change(
				own, g->op->storage, (uint32_t)time(NULL), note_visit, g, error),
			error);
}

bool news_plan_former(struct mailing *g)
{
	const uint32_t now = (uint32_t)time(NULL);
	const bool was_at_former = g->news.is_at_former;
	struct endpoint_contact card;
	struct own_account own;

	g->news.is_at_former = false;
	if ((!was_at_former && g->news.formers_left == 0) || !news_load(g, NULL, &own))
		return false;
	if (was_at_former)
		end_former(g, &own);
	own_account_wipe(&own);
	while (!g->news.is_at_former && g->news.formers_left > 0) {
		const struct own_former *former = &own.formers[--g->news.formers_left];
		if ((former->retry > now && former->retry <= now + DAY_S) ||
			endpoint_contact_parse(former->card, &card) != 0)
			continue;
		mail_plan_add_former(
			&g->plan, &card, since(former->used) < UPLOAD_S ? MAIL_FORMER : MAIL_LEFT);
		g->news.is_at_former = true;
		g->news.had_failed = former->failed != 0;
	}
	g->news.former_failed = false;
	g->news.shown = g->inbox.shown;
	return g->news.is_at_former;
}
