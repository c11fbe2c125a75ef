// SPDX-License-Identifier: BSD-3-Clause
// Tells a further device whether the first one still lists it, and whether that one is in use.
#include "endpoint/mail/private.h"

#include <string.h>

void mail_set_devices(struct mail *m, const struct devices *devices)
{
	m->term = devices->is_further ? 0 : devices->term;
	m->devices_digest = devices_digest(devices);
	m->others = devices->others;
	if (!devices->is_further)
		return;
	m->card_delivery = m->delivery;
	blinding_secret_expand(&m->delivery, devices->seed);
	blinding_secret_public(m->self.delivery, &m->delivery);
	m->is_further = true;
}

void mail_ask_removal(struct mail *m)
{
	m->checks_prekeys |= !m->is_further && m->devices_digest != 0;
	m->listing = LISTING_ASK_VERSION;
}

static bool lists_us(const struct mail *m, const struct mail_roster *roster)
{
	return device_list_find(&roster->devices, m->self.delivery) < roster->devices.count;
}

static void label_listing(
	const struct mail *m, const struct mail_person *card, uint8_t out[static MAIL_KEY_SIZE])
{
	struct mail_person device_and_card[] = {*card, *card};

	memcpy(device_and_card[0].delivery, m->self.delivery, MAIL_KEY_SIZE);
	blake3_hash(device_and_card, sizeof(device_and_card), out);
}

// Returns the row whose number is the card's last term that has listed this device, or NULL. For a
// former card, it can also be the last term that was reported.
static struct mail_seen *find_listing(
	const struct mail *m, const struct mail_state *state, const struct mail_person *card)
{
	uint8_t label[MAIL_KEY_SIZE];

	label_listing(m, card, label);
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (memcmp(state->seens[i].relay_key, label, sizeof(label)) == 0)
			return &state->seens[i];
	return NULL;
}

static void note_listing(const struct mail *m, struct mail_state *state,
	const struct mail_person *card, uint32_t term)
{
	struct mail_seen *listing = find_listing(m, state, card);

	if (listing == NULL && (listing = mail_add_seen(state)) == NULL)
		return;
	label_listing(m, card, listing->relay_key);
	listing->number = term;
}

// Judges a list without this device. Each removal raises the term.
static enum mail_standing judge_unlisted(
	const struct mail *m, const struct mail_state *state, const struct mail_roster *roster)
{
	const struct mail_seen *listing = find_listing(m, state, &m->own_card);

	return listing != NULL && listing->number >= roster->term ? MAIL_UNLISTED : MAIL_REMOVED;
}

// Returns true, once for each term, if a former card has a later list than the present one, and
// that list lacks this device. A backup from before our keys may have taken the first place there,
// and it cannot reach us at a card that it does not know.
static bool finds_taken_former(const struct mail *m, struct mail_state *state, uint32_t term)
{
	bool is_taken = false;

	for (unsigned i = 1; i < m->ring.count; i++) {
		struct endpoint_contact former;
		card_keys_to_card(&m->ring.keys[i], &former);
		const struct mail_person card = mail_person_of(&former);
		mail_archive_recall(state, card.identity);
		const struct mail_roster *roster = mail_find_roster(state, &card);
		const struct mail_seen *listing = find_listing(m, state, &card);
		if (roster == NULL || roster->term <= term || lists_us(m, roster) ||
			(listing != NULL && listing->number >= roster->term))
			continue;
		note_listing(m, state, &card, roster->term);
		is_taken = true;
	}
	return is_taken;
}

// Reads the first device's bundle on a further device. The daily look buys no credit.
static int roster_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	const struct mail_roster *roster = mail_find_roster(state, &m->own_card);

	if (!m->is_further)
		return MAIL_NOTHING;
	if (roster == NULL || roster->checked == 0 ||
		(m->credit.is_held && mail_clock_beyond(m, roster->checked, MAIL_DAY))) {
		m->listing = LISTING_CHECKED;
	} else if (m->listing == LISTING_CHECKED) {
		return MAIL_NOTHING;
	} else if (roster->dated != 0 && !lists_us(m, roster)) { // it may have been added again
		m->listing = LISTING_ASK_BUNDLE;
	}
	return m->listing == LISTING_ASK_VERSION
		       ? mail_ask_left(m, &m->card_delivery, m->own_card.delivery,
				 services_month(mail_epoch(m)), request)
		       : mail_ask_bundle(m, m->namespace_id, &m->own_card, request);
}

// Reports only a removal. New keys that wait in our queue are no reason for the daily look's alarm.
static void listing_answer(
	struct mail *m, struct mail_state *state, unsigned status, const uint8_t *body, size_t size)
{
	struct mail_roster *roster = mail_find_roster(state, &m->own_card);
	const bool is_version = m->listing == LISTING_ASK_VERSION;
	struct services_left left;
	struct mail_taken taken;

	m->listing = LISTING_CHECKED;
	if (status != 200 || roster == NULL)
		return;
	if (is_version && services_left_parse(body, size, &left) == 0 &&
		left.version >> MAIL_TERM_SHIFT > roster->term)
		m->listing = LISTING_ASK_BUNDLE;
	if (is_version || !mail_open_bundle(m, &m->own_card, body, size, &taken))
		return;
	const uint32_t checked = roster->checked;
	(void)mail_note_roster(m, state, &m->own_card, &taken);
	roster->checked = checked;
	if (lists_us(m, roster))
		note_listing(m, state, &m->own_card, roster->term);
	else if (m->calls.standing != NULL)
		m->calls.standing(m->calls.context, judge_unlisted(m, state, roster));
}

static void roster_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct mail_taken taken;

	if (status == 0 || !whole)
		return;
	if (m->listing != LISTING_CHECKED) {
		listing_answer(m, state, status, body, size);
		return;
	}
	const bool opens = status == 200 && mail_open_bundle(m, &m->own_card, body, size, &taken);
	struct mail_roster *roster =
		mail_note_roster(m, state, &m->own_card, opens ? &taken : NULL);
	if (roster == NULL)
		return;
	const bool is_listed = lists_us(m, roster);
	const bool is_away = (opens && (taken.bundle.flags & BUNDLE_STANDS_IN) != 0) ||
			     mail_clock_beyond(m, roster->dated, MAIL_FIRST_AWAY_DAYS * MAIL_DAY);
	if (is_listed)
		note_listing(m, state, &m->own_card, roster->term);
	if (is_listed && is_away)
		m->stand_ins_left = MAIL_MONTHS;
	if (m->calls.standing == NULL || m->is_at_former)
		return;
	if (opens && is_listed && (taken.bundle.flags & BUNDLE_IS_FORMER) != 0)
		m->calls.standing(m->calls.context, MAIL_KEYS_MISSED);
	else if (!opens || !is_listed || is_away)
		m->calls.standing(m->calls.context,
			opens && !is_listed ? judge_unlisted(m, state, roster) : MAIL_FIRST_AWAY);
	else
		m->calls.standing(m->calls.context, MAIL_LISTED);
	if (opens && is_listed && finds_taken_former(m, state, roster->term))
		m->calls.standing(m->calls.context, MAIL_FORMER_TAKEN);
}

const struct mail_work mail_work_roster = {.next = roster_next, .answer = roster_answer};
