// SPDX-License-Identifier: BSD-3-Clause
// See mail_archive.h.
#include "endpoint/mail/mail_archive.h"

#include "endpoint/mail/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { PARTS = 64, READS_PER_ROW = 8, CURSORS_PER_ROW = 2 };

struct part {
	char name[16];
	struct mail_state rows;
	uint8_t checksum[MAIL_KEY_SIZE];
};

static unsigned part_of(const uint8_t *key)
{
	return key[0] % PARTS;
}

// Returns false if the part has no record. It is empty then.
static bool open_part(struct mail_store *store, unsigned number, struct part *part)
{
	*part = (struct part){0};
	snprintf(part->name, sizeof(part->name), MAIL_ARCHIVE_PREFIX "%u", number);
	mail_store_get(store, part->name, &part->rows, part->checksum);
	return !sodium_is_zero(part->checksum, sizeof(part->checksum));
}

static void close_part(struct mail_store *store, struct part *part)
{
	if (part->rows.changed)
		mail_store_put(store, part->name, &part->rows, part->checksum);
	mail_state_free(&part->rows);
}

// Opens a part for new rows. Part 0 is made first, because it shows that there is an archive.
static void begin_move(struct mail_state *state, unsigned number, struct part *part)
{
	mail_store_yield(state);
	part->rows.changed = !open_part(state->store, 0, part);
	close_part(state->store, part);
	(void)open_part(state->store, number, part);
	part->rows.changed = state->changed = true;
}

