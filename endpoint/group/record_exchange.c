// SPDX-License-Identifier: BSD-3-Clause
// Passes the room's record from member to member. Each tells the other its record's weight, and the
// one with the lower weight fetches entries, the newest first. If it has had entries of its own, it
// ends with the higher weight, and the other one fetches.
#include "endpoint/group/private.h"

#include <assert.h>
#include <sys/param.h>

enum {
	REPEAT_MS = 400,
	BACKOFF_MOST = 8,
	FETCH_MS = 600, // a fetch keeps others from starting, while it brings new entries
	// The owner tells of a change at once. Others wait, which spares narrow links.
	LAZY_MS = 2000,
	LAZY_SEAT_MS = 100,
	ENTRIES_SIZE = GROUP_BODY_MAX - ENVELOPE_OVERHEAD - GROUP_RECORD_HEAD,
};
static_assert((int)ENTRIES_SIZE >= ROOM_ENTRY_MAX, "each entry fits");

// Returns the weight that a member may see. The record names people, so strangers do not get it.
static uint64_t weight_for(const struct group *g, const struct member *m)
{
	return admit_merit(g, m) == GROUP_IN ? g->weight : 0;
}

static bool lags(const struct group *g, const struct member *m)
{
	return m->record.theirs > g->weight && m->record.theirs != m->record.fetched;
}

bool record_exchange_is_done(const struct group *g, const struct member *m)
{
	const uint64_t theirs = m->record.theirs;

	// A lighter record may still have an entry that ours lacks.
	return m->record.is_heard &&
	       (theirs == 0 || theirs == g->weight || theirs == m->record.fetched ||
		       (theirs < g->weight && weight_for(g, m) == 0));
}

void record_exchange_follow(struct group *g)
{
	const uint64_t weight = room_record_weight(g->record);

	if (weight == g->weight)
		return;
	g->weight = weight;
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		m->record.tries = 0;
		if (group_is_owner(g, g->self.public_key))
			m->record.tell_at = 0;
		else if (g->briefed && m->record.confirmed != 0 && m->standing == GROUP_IN)
			m->record.tell_at = g->now + LAZY_MS + (uint64_t)LAZY_SEAT_MS * g->seat;
	}
	group_trust_changed(g, g->now);
}

// Tells our weight, and asks for a page if we are fetching. Adds the entry that the member most
// likely lacks.
static void ask(struct group *g, struct member *m)
{
	struct group_word word = {.kind = GROUP_ASK,
		.weight = weight_for(g, m),
		.position = m->record.fetching != 0 ? m->record.position : GROUP_NO_PAGE};
	const struct room_entry *entry = NULL;
	uint8_t bytes[ROOM_ENTRY_MAX];

	if (group_is_owner(g, g->self.public_key) && word.weight != 0)
		entry = &g->record->entries[g->record->count - 1];
	else if (m->our_standing != GROUP_IN && admit_merit(g, m) != GROUP_OUT)
		entry = room_record_find(g->record, ROOM_PERSON, g->self.public_key);
	word.entries = bytes;
	word.entries_size = entry != NULL ? room_entry_write(entry, bytes, sizeof(bytes)) : 0;
	key_exchange_send(g, m, word);
	m->record.tries += m->record.tries < BACKOFF_MOST;
	m->record.tell_at = m->record.fetch_at =
		g->now + (uint64_t)REPEAT_MS * m->record.tries *
				 (m->narrow || layers_tight(&g->layers) ? 3 : 1);
}

static void answer(struct group *g, struct member *m, const struct group_word *asked)
{
	uint8_t bytes[ENTRIES_SIZE];
	struct group_word word = {.kind = GROUP_PAGE,
		.weight = weight_for(g, m),
		.echo = asked->weight,
		.position = asked->position,
		.entries = bytes};
	unsigned next = word.weight != 0 ? asked->position : GROUP_NO_PAGE;

	word.entries_size = room_record_write(g->record, &next, bytes, sizeof(bytes));
	word.version = next < g->record->count ? next : GROUP_NO_PAGE;
	key_exchange_send(g, m, word);
}

static void take_page(
	struct group *g, struct member *m, const struct group_word *page, bool has_changed)
{
	m->record.is_answered = true;
	m->record.confirmed = MAX(m->record.confirmed, page->echo);
	if (m->record.fetching == 0 || page->position != m->record.position)
		return;
	m->record.tries = 0;
	m->record.fetch_at = m->record.tell_at = 0;
	m->record.position = page->version;
	if (has_changed)
		g->fetch_at = g->now + FETCH_MS;
	if (page->version <= page->position || page->version >= ROOM_ENTRIES_MAX) {
		m->record.fetched = m->record.fetching;
		m->record.fetching = 0;
	}
}

void record_exchange_word(struct group *g, struct member *m, const struct group_word *word)
{
	const uint64_t before = g->weight;

	(void)room_record_read(g->record, word->entries, word->entries_size, true);
	record_exchange_follow(g);
	m->record.is_heard = true;
	m->record.theirs = MAX(m->record.theirs, word->weight);
	if (word->kind == GROUP_PAGE) {
		take_page(g, m, word, g->weight != before);
		return;
	}
	answer(g, m, word);
	if (word->weight != 0 &&
		word->weight == weight_for(g, m)) { // it asks until it has our answer
		m->record.is_answered = true;
		m->record.confirmed = word->weight;
	}
}

void record_exchange_tick(struct group *g)
{
	record_exchange_follow(g);
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		if (m->their_version < GROUP_FIRST_VERSION)
			continue;
		if (m->record.theirs == g->weight)
			m->record.fetching = 0;
		if (m->record.fetching == 0 && lags(g, m) &&
			(g->now >= g->fetch_at || group_is_owner(g, m->identity))) {
			m->record.fetching = m->record.theirs;
			m->record.position = m->record.tries = 0;
			m->record.fetch_at = 0;
			if (m->record.fetched ==
				0) // so a member that invents weights delays no other
				g->fetch_at = g->now + FETCH_MS;
		}
		if (m->record.fetching != 0 ? g->now >= m->record.fetch_at
					    : g->now >= m->record.tell_at &&
						      (!m->record.is_answered ||
							      (m->record.confirmed < g->weight &&
								      weight_for(g, m) != 0)))
			ask(g, m);
	}
}
