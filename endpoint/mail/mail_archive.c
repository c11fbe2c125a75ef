// SPDX-License-Identifier: BSD-3-Clause
// See mail_archive.h.
#include "endpoint/mail/mail_archive.h"

#include "endpoint/mail/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PARTS = 64, READS_PER_ROW = 8 };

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

bool mail_archive_each(const struct mail_state *state,
	void (*each)(void *context, struct mail_state *part), void *context)
{
	struct part part;

	for (unsigned number = 0; number < PARTS; number++) {
		if (state->store == NULL ||
			(!open_part(state->store, number, &part) && number == 0))
			return false;
		each(context, &part.rows);
		close_part(state->store, &part);
		mail_store_yield(state);
	}
	return true;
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

// ---- people: the state has all rows of an identity, or none ----

static int compare_keys(const void *a, const void *b)
{
	return memcmp(a, b, MAIL_KEY_SIZE);
}

// Returns the identity of a row. The rosters count on after the writers.
static const uint8_t *identity_at(const struct mail_state *state, uint32_t at)
{
	return at < state->writer_count ? state->writers[at].to.identity
					: state->rosters[at - state->writer_count].card.identity;
}

void mail_archive_recall(struct mail_state *state, const uint8_t identity[static MAIL_KEY_SIZE])
{
	const bool was_changed = state->changed;
	struct part part;

	if (state->store == NULL)
		return;
	for (uint32_t i = state->writer_count + state->roster_count; i-- > 0;)
		if (compare_keys(identity_at(state, i), identity) == 0)
			return;
	(void)open_part(state->store, part_of(identity), &part);
	for (uint32_t i = 0; i < part.rows.writer_count; i++)
		if (compare_keys(part.rows.writers[i].to.identity, identity) == 0)
			put_writer(state->store, state, &part.rows.writers[i]);
	for (uint32_t i = 0; i < part.rows.roster_count; i++)
		if (compare_keys(part.rows.rosters[i].card.identity, identity) == 0)
			put_roster(state->store, state, &part.rows.rosters[i]);
	close_part(state->store, &part);
	state->changed = was_changed;
}

// The identities that stay in the state, sorted.
struct pinned {
	uint8_t (*keys)[MAIL_KEY_SIZE];
	size_t count;
};

static bool is_pinned(const struct pinned *pinned, const uint8_t *identity)
{
	return bsearch(identity, pinned->keys, pinned->count, MAIL_KEY_SIZE, compare_keys) != NULL;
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
	close_part(state->store, &part);
}

void mail_archive_people(struct mail_state *state, const uint8_t own[static MAIL_KEY_SIZE],
	const uint8_t visited[static MAIL_KEY_SIZE])
{
	if (state->store == NULL)
		return;
	struct pinned pinned = {.keys = calloc(state->writer_count + 2, MAIL_KEY_SIZE)};
	if (pinned.keys == NULL)
		return; // the next visit tries again
	memcpy(pinned.keys[pinned.count++], own, MAIL_KEY_SIZE);
	memcpy(pinned.keys[pinned.count++], visited, MAIL_KEY_SIZE);
	for (uint32_t i = 0; i < state->writer_count; i++)
		if (state->writers[i].reminder.next != 0)
			memcpy(pinned.keys[pinned.count++], identity_at(state, i), MAIL_KEY_SIZE);
	qsort(pinned.keys, pinned.count, MAIL_KEY_SIZE, compare_keys);
	for (const uint8_t *surplus; (surplus = find_surplus(state, &pinned)) != NULL;)
		move_people(state, part_of(surplus), &pinned);
	free(pinned.keys);
}
