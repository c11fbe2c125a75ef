// SPDX-License-Identifier: BSD-3-Clause
// See mail_lapse.h.
#include "endpoint/mail/mail_lapse.h"

#include "endpoint/mail/private.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const uint8_t label[MAIL_KEY_SIZE] = "lapsed news";

// Keys and names need no such rule, because each round repeats them in full.
bool mail_lapse_awaits(const struct mail_sent *sent)
{
	return (letter_is_for_contacts(sent->kind) || sent->kind == 's') && mail_sent_is_open(sent);
}

uint64_t mail_lapse_time(const struct mail_sent *sent)
{
	if (!mail_lapse_awaits(sent) || sent->expiry < sent->time)
		return (uint64_t)sent->time + MAIL_COPY_LIFE;
	const uint32_t life = MIN(sent->expiry - sent->time, MAIL_COPY_LIFE);
	// The rest of its life is how long this device may stay off.
	return sent->time + (mail_update_is_old(sent) ? life / 6 * 5 : life / 3);
}

void mail_lapse_limit(const struct mail *m, struct mail_sent *sent)
{
	const uint64_t expiry = m->now + (uint64_t)m->epochs * m->epoch_seconds;

	if (sent->kind == 'm' && !mail_update_is_tried_once(sent) && expiry < sent->expiry)
		sent->expiry = (uint32_t)expiry;
}

void mail_lapse_note(struct mail_state *state)
{
	mail_set_note(state, label, true); // without memory, the next sweep tries again
}

static int compare(const void *a, const void *b)
{
	return memcmp(a, b, offsetof(struct mail_lapse, has_lapsed));
}

static struct mail_lapse lapse_of(const struct mail_sent *sent)
{
	struct mail_lapse lapse = {.kind = sent->kind,
		.has_lapsed = sent->copy == NULL,
		.since = sent->since != 0 ? (uint32_t)sent->since : sent->time};

	memcpy(lapse.identity, sent->to.identity, MAIL_KEY_SIZE);
	memcpy(lapse.id, sent->id, MAIL_ID_SIZE);
	return lapse;
}

// Keeps the sorted rows of each identity and kind only if one of them has lapsed.
static void keep_lapsed(struct mail_lapses *lapses)
{
	struct mail_lapse *all = lapses->all;
	size_t kept = 0;

	for (size_t at = 0, end; at < lapses->count; at = end) {
		uint32_t since = UINT32_MAX;
		bool has_lapsed = false;
		for (end = at; end < lapses->count &&
			       memcmp(all + at, all + end, offsetof(struct mail_lapse, id)) == 0;
			end++) {
			since = MIN(since, all[end].since);
			has_lapsed |= all[end].has_lapsed;
		}
		for (size_t i = at; has_lapsed && i < end; i++, kept++) {
			all[kept] = all[i];
			all[kept].is_first = i == at;
			all[kept].since = since;
		}
	}
	lapses->count = kept;
}

int mail_lapses_find(struct mail_state *state, struct mail_lapses *out)
{
	struct mail_walk walk = {0};
	size_t capacity = 0;

	*out = (struct mail_lapses){0};
	if (!mail_has_note(state, label))
		return 0;
	for (const struct mail_sent *sent; (sent = mail_walk_next(state, &walk)) != NULL;) {
		if (!mail_lapse_awaits(sent))
			continue;
		if (out->count == capacity) {
			capacity = 2 * capacity + MAIL_PAGE_SIZE;
			struct mail_lapse *grown = reallocarray(out->all, capacity, sizeof(*grown));
			if (grown == NULL)
				return -ENOMEM;
			out->all = grown;
		}
		out->all[out->count++] = lapse_of(sent);
	}
	if (out->count > 0)
		qsort(out->all, out->count, sizeof(*out->all), compare);
	keep_lapsed(out);
	return 1;
}

void mail_lapses_end(struct mail_state *state, const struct mail_lapses *lapses)
{
	struct mail_walk walk = {0};

	mail_set_note(state, label, false);
	for (struct mail_sent *sent;
		lapses->count > 0 && (sent = mail_walk_next(state, &walk)) != NULL;) {
		const struct mail_lapse key = lapse_of(sent);
		if (mail_lapse_awaits(sent) &&
			bsearch(&key, lapses->all, lapses->count, sizeof(key), compare) != NULL)
			mail_outbox_settle(state, sent, MAIL_EXPIRED);
	}
}
