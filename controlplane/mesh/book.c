// SPDX-License-Identifier: BSD-3-Clause
// See book.h: what is taken into the book, and what goes.
#include "controlplane/mesh/book_private.h"

#include "lib/net/special_ranges.h"
#include "lib/wire/gossip.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	SECOND_US = 1000000,
	HOUR_MS = 3600000,
	SWEEP_MS = 60000,
	PARDON_MS = 600000,
};

struct mesh_book *mesh_book_create(void)
{
	struct mesh_book *book = calloc(1, sizeof(*book));
	if (!book)
		return NULL;
	randombytes_buf(book->hash_key, sizeof(book->hash_key));
	book->over_ms = UINT64_MAX;
	return book;
}

void mesh_book_free(struct mesh_book *book)
{
	if (!book)
		return;
	for (unsigned i = 0; i < book->count; i++)
		free(book->list[i]);
	free(book->list);
	free(book->marks);
	free(book);
}

// ---- what was seen lately ----

static uint64_t *recent_place(struct mesh_book *book, uint64_t hash)
{
	return &book->recent[hash >> 32 & (MESH_BOOK_RECENT - 1)];
}

static uint64_t refusal_hash(const struct mesh_book *book, const uint8_t *part, uint32_t made_s)
{
	uint8_t bytes[GOSSIP_HAVE_ITEM];
	gossip_item_write(bytes, part, made_s);
	return mesh_book_hash(book, bytes, sizeof(bytes));
}

// Takes one of a relay's changes of its record, or a spare one.
static bool may_change(
	const struct mesh_book *book, struct token_bucket *changes, struct token_bucket *spare)
{
	return token_bucket_take_one(
		       changes, book->now_ms, MESH_BOOK_OF_KEY_MS * 1000ull, MESH_BOOK_OF_KEY) ||
	       token_bucket_take_one(
		       spare, book->now_ms, MESH_BOOK_SPARE_MS * 1000ull, MESH_BOOK_SPARE);
}

bool mesh_book_refuses(const struct mesh_book *book, const uint8_t *part, uint32_t made_s)
{
	const struct mesh_entry *entry = mesh_book_find(book, part, GOSSIP_PART_SIZE);
	struct token_bucket changes = entry ? entry->changes : (struct token_bucket){0};
	struct token_bucket spare = book->spare;
	if (made_s * 1000ull > book->wall_ms + MESH_BOOK_EARLY_MS ||
		!may_change(book, &changes, &spare))
		return true;
	uint64_t hash = refusal_hash(book, part, made_s);
	return book->refused[hash >> 32 & (MESH_BOOK_REFUSED - 1)] == hash;
}

static enum mesh_verdict refuse(struct mesh_book *book, const struct record *record,
	const uint8_t *key, enum mesh_verdict verdict)
{
	uint64_t hash = refusal_hash(book, key, (uint32_t)(record->made_ms / 1000));
	book->refused[hash >> 32 & (MESH_BOOK_REFUSED - 1)] = hash;
	return verdict;
}

static void claims_of(
	const struct mesh_book *book, const struct mesh_entry *entry, struct mesh_claims *out)
{
	struct record record;
	(void)record_parse(entry->record, entry->size, &record);
	mesh_claims_take(book, &record, out);
}

// ---- the list ----

static uint64_t first_of(const uint8_t *id, size_t size)
{
	uint64_t first = 0;
	memcpy(&first, id, size < sizeof(first) ? size : sizeof(first));
	return __builtin_bswap64(first);
}

// The first mark that is not below. Ids are as good as random, so it lies near where it would be if
// they were spread evenly: from there steps double until it is passed. A cluster costs some more.
static unsigned find_first(const struct mesh_book *book, uint64_t first)
{
	const struct mesh_mark *marks = book->marks;
	unsigned from = 0, to = book->count, step = 4;
	unsigned middle = (unsigned)((first >> 32) * book->count >> 32);
	while (from < to) {
		if (marks[middle].first < first) {
			from = middle + 1;
			middle = from + step < to ? from + step : (from + to) / 2;
		} else {
			to = middle;
			middle = to > from + step ? to - step : (from + to) / 2;
		}
		step *= 2;
	}
	return from;
}

