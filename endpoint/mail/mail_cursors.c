// SPDX-License-Identifier: BSD-3-Clause
// Finds a person's next sent message without reading all pages. The cursors are only a cache: the
// daily sweep rebuilds them from the pages. They are sorted by person.
#include "endpoint/mail/private.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static bool matches(const struct mail_sent *sent, enum mail_search search, uint32_t now)
{
	if (search == MAIL_SEARCH_OPEN)
		return mail_sent_is_open(sent);
	if (sent->copy == NULL)
		return false;
	if (search == MAIL_SEARCH_QUEUED)
		return sent->state == MAIL_QUEUED || mail_sent_is_diverted(sent);
	return sent->state == MAIL_STORED && mail_is_due(sent->next, now);
}

static int compare_people(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct mail_person));
}

struct mail_cursor *mail_cursors_find(const struct mail_state *state, const struct mail_person *to)
{
	return state->cursor_count > 0 ? bsearch(to, state->cursors, state->cursor_count,
						 sizeof(*state->cursors), compare_people)
				       : NULL;
}

void mail_cursor_extend(struct mail_cursor *cursor, const struct mail_cursor *older)
{
	for (enum mail_search search = 0; search < MAIL_SEARCHES; search++)
		if (older->page[search] < cursor->first)
			cursor->page[search] = older->page[search];
	cursor->first = MIN(cursor->first, older->first);
}

void mail_cursors_sort(struct mail_state *state)
{
	struct mail_cursor *all = state->cursors;
	uint32_t at = 1;

	while (at < state->cursor_count && compare_people(&all[at - 1], &all[at]) < 0)
		at++;
	if (at >= state->cursor_count)
		return;
	qsort(all, state->cursor_count, sizeof(*all), compare_people);
	struct mail_cursor *kept = all;
	for (at = 1; at < state->cursor_count; at++) {
		if (compare_people(kept, &all[at]) != 0)
			*++kept = all[at];
		kept->first = MIN(kept->first, all[at].first);
		kept->last = MAX(kept->last, all[at].last);
		for (enum mail_search search = 0; search < MAIL_SEARCHES; search++)
			kept->page[search] = MIN(kept->page[search], all[at].page[search]);
	}
	while (all + state->cursor_count > kept + 1)
		mail_remove_cursor(state, state->cursor_count - 1);
}

bool mail_cursors_add_page(struct mail_state *state, const struct mail_state *page, uint32_t number)
{
	if (state->cursor_count + page->sent_count > MAIL_PEOPLE_MAX)
		mail_cursors_sort(state);
	for (uint32_t i = 0; i < page->sent_count; i++) {
		const struct mail_sent *sent = &page->sents[i];
		if (sent->state == MAIL_RECEIVED) // no search or receipt needs it
			continue;
		struct mail_cursor *cursor = mail_add_cursor(state);
		if (cursor == NULL)
			return false;
		*cursor = (struct mail_cursor){.to = sent->to, .first = number, .last = number};
		for (enum mail_search search = 0; search < MAIL_SEARCHES; search++)
			cursor->page[search] =
				matches(sent, search, state->swept) ? number : MAIL_NO_PAGE;
	}
	return true;
}

struct mail_sent *mail_cursors_next(struct mail_state *state, const struct mail_person *to,
	enum mail_search search, uint32_t now, struct mail_walk *walk)
{
	struct mail_sent *sent;

	do
		sent = mail_walk_next(state, walk);
	while (sent != NULL && !(mail_same_person(&sent->to, to) && matches(sent, search, now)));
	return sent;
}

struct mail_sent *mail_cursors_seek(struct mail_state *state, const struct mail_person *to,
	enum mail_search search, uint32_t now, struct mail_walk *walk)
{
	mail_archive_recall(state, to->identity);
	struct mail_cursor *cursor = mail_cursors_find(state, to);

	*walk = (struct mail_walk){.page = MAIL_NO_PAGE};
	if (cursor != NULL)
		*walk = (struct mail_walk){.page = cursor->page[search], .end = cursor->last + 1};
	struct mail_sent *sent = mail_cursors_next(state, to, search, now, walk);
	const uint32_t page = walk->page < state->pages ? walk->page : MAIL_NO_PAGE;
	if (cursor != NULL && cursor->page[search] != page) {
		cursor->page[search] = page;
		state->changed = true;
	}
	return sent;
}
