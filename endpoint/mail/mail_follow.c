// SPDX-License-Identifier: BSD-3-Clause
// Adapts the outbox to replaced keys: a contact's, or our own.
//
// A removed device can empty the former card's queue, and contacts refuse letters of former keys.
// So each unconfirmed message is sent again. Its id stays, and the reader drops a repeat.
#include "endpoint/mail/private.h"

#include "lib/crypto/derive.h"

#include <string.h>

// Drops the message's sealed letter, and makes the next dialog seal another.
static void seal_again(struct mail_state *state, struct mail_sent *sent)
{
	const uint32_t at = mail_find_outgoing(state, sent->letter);

	state->changed = true;
	if (at < state->outgoing_count)
		mail_remove_outgoing(state, at);
	if (sent->copy == NULL)
		return;
	if (sent->state == MAIL_UNSURE)
		sent->state = MAIL_QUEUED;
	sent->prekey = sent->next = 0;
}

static void sweep(struct mail_state *state,
	void (*change)(void *context, struct mail_state *state, struct mail_state *part),
	void *context)
{
	if (state->store != NULL && state->pages > 0)
		(void)mail_store_sweep(state, change, context);
	change(context, state, state);
}

// ---- a contact's keys ----

static bool is_former(const struct mail_successor *s, const struct mail_person *person)
{
	for (unsigned i = 0; i < s->count; i++)
		if (memcmp(person->identity, s->formers[i], MAIL_KEY_SIZE) == 0)
			return true;
	return false;
}

// A further device keeps its key. The copies of a removed one expire, because no list names it.
static void readdress(void *context, struct mail_state *state, struct mail_state *part)
{
	const struct mail_successor *s = context;

	for (uint32_t i = 0; i < part->sent_count; i++) {
		struct mail_sent *sent = &part->sents[i];
		if (!is_former(s, &sent->to))
			continue;
		memcpy(sent->to.identity, s->card.identity, MAIL_KEY_SIZE);
		if (!sent->is_unlisted || letter_is_for_contacts(sent->kind))
			sent->to = s->card;
		seal_again(state, sent);
		part->changed = true;
	}
}

static void follow_writer(const struct mail_successor *s, struct mail_person *person)
{
	if (!is_former(s, person))
		return;
	memcpy(person->identity, s->card.identity, MAIL_KEY_SIZE);
	if (device_list_find(&s->devices, person->delivery) == s->devices.count)
		*person = s->card;
}

void mail_follow(const struct mail *m, struct mail_state *state, struct mail_successor *s)
{
	uint8_t id[BLAKE3_HASH_LENGTH];

	if (s->count == 0 || !s->is_contact)
		return;
	// The contacts are written first, so the state itself has to tell whether it has followed.
	DERIVE(id, sizeof(id), "Blindrelay 2026-12 followed", {&s->card, sizeof(s->card)});
	if (mail_was_read(state, id)) {
		readdress(s, state, state); // a message may have been on its way then
		return;
	}
	mail_archive_recall(state, s->card.identity);
	if (s->devices.count > 0 && mail_find_roster(state, &s->card) == NULL)
		(void)mail_note_devices(state, &s->card, &s->devices);
	sweep(state, readdress, s);
	for (uint32_t i = 0; i < state->owed_count; i++)
		follow_writer(s, &state->oweds[i].to);
	for (uint32_t i = 0; i < state->incoming_count; i++)
		follow_writer(s, &state->incomings[i].from);
	mail_remember_letter(m, state, id);
	mail_prekeys_outdate_backups(m, state); // they would trust the removed device
}

// ---- our own keys ----

static void repeat(void *since, struct mail_state *state, struct mail_state *part)
{
	for (uint32_t i = 0; i < part->sent_count; i++) {
		struct mail_sent *sent = &part->sents[i];
		if (sent->copy != NULL && !letter_is_update(sent->kind) &&
			sent->time >= *(const uint32_t *)since) {
			seal_again(state, sent);
			part->changed = true;
		}
	}
}

void mail_repeat_since(struct mail_state *state, uint32_t since)
{
	sweep(state, repeat, &since);
}

static void abandon(void *unused, struct mail_state *state, struct mail_state *part)
{
	(void)unused;
	for (uint32_t i = 0; i < part->sent_count; i++) {
		mail_sent_wipe_copy(&part->sents[i]);
		seal_again(state, &part->sents[i]);
		part->changed = true;
	}
}

void mail_abandon_all(struct mail_state *state)
{
	sweep(state, abandon, NULL);
}

void mail_set_keyring(struct mail *m, const struct keyring *ring)
{
	m->ring = *ring;
}

const uint8_t *mail_choose_sender(
	const struct mail *m, const struct letter_content *content, struct letter_sender *out)
{
	const struct card_keys *keys = NULL;
	struct mail_person card = m->is_further ? m->own_card : m->self;

	if (m->ring.count > 1 && !m->is_at_former && m->calls.own_keys != NULL)
		keys = m->calls.own_keys(
			m->calls.context, &m->ring, m->card.identity, content->record_size > 0);
	if (keys != NULL) {
		struct endpoint_contact shown;
		card_keys_to_card(keys, &shown);
		card = mail_person_of(&shown);
	}
	memcpy(out->identity, card.identity, MAIL_KEY_SIZE);
	// The receipt goes to this key.
	memcpy(out->delivery, m->is_further ? m->self.delivery : card.delivery, MAIL_KEY_SIZE);
	return keys != NULL ? keys->identity_seed : m->identity_seed;
}