// By the first bytes; only equal ones are looked at whole.
unsigned mesh_book_position(const struct mesh_book *book, const uint8_t *id, size_t size)
{
	const uint64_t first = first_of(id, size);
	unsigned from = find_first(book, first);
	while (size > sizeof(first) && from < book->count && book->marks[from].first == first &&
		memcmp(book->list[from]->id, id, size) < 0)
		from++;
	return from;
}

bool mesh_book_knows(const struct mesh_book *book, const uint8_t *part, uint32_t made_s)
{
	const uint64_t first = first_of(part, GOSSIP_PART_SIZE);
	const unsigned at = find_first(book, first);
	return at < book->count && book->marks[at].first == first &&
	       book->marks[at].made_s >= made_s;
}

struct mesh_entry *mesh_book_find(const struct mesh_book *book, const uint8_t *id, size_t size)
{
	unsigned at = mesh_book_position(book, id, size);
	return at < book->count && memcmp(book->list[at]->id, id, size) == 0 ? book->list[at]
									     : NULL;
}

static void remove_at(struct mesh_book *book, unsigned at)
{
	struct mesh_claims claims;
	claims_of(book, book->list[at], &claims);
	mesh_claims_count(book, &claims, -1);
	book->changed[book->list[at]->id[0]] = true;
	free(book->list[at]);
	unsigned behind = --book->count - at;
	memmove(&book->list[at], &book->list[at + 1], behind * sizeof(struct mesh_entry *));
	memmove(&book->marks[at], &book->marks[at + 1], behind * sizeof(struct mesh_mark));
}

static bool make_longer(struct mesh_book *book)
{
	unsigned room = book->room ? book->room * 2 : 64;
	struct mesh_entry **list = realloc(book->list, room * sizeof(struct mesh_entry *));
	if (list)
		book->list = list;
	struct mesh_mark *marks = realloc(book->marks, room * sizeof(struct mesh_mark));
	if (marks)
		book->marks = marks;
	if (list && marks)
		book->room = room;
	return list && marks;
}

static void put(struct mesh_book *book, unsigned at, struct mesh_entry *entry)
{
	book->list[at] = entry;
	book->marks[at] = (struct mesh_mark){.first = first_of(entry->id, sizeof(entry->id)),
		.made_s = (uint32_t)(entry->made_ms / 1000),
		.network = entry->network,
		.wide = entry->wide,
		.circuits = entry->flags & RECORD_CIRCUITS && mesh_book_tells(entry),
		.closed_circuits = entry->flags & RECORD_CIRCUITS && entry->flags & RECORD_CLOSED,
		.proven = entry->proven_ms != 0};
	book->changed[entry->id[0]] = true;
	if (entry->over_ms < book->over_ms)
		book->over_ms = entry->over_ms;
}

static bool insert(struct mesh_book *book, struct mesh_entry *entry)
{
	if (book->count == book->room && !make_longer(book))
		return false;
	struct mesh_claims claims;
	claims_of(book, entry, &claims);
	mesh_claims_count(book, &claims, 1);
	unsigned at = mesh_book_position(book, entry->id, sizeof(entry->id));
	unsigned behind = book->count++ - at;
	memmove(&book->list[at + 1], &book->list[at], behind * sizeof(struct mesh_entry *));
	memmove(&book->marks[at + 1], &book->marks[at], behind * sizeof(struct mesh_mark));
	put(book, at, entry);
	return true;
}

// ---- who goes ----

bool mesh_book_is_proven(const struct mesh_book *book, const struct mesh_entry *entry)
{
	return entry->proven_ms != 0 && entry->proven_ms + MESH_BOOK_PROVEN_MS > book->wall_ms;
}

