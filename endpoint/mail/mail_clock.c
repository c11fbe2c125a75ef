// SPDX-License-Identifier: BSD-3-Clause
// Decides which clock counts for what. Ours and the relay's may both be wrong, and the relay may
// lie.
//
//     epochs and months    the relay's clock
//     keys and messages    ours, or the relay's if that is ahead by a day at most
//     unsent messages      the earlier one, because no relay has a copy
//     other records        the earlier one, because keeping them longer does no harm
//
// Without a relay, our clock ages messages, unless the last relay has found it wrong.
#include "endpoint/mail/private.h"

enum { CLOCK_IS_SET = 1767225600 }; // 2026-01-01; a machine without a battery starts earlier

static const uint8_t doubt[MAIL_KEY_SIZE] = "wrong clock";

void mail_doubt_clock(struct mail_state *state)
{
	mail_set_note(state, doubt, true);
}

void mail_clock_set(struct mail *m, uint32_t own_now)
{
	const bool plausible = m->ahead <= MAIL_DAY || own_now < CLOCK_IS_SET;

	m->own_now = own_now;
	m->relay_now = (uint32_t)(own_now + m->ahead);
	m->now = plausible ? mail_clock_later(m) : own_now;
}

uint32_t mail_clock_earlier(const struct mail *m)
{
	return m->now < m->relay_now ? m->now : m->relay_now;
}

uint32_t mail_clock_later(const struct mail *m)
{
	return m->own_now > m->relay_now ? m->own_now : m->relay_now;
}

bool mail_clock_beyond(const struct mail *m, uint32_t time, uint32_t seconds)
{
	return (time < m->now ? m->now - time : time - m->now) > seconds;
}

bool mail_is_due(uint32_t time, uint32_t now)
{
	return time != MAIL_NEVER && (time <= now || time - now > MAIL_PAUSE_MAX + MAIL_DAY);
}

// Moves a stored time back to `latest` if it is over a day later. Returns by how much.
static uint32_t limit(struct mail_state *state, uint32_t *time, uint64_t latest)
{
	if (*time <= latest + MAIL_DAY)
		return 0;
	const uint32_t excess = *time - (uint32_t)latest;
	*time -= excess;
	state->changed = true;
	return excess;
}

// Corrects times that were stored while a clock was ahead.
static void correct_times(struct mail_state *state, uint32_t now)
{
	for (uint32_t i = 0; i < state->secret_count; i++)
		limit(state, &state->secrets[i].until, (uint64_t)now + MAIL_KEY_LIFE);
	for (uint32_t i = 0; i < state->reader_count; i++)
		limit(state, &state->readers[i].begun, now);
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		limit(state, &state->outgoings[i].time, now);
}

static void age_messages(const struct mail *m, struct mail_state *state, struct mail_state *part)
{
	for (uint32_t i = 0; i < part->sent_count; i++) {
		struct mail_sent *sent = &part->sents[i];
		if (m->aged) // without a relay's clock, ours may be the one that is behind
			sent->expiry -= limit(state, &sent->time, mail_clock_later(m));
		if (sent->state == MAIL_QUEUED && sent->time < CLOCK_IS_SET &&
			m->now >= CLOCK_IS_SET) {
			sent->expiry += m->now - sent->time;
			sent->time = m->now;
			state->changed = true;
		}
	}
	mail_outbox_expire(m, state, part);
}

static void age_page(void *context, struct mail_state *state, struct mail_state *page)
{
	age_messages(context, state, page);
	mail_state_expire(page, mail_clock_earlier(context));
}

struct sweep {
	const struct mail *mail;
	const struct mail_state *state; // has the cursors of all pages
};

static void age_archive(void *context, struct mail_state *part)
{
	const struct sweep *sweep = context;
	uint32_t kept = 0;

	if (sweep->mail->aged) // a clock that no relay has confirmed must not remove ids
		mail_state_expire(part, mail_clock_earlier(sweep->mail));
	for (uint32_t i = 0; i < part->cursor_count; i++) {
		const struct mail_cursor *fresh =
			mail_cursors_find(sweep->state, &part->cursors[i].to);
		if (fresh != NULL)
			part->cursors[kept++] = *fresh;
		part->changed = true;
	}
	while (part->cursor_count > kept)
		mail_remove_cursor(part, part->cursor_count - 1);
}

// Ages the pages and the archive at the first dialog and at the first pull of each day, and other
// messages always.
static void age_outbox(struct mail *m, struct mail_state *state)
{
	const bool is_due = state->swept / MAIL_DAY != m->own_now / MAIL_DAY ||
			    (m->pulled && !state->swept_after_pull);

	if (is_due && state->store != NULL &&
		(state->pages > 0 || mail_archive_exists(state->store))) {
		state->swept = m->own_now;
		state->swept_after_pull = m->pulled;
		if (mail_store_sweep(state, age_page, m) > 0 && m->calls.forgotten != NULL)
			m->calls.forgotten(m->calls.context);
		mail_archive_each(state, age_archive, &(struct sweep){m, state});
	}
	age_messages(m, state, state);
}

void mail_age(struct mail *m, struct mail_state *state)
{
	m->aged = true;
	mail_set_note(state, doubt, m->ahead < -MAIL_DAY);
	correct_times(state, mail_clock_later(m));
	mail_state_expire_keys(state, m->now);
	mail_reply_age(m, state);
	age_outbox(m, state);
	mail_state_expire(state, mail_clock_earlier(m));
	mail_archive_people(state, m->self.identity, m->card.identity);
}

bool mail_has_unexpired_queued(struct mail_state *state, const struct mail_person *to, uint32_t now)
{
	struct mail_walk walk;
	const struct mail_sent *sent = mail_cursors_seek(state, to, MAIL_SEARCH_QUEUED, now, &walk);

	while (sent != NULL && sent->state == MAIL_QUEUED && sent->expiry < now &&
		sent->time >= CLOCK_IS_SET && !mail_has_note(state, doubt))
		sent = mail_cursors_next(state, to, MAIL_SEARCH_QUEUED, now, &walk);
	return sent != NULL;
}

void mail_expire(struct mail *m, struct mail_state *state, uint32_t now)
{
	mail_clock_set(m, now);
	if (!mail_has_note(state, doubt))
		age_outbox(m, state);
}
