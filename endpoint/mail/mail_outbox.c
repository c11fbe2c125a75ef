// SPDX-License-Identifier: BSD-3-Clause
// Keeps each sent message until its receipt, and decides when it is sent again.
//
// A contact uploads a new prekey after a reinstallation, a rollback and a lost store, and each
// week while it fetches letters. So a new prekey without a receipt means that the letter or the
// receipt may be lost. The same prekey means that the letter still waits.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

enum {
	COPY_LIFE = 30 * MAIL_DAY,
	COPIES_MAX = 16 << 20, // bytes; the state is written whole
	LETTERS_MAX = 16,      // of one message
	NO_KEYS_PAUSE = 3600,
};

static bool is_open(const struct mail_sent *sent)
{
	return sent->state == MAIL_UNSURE || sent->state == MAIL_STORED;
}

static uint32_t expiry(const struct mail *m)
{
	const uint64_t time = m->now + (uint64_t)m->epochs * m->epoch_seconds;

	return time < UINT32_MAX ? (uint32_t)time : UINT32_MAX;
}

// Doubles the pause with the message's age, because each check uses up a one-time key.
static uint32_t next_check(const struct mail *m, const struct mail_sent *sent)
{
	const uint32_t age = m->now > sent->time + MAIL_DAY ? m->now - sent->time : MAIL_DAY;

	return m->now + (age < MAIL_PAUSE_MAX ? age : MAIL_PAUSE_MAX);
}

uint32_t mail_find_outgoing(const struct mail_state *state, const uint8_t *letter_id)
{
	uint32_t at = 0;

	while (at < state->outgoing_count &&
		memcmp(state->outgoings[at].id, letter_id, MAIL_ID_SIZE) != 0)
		at++;
	return at;
}

// Gives a message its outcome. No letter with it leaves afterwards.
static void settle(struct mail_state *state, struct mail_sent *sent, enum mail_sent_state outcome)
{
	const uint32_t at = mail_find_outgoing(state, sent->letter);

	if (at < state->outgoing_count)
		mail_remove_outgoing(state, at);
	mail_sent_wipe_copy(sent);
	sent->state = (uint8_t)outcome;
	state->changed = true;
}

// ---- the posted message ----

struct mail_sent *mail_outbox_find(
	const struct mail *m, struct mail_state *state, const uint8_t *id)
{
	for (uint32_t i = state->sent_count; i-- > 0;)
		if (memcmp(state->sents[i].id, id, MAIL_ID_SIZE) == 0 &&
			mail_same_person(&state->sents[i].to, &m->person))
			return &state->sents[i];
	return NULL;
}

// Removes the oldest settled message from a full table, or else gives up the oldest one.
static void make_room(const struct mail *m, struct mail_state *state)
{
	uint32_t at = 0;

	while (at < state->sent_count && is_open(&state->sents[at]))
		at++;
	if (at == state->sent_count) {
		at = 0;
		if (m->calls.expired != NULL)
			m->calls.expired(m->calls.context, &state->sents[at]);
	}
	mail_sent_wipe_copy(&state->sents[at]);
	mail_remove_sent(state, at);
}

static bool copy_fits(const struct mail_state *state, size_t size)
{
	for (uint32_t i = 0; i < state->sent_count; i++)
		size += state->sents[i].copy_size;
	return size <= COPIES_MAX;
}

struct mail_sent *mail_outbox_add(const struct mail *m, struct mail_state *state,
	const struct letter_content *content, bool keeps_copy)
{
	struct mail_sent *sent = mail_outbox_find(m, state, m->id);
	const char *title = m->kind == 'f' ? m->name : m->text;

	if (sent == NULL && state->sent_count == MAIL_TABLE_MAX)
		make_room(m, state);
	if (sent == NULL)
		sent = mail_add_sent(state);
	if (sent == NULL)
		return NULL;
	mail_sent_wipe_copy(sent);
	*sent = (struct mail_sent){.to = m->person,
		.kind = m->kind,
		.state = MAIL_REFUSED,
		.time = m->now,
		.expiry = expiry(m),
		.size = m->size};
	memcpy(sent->id, m->id, MAIL_ID_SIZE);
	memcpy(sent->title, title, strnlen(title, MAIL_TITLE_SIZE - 1));
	if (keeps_copy && copy_fits(state, content->size) &&
		!mail_sent_keep_copy(sent, content->data, (uint16_t)content->size))
		return NULL;
	sent->state = MAIL_UNSURE;
	return sent;
}

void mail_outbox_sealed(
	const struct mail *m, struct mail_sent *sent, const uint8_t *letter_id, uint32_t prekey)
{
	memcpy(sent->letter, letter_id, MAIL_ID_SIZE);
	memcpy(sent->relay_key, m->relay_key, MAIL_KEY_SIZE);
	sent->prekey = prekey;
	sent->next = next_check(m, sent);
	if (++sent->letters >= LETTERS_MAX)
		mail_sent_wipe_copy(sent);
}

void mail_outbox_stored(const struct mail *m, struct mail_state *state, const uint8_t *letter_id)
{
	for (uint32_t i = 0; i < state->sent_count; i++) {
		struct mail_sent *sent = &state->sents[i];
		if (sent->state != MAIL_UNSURE ||
			memcmp(sent->letter, letter_id, MAIL_ID_SIZE) != 0)
			continue;
		sent->state = MAIL_STORED;
		sent->expiry = expiry(m);
		state->changed = true;
	}
}