// The newest unproven one of the largest network goes, but not `spared`. crowded: only one that
// takes such a place; NULL: any. least: the network must be larger. False: there is none.
static bool displace(struct mesh_book *book, const struct mesh_claims *crowded, unsigned least,
	const struct mesh_entry *spared)
{
	unsigned found = 0, size = least;
	uint64_t taken = 0;
	for (unsigned i = 0; i < book->count; i++) {
		const struct mesh_entry *entry = book->list[i];
		const unsigned its = book->wide[book->marks[i].wide];
		struct mesh_claims claims;
		if (its < size || entry->own || entry == spared ||
			(its == size && entry->taken <= taken) || mesh_book_is_proven(book, entry))
			continue;
		if (crowded)
			claims_of(book, entry, &claims);
		if (crowded && !mesh_claims_meet(&claims, crowded))
			continue;
		found = i;
		size = its;
		taken = entry->taken;
	}
	if (taken > 0)
		remove_at(book, found);
	return taken > 0;
}

// Whether the quotas have room. A proven relay takes the place of unproven ones. before: its entry
// so far, which does not count any more; NULL: none.
static bool find_room(struct mesh_book *book, const struct mesh_claims *claims, bool stays,
	const struct mesh_entry *before)
{
	struct mesh_claims crowded;
	mesh_claims_crowded(book, claims, &crowded);
	while (crowded.count > 0 && stays && displace(book, &crowded, 0, before))
		mesh_claims_crowded(book, claims, &crowded);
	return crowded.count == 0;
}

// Room for a record that is new here.
static bool make_room(struct mesh_book *book, const struct record *record, bool stays)
{
	struct mesh_claims claims;
	mesh_claims_take(book, record, &claims);
	if (!find_room(book, &claims, stays, NULL))
		return false;
	if (book->count < MESH_BOOK_MAX)
		return true;
	unsigned own = record->address_count == 0
			       ? 0
			       : book->wide[mesh_wide_place(book, &record->addresses[0].address)];
	return displace(book, NULL, stays ? 0 : own + 1, NULL);
}

void mesh_book_prune(struct mesh_book *book, const struct mesh_judge *judge)
{
	for (unsigned i = book->count; i-- > 0;)
		if (!book->list[i]->own && !judge->admits(judge->context, book->list[i]->id))
			remove_at(book, i);
}

static void end_lives(struct mesh_book *book)
{
	book->over_ms = UINT64_MAX;
	for (unsigned i = book->count; i-- > 0;) {
		const struct mesh_entry *entry = book->list[i];
		if (entry->own)
			continue;
		if (entry->over_ms <= book->wall_ms)
			remove_at(book, i);
		else if (entry->over_ms < book->over_ms)
			book->over_ms = entry->over_ms;
	}
}

void mesh_book_time(struct mesh_book *book, uint64_t now_ms, uint64_t wall_ms)
{
	book->now_ms = now_ms;
	book->wall_ms = wall_ms;
	if (now_ms / 1000 != book->signed_second) {
		book->signed_last = now_ms / 1000 == book->signed_second + 1 ? book->signed_now : 0;
		book->signed_second = now_ms / 1000;
		book->signed_now = 0;
	}
	if (now_ms < book->swept_ms + SWEEP_MS)
		return;
	book->swept_ms = now_ms;
	memset(book->recent, 0, sizeof(book->recent));
	if (now_ms >= book->pardoned_ms + PARDON_MS) {
		book->pardoned_ms = now_ms;
		memset(book->refused, 0, sizeof(book->refused));
	}
	if (wall_ms >= book->over_ms)
		end_lives(book);
}

// ---- taking ----

static uint64_t over_of(const struct record *record)
{
	return record->made_ms + record->life * (uint64_t)HOUR_MS;
}

