// SPDX-License-Identifier: BSD-3-Clause
// Sends the account's record and its updates: moves, and changes for the user's other devices.
//
// An update enters the outbox like a device's copy: unlisted, and due for its first letter. So it
// is sent again until its receipt, holds up no text, and waits for a recipient that can read it.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

enum { PAUSE_MIN = 60, EAGER_S = 180 * MAIL_DAY };

void mail_set_record(struct mail *m, const uint8_t *record, size_t size, size_t extra)
{
	m->record = record;
	m->record_size = (uint16_t)size;
	m->record_extra = (uint16_t)extra;
}

void mail_show_record(struct mail *m)
{
	m->shows_record = true;
}

void mail_attach_record(const struct mail *m, struct letter_content *content)
{
	const bool is_answer = content->kind == 'r' || content->kind == 'a';
	const size_t room = is_answer ? services_letter_size[1] : SERVICES_LETTER_MAX;

	// The card names our relay, which a hidden letter keeps from its recipient.
	if (m->hops == 2 && !m->shows_record && !is_answer &&
		(!letter_is_update(content->kind) || content->kind == 'g'))
		return;
	if (LETTER_FORMAT_2_OVERHEAD + content->size + m->record_size > room)
		return;
	content->record = m->record;
	content->record_size = m->record_size;
	if (letter_is_message(content->kind) &&
		LETTER_FORMAT_2_OVERHEAD + content->size + m->record_size + m->record_extra <= room)
		content->record_size += m->record_extra;
}

bool mail_add_update(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content, uint32_t since)
{
	struct mail_sent *sent = mail_add_sent(state);

	if (sent == NULL)
		return false;
	*sent = (struct mail_sent){.to = *to,
		.kind = content->kind,
		.state = MAIL_STORED,
		.time = content->time,
		.expiry = content->time + MAIL_COPY_LIFE,
		.since = since,
		.is_unlisted = true};
	randombytes_buf(sent->id, MAIL_ID_SIZE);
	memcpy(sent->letter, sent->id, MAIL_ID_SIZE);
	return mail_sent_keep_copy(sent, content->data, (uint16_t)content->size);
}

bool mail_move_is_unconfirmed(struct mail_state *state, const struct mail_person *to)
{
	struct mail_walk walk;
	const struct mail_sent *sent = mail_cursors_seek(state, to, MAIL_SEARCH_OPEN, 0, &walk);

	while (sent != NULL && sent->kind != 'm')
		sent = mail_cursors_next(state, to, MAIL_SEARCH_OPEN, 0, &walk);
	return sent != NULL;
}

struct mail_sent *mail_update_find_unsent(
	const struct mail *m, struct mail_state *state, struct mail_walk *walk)
{
	struct mail_sent *sent = mail_cursors_seek(state, &m->person, MAIL_SEARCH_OPEN, 0, walk);

	while (sent != NULL && (sent->kind != 'k' || sent->letters > 0 || sent->copy == NULL))
		sent = mail_cursors_next(state, &m->person, MAIL_SEARCH_OPEN, 0, walk);
	return sent;
}

bool mail_update_is_query(const struct mail_sent *sent)
{
	return sent->kind == 'm' && sent->copy != NULL && sent->copy_size == 1 &&
	       sent->copy[0] == LETTER_QUERY;
}

bool mail_update_is_old(const struct mail_sent *sent)
{
	return sent->since != 0 && sent->time > sent->since + EAGER_S;
}

bool mail_update_is_tried_once(const struct mail_sent *sent)
{
	return letter_is_for_contacts(sent->kind) && mail_update_is_old(sent);
}

void mail_postpone_updates(struct mail_state *state, const struct mail_person *to, uint32_t now)
{
	struct mail_walk walk;

	for (struct mail_sent *sent = mail_cursors_seek(state, to, MAIL_SEARCH_DUE, now, &walk);
		sent != NULL; sent = mail_cursors_next(state, to, MAIL_SEARCH_DUE, now, &walk)) {
		if (!letter_is_for_contacts(sent->kind))
			continue;
		sent->next = now + PAUSE_MIN +
			     (now - sent->time < MAIL_DAY ? now - sent->time : MAIL_DAY);
		if (mail_update_is_tried_once(sent))
			sent->next = MAIL_NEVER;
		state->changed = true;
	}
}

bool mail_note_devices(
	struct mail_state *state, const struct mail_person *card, const struct device_list *devices)
{
	mail_archive_recall(state, card->identity);
	struct mail_roster *roster = mail_find_roster(state, card);

	if (roster == NULL && (roster = mail_add_roster(state)) == NULL)
		return false;
	roster->card = *card;
	roster->devices = *devices;
	state->changed = true;
	return true;
}