enum mail_sent_state mail_post_end(struct mail *m, struct mail_state *state)
{
	struct mail_sent *sent = mail_outbox_find(m, state, m->id);

	m->kind = 0;
	if (sent == NULL || sent->state == MAIL_REFUSED)
		return MAIL_REFUSED;
	if (sent->state == MAIL_STORED || sent->state == MAIL_RECEIVED) {
		m->posted = sent->expiry;
		return MAIL_STORED;
	}
	const uint32_t at = mail_find_outgoing(state, sent->letter);
	if (at == state->outgoing_count || state->outgoings[at].unanswered > 0)
		return MAIL_UNSURE;
	settle(state, sent, MAIL_REFUSED);
	return MAIL_REFUSED;
}

// ---- sending again ----

static bool can_resend(const struct mail_sent *sent, const struct mail_person *to)
{
	return sent->copy != NULL && sent->state == MAIL_STORED && mail_same_person(&sent->to, to);
}

// Keeps a file's letter at the relay that has its chunks.
static bool can_resend_here(const struct mail *m, const struct mail_sent *sent)
{
	return can_resend(sent, &m->person) &&
	       (sent->kind != 'f' || memcmp(sent->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0);
}

struct mail_sent *mail_outbox_due(const struct mail *m, struct mail_state *state)
{
	for (uint32_t i = 0; m->resends_left > 0 && i < state->sent_count; i++)
		if (can_resend_here(m, &state->sents[i]) &&
			mail_is_due(state->sents[i].next, m->now))
			return &state->sents[i];
	return NULL;
}

void mail_outbox_review(const struct mail *m, struct mail_state *state, const struct bundle *bundle)
{
	// A contact that has gone back to format 1 would show a second letter, too.
	const bool drops_repeats = (bundle->flags & BUNDLE_READS_FORMAT_2) != 0;

	for (uint32_t i = 0; i < state->sent_count; i++) {
		struct mail_sent *sent = &state->sents[i];
		if (!can_resend_here(m, sent))
			continue;
		sent->next = drops_repeats && sent->prekey != bundle->prekey_id
				     ? 0
				     : next_check(m, sent);
		state->changed = true;
	}
}

void mail_outbox_postpone(const struct mail *m, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->owed_count; i++)
		if (mail_same_person(&state->oweds[i].to, &m->person))
			state->oweds[i].next = m->now + NO_KEYS_PAUSE;
	for (uint32_t i = 0; i < state->sent_count; i++)
		if (can_resend_here(m, &state->sents[i]))
			state->sents[i].next = m->now + NO_KEYS_PAUSE;
	state->changed = true;
}

void mail_outbox_store_lost(const struct mail *m, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->sent_count; i++)
		if (memcmp(state->sents[i].relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
			state->sents[i].next = 0;
	state->changed = true;
}

bool mail_waits(const struct mail_state *state, const struct mail_person *to, uint32_t now)
{
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		if (mail_same_person(&state->outgoings[i].to, to))
			return true;
	for (uint32_t i = 0; i < state->owed_count; i++)
		if (mail_same_person(&state->oweds[i].to, to) &&
			mail_is_due(state->oweds[i].next, now))
			return true;
	for (uint32_t i = 0; i < state->sent_count; i++)
		if (can_resend(&state->sents[i], to) && mail_is_due(state->sents[i].next, now))
			return true;
	return false;
}

// ---- receipts, requests and expiry ----

// Looks for both ids, because a receipt for a letter of format 1 names the letter.
static bool names(const struct letter_content *content, const struct mail_sent *sent)
{
	for (size_t at = 0; at + MAIL_ID_SIZE <= content->size; at += MAIL_ID_SIZE)
		if (memcmp(content->data + at, sent->id, MAIL_ID_SIZE) == 0 ||
			memcmp(content->data + at, sent->letter, MAIL_ID_SIZE) == 0)
			return true;
	return false;
}

void mail_outbox_hear(const struct mail *m, struct mail_state *state,
	const struct mail_person *from, const struct letter_content *content)
{
	for (uint32_t i = 0; i < state->sent_count; i++) {
		struct mail_sent *sent = &state->sents[i];
		if (sent->state == MAIL_RECEIVED || !mail_same_person(&sent->to, from) ||
			!names(content, sent))
			continue;
		state->changed = true;
		if (content->kind == 'a') {
			sent->prekey = sent->next = 0;
			continue;
		}
		settle(state, sent, MAIL_RECEIVED);
		sent->received = content->time;
		if (sent->kind == 't')
			sodium_memzero(sent->title, sizeof(sent->title));
		if (m->calls.received != NULL)
			m->calls.received(m->calls.context, sent);
	}
}

void mail_outbox_expire(const struct mail *m, struct mail_state *state)
{
	// Without a pull, the receipt may still wait at our relay.
	const uint64_t grace = m->pulled ? 0 : COPY_LIFE;

	for (uint32_t i = 0; i < state->sent_count; i++) {
		struct mail_sent *sent = &state->sents[i];
		if (sent->copy != NULL && m->now > (uint64_t)sent->time + COPY_LIFE) {
			mail_sent_wipe_copy(sent);
			state->changed = true;
		}
		if (!is_open(sent) || m->now <= sent->expiry + grace)
			continue;
		settle(state, sent, MAIL_EXPIRED);
		if (m->calls.expired != NULL)
			m->calls.expired(m->calls.context, sent);
	}
}