static enum mesh_verdict look(struct mesh_book *book, const uint8_t *data, size_t size,
	uint64_t hash, const struct mesh_judge *judge, struct record *record)
{
	// What was refused when others told of it may be right when the relay itself does.
	if (!judge->proven && *recent_place(book, hash) == hash)
		return MESH_KNOWN;
	if (record_parse(data, size, record) != 0)
		return MESH_MALFORMED;
	if (!judge->own && (record->made_ms > book->wall_ms + MESH_BOOK_EARLY_MS ||
				   over_of(record) <= book->wall_ms))
		return MESH_UNTIMELY;
	for (unsigned i = 0; i < record->address_count && !judge->private_addresses; i++)
		if (special_range_denied(&record->addresses[i].address, NULL))
			return MESH_SPECIAL;
	// Without a way to it, it is of no use to others.
	if (!judge->own && record->address_count + record->anchor_count == 0)
		return MESH_SPECIAL;
	return MESH_TAKEN;
}

static bool may_sign(struct mesh_book *book, const struct mesh_judge *judge)
{
	const unsigned all = MESH_BOOK_SIGNATURES, each = all * 4 / 5;
	if (judge->own)
		return true;
	if ((judge->signatures && !token_bucket_take_one(judge->signatures, book->now_ms,
					  SECOND_US / each, each)) ||
		!token_bucket_take_one(&book->signatures, book->now_ms, SECOND_US / all, all))
		return false;
	book->signed_now++;
	return true;
}

static struct mesh_entry *make_entry(struct mesh_book *book, const struct record *record,
	const uint8_t *key, const uint8_t *data, size_t size, const struct mesh_entry *before)
{
	struct mesh_entry *entry = malloc(sizeof(*entry) + size);
	if (!entry)
		return NULL;
	*entry = before ? *before : (struct mesh_entry){.taken = ++book->taken};
	memcpy(entry->id, key, sizeof(entry->id));
	memcpy(entry->key, key, sizeof(entry->key));
	entry->made_ms = record->made_ms;
	entry->over_ms = over_of(record);
	entry->flags = record->flags;
	entry->operator_id = record->operator_id;
	entry->families = 0;
	for (unsigned i = 0; i < record->address_count; i++)
		entry->families |= record->addresses[i].address.family == NET_IPV4 ? 1 : 2;
	entry->reachable = record->address_count + record->anchor_count > 0;
	entry->network = record_network(record);
	entry->wide = 0;
	if (record->address_count > 0)
		entry->wide = (uint16_t)mesh_wide_place(book, &record->addresses[0].address);
	entry->size = (uint16_t)size;
	memcpy(entry->record, data, size);
	return entry;
}

// A later record in the place of another. If its networks have no room the old one stays.
static enum mesh_verdict replace(
	struct mesh_book *book, struct mesh_entry *before, struct mesh_entry *entry, bool stays)
{
	struct mesh_claims old, new;
	claims_of(book, before, &old);
	claims_of(book, entry, &new);
	if (!mesh_claims_equal(&old, &new)) {
		mesh_claims_count(book, &old, -1);
		const bool room = entry->own || find_room(book, &new, stays, before);
		mesh_claims_count(book, room ? &new : &old, 1);
		if (!room)
			return MESH_CROWDED;
	}
	put(book, mesh_book_position(book, entry->id, sizeof(entry->id)), entry);
	free(before);
	return MESH_TAKEN;
}

// A later record of our own key is a copy's if it names none of our addresses.
static void look_for_clone(struct mesh_book *book, const uint8_t *key, const struct record *record,
	const uint8_t *data, size_t size)
{
	const struct mesh_entry *own = mesh_book_find(book, key, RECORD_ID_SIZE);
	struct record ours;
	if (!own || !own->own || own->made_ms >= record->made_ms || record->address_count == 0 ||
		record_parse(own->record, own->size, &ours) != 0)
		return;
	for (unsigned i = 0; i < record->address_count; i++)
		for (unsigned k = 0; k < ours.address_count; k++)
			if (net_address_equal(
				    &record->addresses[i].address, &ours.addresses[k].address))
				return;
	if (record_signed(data, size))
		book->clone_ms = record->made_ms;
}

