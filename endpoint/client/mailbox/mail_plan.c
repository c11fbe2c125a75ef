// SPDX-License-Identifier: BSD-3-Clause
// See mail_plan.h.
#include "endpoint/client/mailbox/mail_plan.h"

#include "endpoint/contact/contact_address.h"

#include <string.h>

void mail_plan_clear(struct mail_plan *plan)
{
	plan->at = plan->count = 0;
	plan->has_postponed = false;
	memset(plan->is_settled, 0, sizeof(plan->is_settled));
	memset(plan->was_silent, 0, sizeof(plan->was_silent));
}

void mail_plan_add_own(struct mail_plan *plan, enum mail_place place)
{
	for (unsigned own = 0; own < plan->own_count; own++)
		plan->dialogs[plan->count++] = (struct plan_dialog){place, PLAN_OWN, own, 0};
}

unsigned mail_plan_find_own(
	const struct mail_plan *plan, const struct endpoint_contact_relay *relay)
{
	unsigned own = 0;

	while (own < plan->own_count && !contact_same_relay(&plan->own[own], relay))
		own++;
	return own;
}

void mail_plan_add_former(
	struct mail_plan *plan, const struct endpoint_contact *card, enum mail_place place)
{
	const unsigned own = mail_plan_find_own(plan, card->relays);

	plan->to = *card;
	plan->dialogs[plan->count++] = own < plan->own_count
					       ? (struct plan_dialog){place, PLAN_OWN, own, 0}
					       : (struct plan_dialog){place, PLAN_DIRECT, 0, 0};
}

static void add(struct mail_plan *plan, enum plan_way way, unsigned own, unsigned its)
{
	plan->dialogs[plan->count++] = (struct plan_dialog){MAIL_CONTACT, way, own, its};
}

static void add_relay(struct mail_plan *plan, enum plan_way way, unsigned its)
{
	const struct endpoint_contact_relay *relay = &plan->to.relays[its];
	for (unsigned own = 0; own < plan->own_count && !plan->is_hidden; own++) {
		if (!contact_same_relay(&plan->own[own], relay))
			continue;
		if (way == PLAN_FORWARDED)
			add(plan, PLAN_OWN, own, its);
		return;
	}
	if (way == PLAN_DIRECT)
		add(plan, way, 0, its);
	for (unsigned own = 0; own < plan->own_count && way != PLAN_DIRECT && relay->has_key; own++)
		add(plan, way, own, its);
}

bool mail_plan_add_contact(
	struct mail_plan *plan, const struct endpoint_contact *to, enum privacy privacy)
{
	const unsigned before = plan->count;
	const enum plan_way last =
		exposure_allows(privacy, EXPOSURE_ITS_RELAY) ? PLAN_RETRIED : PLAN_FORWARDED;
	plan->to = *to;
	plan->is_hidden = !exposure_allows(privacy, EXPOSURE_OWN_RELAY);
	for (enum plan_way way = PLAN_FORWARDED; way <= last; way++)
		for (unsigned its = 0; its < to->relay_count; its++)
			add_relay(plan, way, its);
	return plan->count > before;
}

unsigned mail_plan_next(const struct mail_plan *plan)
{
	for (unsigned at = plan->at + 1; at < plan->count; at++) {
		const struct plan_dialog *dialog = &plan->dialogs[at];
		if (dialog->way != PLAN_DIRECT && plan->is_down[dialog->own])
			continue;
		if (dialog->place != MAIL_CONTACT ||
			(!plan->is_settled[dialog->its] &&
				(dialog->way != PLAN_RETRIED ||
					plan->was_silent[dialog->own][dialog->its])))
			return at;
	}
	return plan->count;
}

bool mail_plan_has_other(const struct mail_plan *plan)
{
	const unsigned next = mail_plan_next(plan);
	return next < plan->count && plan->dialogs[next].place == plan->dialogs[plan->at].place;
}

const struct endpoint_contact_relay *mail_plan_relay(const struct mail_plan *plan)
{
	const struct plan_dialog *dialog = &plan->dialogs[plan->at];
	return dialog->way == PLAN_DIRECT ? &plan->to.relays[dialog->its] : &plan->own[dialog->own];
}

bool mail_plan_postpone(struct mail_plan *plan)
{
	const struct plan_dialog current = plan->dialogs[plan->at];
	unsigned last = plan->at;
	for (unsigned at = last + 1; at < plan->count; at++) {
		const struct plan_dialog *dialog = &plan->dialogs[at];
		if (dialog->place == MAIL_CONTACT && dialog->its > current.its &&
			!plan->is_settled[dialog->its] &&
			(dialog->way <= PLAN_FORWARDED || dialog->way == current.way))
			last = at;
	}
	if (last == plan->at || plan->has_postponed)
		return false;
	// Each dialog with this relay up to there changes places with one of the other relay.
	for (unsigned at = plan->at; at < last && plan->dialogs[at].its == current.its &&
				     plan->dialogs[last].its != current.its;
		at++, last--) {
		const struct plan_dialog moved = plan->dialogs[at];
		plan->dialogs[at] = plan->dialogs[last];
		plan->dialogs[last] = moved;
	}
	plan->has_postponed = true;
	return true;
}