// put_NAME replaces the row with the same key, or adds one. The key ends before the member `end`.
#define X(name, plural, end)                                                                       \
	static void put_##name(                                                                    \
		struct mail_store *store, struct mail_state *to, const struct mail_##name *row)    \
	{                                                                                          \
		uint32_t at = 0;                                                                   \
		while (at < to->name##_count &&                                                    \
			memcmp(&to->plural[at], row, offsetof(struct mail_##name, end)) != 0)      \
			at++;                                                                      \
		if (at < to->name##_count || mail_add_##name(to) != NULL)                          \
			to->plural[at] = *row;                                                     \
		else                                                                               \
			mail_store_fail(store, -ENOMEM, "letters");                                \
	}
X(writer, writers, begun)
X(roster, rosters, checked)
#undef X

static uint32_t recent_rows(const struct mail_store *store)
{
	return store->recent_rows != 0 ? store->recent_rows : MAIL_RECENT_ROWS;
}

bool mail_archive_exists(struct mail_store *store)
{
	struct part part;
	const bool exists = open_part(store, 0, &part);

	close_part(store, &part);
	return exists;
}

static bool same_key(const uint8_t *a, const uint8_t *b)
{
	return memcmp(a, b, MAIL_KEY_SIZE) == 0;
}

// Returns the identity of a row. The rosters count on after the writers.
static const uint8_t *identity_at(const struct mail_state *state, uint32_t at)
{
	return at < state->writer_count ? state->writers[at].to.identity
					: state->rosters[at - state->writer_count].card.identity;
}

// Returns true if the state has a writer or roster of an identity. It then has all of its rows.
static bool is_recent(const struct mail_state *state, const uint8_t *identity)
{
	for (uint32_t i = state->writer_count + state->roster_count; i-- > 0;)
		if (same_key(identity_at(state, i), identity))
			return true;
	return false;
}

// ---- work that waits: the state notes for each part when its first row is due ----

struct search {
	uint32_t now;
	void (*each)(void *context, const uint8_t *identity);
	void *context;
};

// Returns when the first row is due, or 0. Skips the rows that `newer` overrules. Reports those
// that are due now, unless `search` is NULL.
static uint32_t first_due(
	const struct mail_state *rows, const struct mail_state *newer, const struct search *search)
{
	uint32_t first = 0;

	for (uint32_t i = 0; i < rows->writer_count; i++) {
		const struct mail_writer *writer = &rows->writers[i];
		const uint32_t next = writer->reminder.next;
		if (next == 0 || writer->reminder.old_key != 0 ||
			is_recent(newer, writer->to.identity))
			continue;
		if (first == 0 || next < first)
			first = next;
		if (search != NULL && mail_is_due(next, search->now))
			search->each(search->context, writer->to.identity);
	}
	for (uint32_t i = 0; i < rows->cursor_count; i++) {
		const struct mail_cursor *cursor = &rows->cursors[i];
		const struct mail_cursor *later = mail_cursors_find(newer, &cursor->to);
		const uint32_t end = later != NULL ? later->first : MAIL_NO_PAGE;
		if (cursor->page[MAIL_SEARCH_QUEUED] >= end && cursor->page[MAIL_SEARCH_DUE] >= end)
			continue;
		first = 1;
		if (search != NULL)
			search->each(search->context, cursor->to.identity);
	}
	return first;
}

static const uint8_t due_label[MAIL_KEY_SIZE] = "archive";

static struct mail_seen *find_due(const struct mail_state *state, unsigned number)
{
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (state->seens[i].epoch == number &&
			same_key(state->seens[i].relay_key, due_label))
			return &state->seens[i];
	return NULL;
}

// Closes a part, and notes when it is due.
static void end_part(
	struct mail_state *state, unsigned number, struct part *part, const struct search *search)
{
	const uint32_t first = first_due(&part->rows, state, search);
	struct mail_seen *due = find_due(state, number);

	close_part(state->store, part);
	if (first == (due != NULL ? due->number : 0))
		return;
	if (due == NULL && (due = mail_add_seen(state)) == NULL) {
		mail_store_fail(state->store, -ENOMEM, part->name);
		return;
	}
	*due = (struct mail_seen){.epoch = number, .number = first};
	memcpy(due->relay_key, due_label, MAIL_KEY_SIZE);
	state->changed = true;
}

void mail_archive_pending(struct mail_state *state, uint32_t now,
	void (*each)(void *context, const uint8_t *identity), void *context)
{
	const struct search search = {now, each, context};
	struct part part;

	(void)first_due(state, &(struct mail_state){0}, &search);
	for (unsigned number = 0; number < PARTS && state->store != NULL; number++) {
		const struct mail_seen *due = find_due(state, number);
		if (due == NULL || due->number == 0 || !mail_is_due((uint32_t)due->number, now))
			continue;
		(void)open_part(state->store, number, &part);
		end_part(state, number, &part, &search);
		mail_store_yield(state);
	}
}

void mail_archive_each(struct mail_state *state,
	void (*each)(void *context, struct mail_state *part), void *context)
{
	struct part part;

	for (unsigned number = 0; number < PARTS && state->store != NULL; number++) {
		if (!open_part(state->store, number, &part) && number == 0)
			return;
		each(context, &part.rows);
		end_part(state, number, &part, NULL);
		mail_store_yield(state);
	}
}

// ---- letters that were read ----

bool mail_archive_has_read(const struct mail_state *state, const uint8_t id[static MAIL_ID_SIZE])
{
	struct part part;

	if (state->store == NULL)
		return false;
	const bool has = open_part(state->store, part_of(id), &part) &&
			 mail_find_read(&part.rows, id) != NULL;
	close_part(state->store, &part);
	return has || state->store->error != 0;
}

void mail_archive_reads(struct mail_state *state)
{
	struct mail_store *store = state->store;
	struct part part;

	while (state->read_count > READS_PER_ROW * recent_rows(store)) {
		const unsigned number = part_of(state->reads[0].id);
		uint32_t kept = 0;
		begin_move(state, number, &part);
		for (uint32_t i = 0; i < state->read_count; i++) {
			const struct mail_read read = state->reads[i];
			if (part_of(read.id) != number)
				state->reads[kept++] = read;
			else if (!mail_put_read(&part.rows, read.id, read.until))
				mail_store_fail(store, -ENOMEM, part.name);
		}
		close_part(store, &part);
		while (state->read_count > kept)
			mail_remove_read(state, state->read_count - 1);
	}
}

// ---- cursors: one in the state overrules the archived one from its first page on ----

static void add_cursor(
	struct mail_store *store, struct mail_state *to, const struct mail_cursor *row)
{
	if (mail_add_cursor(to) == NULL) {
		mail_store_fail(store, -ENOMEM, "letters");
		return;
	}
	uint32_t at = to->cursor_count - 1;
	for (; at > 0 && memcmp(&to->cursors[at - 1].to, &row->to, sizeof(row->to)) > 0; at--)
		to->cursors[at] = to->cursors[at - 1];
	to->cursors[at] = *row;
}

static void move_cursors(struct mail_state *state, unsigned number, struct mail_state *part)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < state->cursor_count; i++) {
		struct mail_cursor cursor = state->cursors[i];
		if (part_of(cursor.to.identity) != number || is_recent(state, cursor.to.identity)) {
			state->cursors[kept++] = cursor;
			continue;
		}
		struct mail_cursor *older = mail_cursors_find(part, &cursor.to);
		if (older != NULL) {
			mail_cursor_extend(&cursor, older);
			*older = cursor;
		} else {
			add_cursor(state->store, part, &cursor);
		}
	}
	while (state->cursor_count > kept)
		mail_remove_cursor(state, state->cursor_count - 1);
}

// Returns the part with the most cursors to archive, or PARTS if all can stay.
static unsigned fullest_part(const struct mail_state *state)
{
	const uint32_t most = CURSORS_PER_ROW * recent_rows(state->store) + state->writer_count;
	uint32_t counts[PARTS + 1] = {0};
	unsigned best = PARTS;

	for (uint32_t i = 0;
		state->cursor_count > most && i < state->cursor_count && counts[best] <= most;
		i++) {
		const uint8_t *identity = state->cursors[i].to.identity;
		if (!is_recent(state, identity) && ++counts[part_of(identity)] > counts[best])
			best = part_of(identity);
	}
	return best;
}

void mail_archive_cursors(struct mail_state *state)
{
	struct part part;

	for (unsigned number; (number = fullest_part(state)) < PARTS;) {
		begin_move(state, number, &part);
		move_cursors(state, number, &part.rows);
		end_part(state, number, &part, NULL);
	}
}

// ---- people ----

void mail_archive_recall(struct mail_state *state, const uint8_t identity[static MAIL_KEY_SIZE])
{
	struct mail_store *store = state->store;
	const bool was_changed = state->changed;
	struct part part;

	if (store == NULL || same_key(store->recalled, identity) || is_recent(state, identity))
		return;
	memcpy(store->recalled, identity, MAIL_KEY_SIZE);
	(void)open_part(store, part_of(identity), &part);
	for (uint32_t i = 0; i < part.rows.writer_count; i++)
		if (same_key(part.rows.writers[i].to.identity, identity))
			put_writer(store, state, &part.rows.writers[i]);
	for (uint32_t i = 0; i < part.rows.roster_count; i++)
		if (same_key(part.rows.rosters[i].card.identity, identity))
			put_roster(store, state, &part.rows.rosters[i]);
	for (uint32_t i = 0; i < part.rows.cursor_count; i++) {
		const struct mail_cursor *older = &part.rows.cursors[i];
		if (!same_key(older->to.identity, identity))
			continue;
		struct mail_cursor *cursor = mail_cursors_find(state, &older->to);
		if (cursor != NULL)
			mail_cursor_extend(cursor, older);
		else
			add_cursor(store, state, older);
	}
	close_part(store, &part);
	state->changed = was_changed;
}

// The identities that stay in the state.
struct pinned {
	const uint8_t *own, *served;
};

static bool is_pinned(const struct pinned *pinned, const uint8_t *identity)
{
	return same_key(identity, pinned->own) || same_key(identity, pinned->served);
}

// Returns the newest identity beyond the recent rows, or NULL.
static const uint8_t *find_surplus(const struct mail_state *state, const struct pinned *pinned)
{
	uint32_t left = recent_rows(state->store);

	for (uint32_t i = state->writer_count + state->roster_count; i-- > 0;)
		if (!is_pinned(pinned, identity_at(state, i)) && left-- == 0)
			return identity_at(state, i);
	return NULL;
}

static void move_people(struct mail_state *state, unsigned number, const struct pinned *pinned)
{
	uint32_t writers = 0, rosters = 0;
	struct part part;

	memset(state->store->recalled, 0, MAIL_KEY_SIZE);
	begin_move(state, number, &part);
#define X(name, plural, person)                                                                    \
	for (uint32_t i = 0; i < state->name##_count; i++) {                                       \
		const uint8_t *identity = state->plural[i].person.identity;                        \
		if (part_of(identity) == number && !is_pinned(pinned, identity))                   \
			put_##name(state->store, &part.rows, &state->plural[i]);                   \
		else                                                                               \
			state->plural[(plural)++] = state->plural[i];                              \
	}                                                                                          \
	while (state->name##_count > (plural))                                                     \
		mail_remove_##name(state, state->name##_count - 1);
	X(writer, writers, to)
	X(roster, rosters, card)
#undef X
	end_part(state, number, &part, NULL);
}

void mail_archive_people(struct mail_state *state, const uint8_t own[static MAIL_KEY_SIZE],
	const uint8_t served[static MAIL_KEY_SIZE])
{
	const struct pinned pinned = {own, served};

	if (state->store == NULL)
		return;
	for (const uint8_t *surplus; (surplus = find_surplus(state, &pinned)) != NULL;)
		move_people(state, part_of(surplus), &pinned);
}
