// SPDX-License-Identifier: BSD-3-Clause
// Finds a person's next sent message without reading all pages. The cursors are only a cache: the
// daily sweep rebuilds them from the pages.
#include "endpoint/mail/private.h"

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

struct mail_cursor *mail_cursors_find(struct mail_state *state, const struct mail_person *to)
{
	for (uint32_t i = 0; i < state->cursor_count; i++)
		if (mail_same_person(&state->cursors[i].to, to))
			return &state->cursors[i];
	return NULL;
}

bool mail_cursors_add_page(struct mail_state *state, const struct mail_state *page, uint32_t number)
{
	for (uint32_t i = 0; i < page->sent_count; i++) {
		const struct mail_sent *sent = &page->sents[i];
		if (sent->state == MAIL_RECEIVED) // no search or receipt needs it
			continue;
		struct mail_cursor *cursor = mail_cursors_find(state, &sent->to);
		if (cursor == NULL) {
			cursor = mail_add_cursor(state);
			if (cursor == NULL)
				return false;
			*cursor = (struct mail_cursor){.to = sent->to,
				.first = number,
				.page = {MAIL_NO_PAGE, MAIL_NO_PAGE, MAIL_NO_PAGE}};
		}
		cursor->last = number;
		for (enum mail_search search = 0; search < MAIL_SEARCHES; search++)
			if (number < cursor->page[search] && matches(sent, search, state->swept))
				cursor->page[search] = number;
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