static enum mesh_verdict take(struct mesh_book *book, const uint8_t *data, size_t size,
	const struct mesh_judge *judge, struct mesh_entry **out)
{
	struct record record;
	uint8_t key[RECORD_KEY_SIZE];
	const uint64_t hash = mesh_book_hash(book, data, size);
	enum mesh_verdict verdict = look(book, data, size, hash, judge, &record);
	if (verdict != MESH_TAKEN)
		return verdict;
	// From here on it costs something: the key's other form first.
	if (!may_sign(book, judge))
		return MESH_BUSY;
	*recent_place(book, hash) = hash;
	if (!record_key(&record, key) ||
		(judge->proven && memcmp(judge->proven, key, RECORD_ID_SIZE) != 0))
		return MESH_FORGED;
	if (!judge->own && !judge->admits(judge->context, key)) {
		look_for_clone(book, key, &record, data, size);
		return refuse(book, &record, key, MESH_UNWANTED);
	}
	struct mesh_entry *before = mesh_book_find(book, key, RECORD_ID_SIZE);
	// One of the future was taken before our clock was set back.
	if (before && before->made_ms >= record.made_ms &&
		before->made_ms <= book->wall_ms + MESH_BOOK_EARLY_MS)
		return MESH_KNOWN;
	// What is refused from here on is not asked for again, so a forgery may not get there.
	if (!record_signed(data, size))
		return MESH_FORGED;
	struct token_bucket changes = before ? before->changes : (struct token_bucket){0};
	if (!judge->own && !may_change(book, &changes, &book->spare))
		return MESH_HASTY;
	if (!before && !judge->own && !make_room(book, &record, judge->stays))
		return refuse(book, &record, key, MESH_CROWDED);
	struct mesh_entry *entry = make_entry(book, &record, key, data, size, before);
	if (!entry)
		return MESH_BUSY;
	entry->own = judge->own;
	entry->changes = changes;
	if (before)
		verdict = replace(book, before, entry, judge->stays);
	else
		verdict = insert(book, entry) ? MESH_TAKEN : MESH_BUSY;
	if (verdict == MESH_TAKEN)
		*out = entry;
	else
		free(entry);
	return verdict == MESH_CROWDED ? refuse(book, &record, key, verdict) : verdict;
}

enum mesh_verdict mesh_book_take(struct mesh_book *book, const uint8_t *data, size_t size,
	const struct mesh_judge *judge, struct mesh_entry **out)
{
	*out = NULL;
	enum mesh_verdict verdict = take(book, data, size, judge, out);
	book->verdicts[verdict]++;
	return verdict;
}

// ---- what we have seen ourselves ----

void mesh_book_proved(struct mesh_book *book, struct mesh_entry *entry)
{
	if (!mesh_book_is_proven(book, entry))
		entry->since_ms = book->wall_ms;
	entry->proven_ms = book->wall_ms;
	book->marks[mesh_book_position(book, entry->id, sizeof(entry->id))].proven = true;
	entry->tried_ms = book->now_ms;
	entry->failures = 0;
}

void mesh_book_set_silent(struct mesh_book *book, const uint8_t *id, bool silent)
{
	if (mesh_book_find(book, id, RECORD_ID_SIZE))
		book->marks[mesh_book_position(book, id, RECORD_ID_SIZE)].silent_s =
			silent ? (uint32_t)(book->now_ms / 1000) + MESH_BOOK_SILENT_S : 0;
}

void mesh_book_failed(struct mesh_book *book, struct mesh_entry *entry)
{
	mesh_book_set_silent(book, entry->id, true);
	entry->tried_ms = book->now_ms;
	if (entry->failures < UINT8_MAX)
		entry->failures++;
}
