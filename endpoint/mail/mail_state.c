// SPDX-License-Identifier: BSD-3-Clause
// See mail_state.h. One function for each table names its fields, to read and to write them.
#include "endpoint/mail/mail_state.h"

#include "lib/crypto/blake3.h"
#include "lib/wire/owned_fields.h"

#include <sodium.h>

#include <stdlib.h>

static const char magic[] = "blindrelay-mail\n";

enum {
	MAGIC_SIZE = sizeof(magic) - 1,
	SENT_DAYS = 60, // that `relaycall sent` tells of a letter after it has expired
	ROSTER_DAYS = 400,
	DAY = 86400,
};

// ---- tables ----

#define LIMIT_OF(plural) limit_at(offsetof(struct mail_state, plural))

static uint32_t limit_at(size_t table)
{
	const bool is_of_people = table == offsetof(struct mail_state, writers) ||
				  table == offsetof(struct mail_state, cursors) ||
				  table == offsetof(struct mail_state, rosters);

	return is_of_people ? MAIL_PEOPLE_MAX : MAIL_TABLE_MAX;
}

static void *add_item(void **items, uint32_t *count, uint32_t limit, size_t size)
{
	uint8_t *all = *items;

	if (*count >= limit)
		return NULL;
	if ((*count & (*count - 1)) == 0) { // a power of two, or none: it is full
		const size_t room = *count == 0 ? 1 : 2 * (size_t)*count;
		uint8_t *larger = calloc(room, size);
		if (larger == NULL)
			return NULL;
		if (*count > 0) {
			memcpy(larger, all, *count * size);
			sodium_memzero(all, *count * size);
		}
		free(all);
		*items = all = larger;
	}
	return all + (*count)++ * size;
}

static void remove_item(void *items, uint32_t *count, size_t size, uint32_t at)
{
	uint8_t *all = items;

	(*count)--;
	memmove(all + at * size, all + (at + 1) * size, (*count - at) * size);
	sodium_memzero(all + *count * size, size);
}

#define X(name, plural)                                                                            \
	struct mail_##name *mail_add_##name(struct mail_state *state)                              \
	{                                                                                          \
		void *items = state->plural;                                                       \
		struct mail_##name *added =                                                        \
			add_item(&items, &state->name##_count, LIMIT_OF(plural), sizeof(*added));  \
		state->plural = items;                                                             \
		state->changed = true;                                                             \
		return added;                                                                      \
	}                                                                                          \
	void mail_remove_##name(struct mail_state *state, uint32_t at)                             \
	{                                                                                          \
		remove_item(state->plural, &state->name##_count, sizeof(state->plural[0]), at);    \
		state->changed = true;                                                             \
	}
MAIL_TABLES(X)
#undef X

void mail_sent_wipe_copy(struct mail_sent *sent)
{
	if (sent->copy != NULL)
		sodium_memzero(sent->copy, sent->copy_size);
	free(sent->copy);
	sent->copy = NULL;
	sent->copy_size = 0;
}

void mail_remove_sents(struct mail_state *state, uint32_t at, uint32_t count)
{
	struct mail_sent *all = state->sents;

	if (count == 0)
		return;
	for (uint32_t i = 0; i < count; i++)
		mail_sent_wipe_copy(&all[at + i]);
	state->sent_count -= count;
	memmove(all + at, all + at + count, (state->sent_count - at) * sizeof(*all));
	sodium_memzero(all + state->sent_count, count * sizeof(*all));
	state->changed = true;
}

bool mail_sent_is_diverted(const struct mail_sent *sent)
{
	return sent->state == MAIL_UNSURE && sent->letters > 0;
}

bool mail_sent_is_open(const struct mail_sent *sent)
{
	return sent->state == MAIL_UNSURE || sent->state == MAIL_STORED ||
	       sent->state == MAIL_QUEUED;
}

bool mail_sent_keep_copy(struct mail_sent *sent, const uint8_t *data, uint16_t size)
{
	mail_sent_wipe_copy(sent);
	sent->copy = calloc(1, size + 1U);
	if (sent->copy == NULL)
		return false;
	memcpy(sent->copy, data, size);
	sent->copy_size = size;
	return true;
}

// ---- fields ----

static void person_fields(struct native_fields *f, struct mail_person *person)
{
	field_array(f, person->identity, MAIL_KEY_SIZE);
	field_array(f, person->delivery, MAIL_KEY_SIZE);
}

static void secret_fields(struct native_fields *f, struct mail_secret *s)
{
	field_u8(f, &s->kind);
	field_u32(f, &s->id);
	field_u32(f, &s->bundle);
	field_u32(f, &s->until);
	field_array(f, s->x25519, MAIL_KEY_SIZE);
	field_array(f, s->kem_seed, MLKEM1024_SEED_SIZE);
}

static void prekey_batch_fields(struct native_fields *f, struct mail_prekey_batch *p)
{
	field_array(f, p->relay_key, MAIL_KEY_SIZE);
	field_u32(f, &p->month);
	field_u32(f, &p->version);
	field_u32(f, &p->prekey);
	field_u32(f, &p->time);
	field_u32(f, &p->checked);
}

static void writer_fields(struct native_fields *f, struct mail_writer *w)
{
	person_fields(f, &w->to);
	field_array(f, w->relay_key, MAIL_KEY_SIZE);
	field_u32(f, &w->begun);
	field_u32(f, &w->paid);
	field_u32(f, &w->keys);
	field_array(f, w->reminder.message, sizeof(w->reminder.message));
	field_u32(f, &w->reminder.epoch);
	field_u32(f, &w->reminder.next);
	field_u32(f, &w->reminder.missed);
	field_u32(f, &w->reminder.count);
	field_u64(f, &w->reminder.old_key);
}

static void reader_fields(struct native_fields *f, struct mail_reader *r)
{
	person_fields(f, &r->from);
	field_u32(f, &r->begun);
	field_array(f, r->thread.chain, THREAD_KEY_SIZE);
	field_u32(f, &r->thread.next);
	field_u32(f, &r->thread.count);
	if (!fields_require(f, r->thread.count <= THREAD_KEPT))
		r->thread.count = 0;
	for (uint32_t i = 0; i < r->thread.count; i++) {
		field_u32(f, &r->thread.kept[i].number);
		field_array(f, r->thread.kept[i].step.key, THREAD_KEY_SIZE);
		field_array(f, r->thread.kept[i].step.tag, THREAD_TAG_SIZE);
	}
}

static void read_fields(struct native_fields *f, struct mail_read *r)
{
	field_array(f, r->id, MAIL_ID_SIZE);
	field_u32(f, &r->until);
}

static void outgoing_fields(struct native_fields *f, struct mail_outgoing *o)
{
	person_fields(f, &o->to);
	field_array(f, o->relay_key, MAIL_KEY_SIZE);
	field_array(f, o->id, MAIL_ID_SIZE);
	field_u8(f, &o->size);
	if (fields_require(f, o->size < SERVICES_LETTER_SIZES))
		field_array(f, o->bytes, services_letter_size[o->size]);
}

static void sent_fields(struct native_fields *f, struct mail_sent *s)
{
	person_fields(f, &s->to);
	field_array(f, s->id, MAIL_ID_SIZE);
	field_u8(f, &s->kind);
	field_u8(f, &s->state);
	field_u32(f, &s->time);
	field_u32(f, &s->expiry);
	field_u32(f, &s->received);
	field_u64(f, &s->size);
	field_array(f, s->title, MAIL_TITLE_SIZE);
	fields_require(f, s->title[MAIL_TITLE_SIZE - 1] == 0);
}

static void upload_fields(struct native_fields *f, struct mail_upload *u)
{
	person_fields(f, &u->to);
	field_array(f, u->relay_key, MAIL_KEY_SIZE);
	field_array(f, u->file, MAIL_KEY_SIZE);
	field_u32(f, &u->epoch);
	field_u32(f, &u->time);
	field_array(f, u->key, MAIL_KEY_SIZE);
	field_array(f, u->writer_seed, MAIL_KEY_SIZE);
	field_array(f, u->reader_seed, MAIL_KEY_SIZE);
	field_u32(f, &u->chunks);
}

static void incoming_fields(struct native_fields *f, struct mail_incoming *i)
{
	person_fields(f, &i->from);
	field_array(f, i->relay_key, MAIL_KEY_SIZE);
	field_array(f, i->id, MAIL_ID_SIZE);
	field_u64(f, &i->size);
	field_u32(f, &i->epoch);
	field_u32(f, &i->expiry);
	field_array(f, i->key, MAIL_KEY_SIZE);
	field_array(f, i->reader_seed, MAIL_KEY_SIZE);
	field_array(f, i->hash, MAIL_KEY_SIZE);
	field_u8(f, &i->kept);
	field_u8(f, &i->name_size);
	field_array(f, i->name, i->name_size);
}

static void owed_fields(struct native_fields *f, struct mail_owed *o)
{
	person_fields(f, &o->to);
	field_array(f, o->id, MAIL_ID_SIZE);
	field_u32(f, &o->time);
	field_u32(f, &o->next);
}

static void seen_fields(struct native_fields *f, struct mail_seen *s)
{
	field_array(f, s->relay_key, MAIL_KEY_SIZE);
	field_u32(f, &s->epoch);
	field_u64(f, &s->number);
}

static void cursor_fields(struct native_fields *f, struct mail_cursor *c)
{
	person_fields(f, &c->to);
	field_u32(f, &c->first);
	field_u32(f, &c->last);
	for (unsigned i = 0; i < MAIL_SEARCHES; i++)
		field_u32(f, &c->page[i]);
}

static void roster_fields(struct native_fields *f, struct mail_roster *r)
{
	person_fields(f, &r->card);
	field_u32(f, &r->checked);
	field_u32(f, &r->dated);
	field_u32(f, &r->term);
	field_u8(f, &r->devices.count);
	if (fields_require(
		    f, r->devices.count <= DEVICES_FURTHER_MAX && r->term <= DEVICES_TERM_MAX))
		field_array(f, r->devices.keys, r->devices.count * sizeof(r->devices.keys[0]));
}

// ---- fields that version 2 has added ----

static void resend_fields(struct native_fields *f, struct mail_sent *s)
{
	const uint8_t *copy = s->copy;
	uint16_t size = s->copy_size;
	bool has_copy = copy != NULL;

	field_array(f, s->letter, MAIL_ID_SIZE);
	field_array(f, s->relay_key, MAIL_KEY_SIZE);
	field_u32(f, &s->prekey);
	field_u32(f, &s->next);
	field_u8(f, &s->letters);
	field_bool(f, &has_copy);
	if (!has_copy)
		return;
	field_u16(f, &size);
	fields_require(f, size <= SERVICES_LETTER_MAX - LETTER_FIRST_OVERHEAD);
	if (copy != NULL) { // only while writing
		field_bytes(f, &copy, size);
		return;
	}
	copy = fields_taken(f, size);
	fields_require(f, copy != NULL && mail_sent_keep_copy(s, copy, size));
}

static void version_2_fields(struct native_fields *f, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->prekey_batch_count; i++)
		field_u32(f, &state->prekey_batches[i].dated);
	for (uint32_t i = 0; i < state->outgoing_count; i++) {
		field_u32(f, &state->outgoings[i].time);
		field_u32(f, &state->outgoings[i].unanswered);
	}
	for (uint32_t i = 0; i < state->sent_count; i++)
		resend_fields(f, &state->sents[i]);
	for (uint32_t i = 0; i < state->owed_count; i++)
		field_bool(f, &state->oweds[i].asks);
}

static void migrate_version_1(struct mail_state *state)
{
	for (uint32_t i = 0; i < state->prekey_batch_count; i++)
		state->prekey_batches[i].dated = state->prekey_batches[i].time;
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		state->outgoings[i].unanswered = 1;
	for (uint32_t i = 0; i < state->sent_count; i++)
		memcpy(state->sents[i].letter, state->sents[i].id, MAIL_ID_SIZE);
}

// ---- the whole file ----

// Allocates a table that is about to be read, with the capacity that add_item expects.
static void *allocate_table(struct native_fields *f, uint32_t count, size_t size)
{
	size_t capacity = 1;

	// Each item holds at least an id.
	if (!fields_require(f, count <= cursor_left(&f->in) / MAIL_ID_SIZE))
		return NULL;
	while (capacity < count)
		capacity *= 2;
	void *items = calloc(capacity, size);
	fields_require(f, items != NULL);
	return items;
}

// flatten: each step of a dialog reads and writes all tables.
#define X(name, plural)                                                                            \
	__attribute__((flatten)) static void name##_table(                                         \
		struct native_fields *f, struct mail_state *state)                                 \
	{                                                                                          \
		uint32_t count = state->name##_count;                                              \
		field_u32(f, &count);                                                              \
		if (!fields_writing(f) && count > 0 &&                                             \
			fields_require(f, count <= LIMIT_OF(plural)))                              \
			state->plural = allocate_table(f, count, sizeof(*state->plural));          \
		for (uint32_t i = 0; i < count && state->plural != NULL && !f->failed; i++) {      \
			state->name##_count += !fields_writing(f);                                 \
			name##_fields(f, &state->plural[i]);                                       \
		}                                                                                  \
	}
MAIL_TABLES(X)
#undef X

static void version_3_fields(struct native_fields *f, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->outgoing_count; i++) {
		field_u32(f, &state->outgoings[i].page);
		field_u32(f, &state->outgoings[i].prekey);
	}
	cursor_table(f, state);
	field_u32(f, &state->pages);
	field_u32(f, &state->swept);
	field_bool(f, &state->swept_after_pull);
}

static void migrate_version_2(struct mail_state *state)
{
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		for (uint32_t k = 0; k < state->sent_count; k++)
			if (memcmp(state->sents[k].letter, state->outgoings[i].id, MAIL_ID_SIZE) ==
				0)
				state->outgoings[i].prekey = state->sents[k].prekey;
}

static void version_4_fields(struct native_fields *f, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->prekey_batch_count; i++)
		field_u32(f, &state->prekey_batches[i].devices);
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		field_bool(f, &state->outgoings[i].fans_out);
	for (uint32_t i = 0; i < state->sent_count; i++)
		field_bool(f, &state->sents[i].is_unlisted);
	for (uint32_t i = 0; i < state->upload_count; i++)
		field_u32(f, &state->uploads[i].readers);
	roster_table(f, state);
}

static void all_tables(struct native_fields *f, struct mail_state *state)
{
	uint32_t version = MAIL_STATE_VERSION;

	field_u32(f, &version);
#define X(name, plural) name##_table(f, state);
	MAIL_VERSION_1_TABLES(X)
#undef X
	if (version >= 2)
		version_2_fields(f, state);
	else
		migrate_version_1(state);
	if (version >= 3)
		version_3_fields(f, state);
	else
		migrate_version_2(state);
	if (version >= 4)
		version_4_fields(f, state);
}

void mail_state_checksum(const uint8_t *data, size_t size, uint8_t out[static MAIL_KEY_SIZE])
{
	enum { HASH_STACK = 32 << 10 };

	blake3_hash(data, size, out);
	sodium_stackzero(HASH_STACK);
}

int mail_state_read(struct mail_state *state, const uint8_t *data, size_t size)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];

	*state = (struct mail_state){0};
	if (size == 0)
		return 0;
	if (size < MAGIC_SIZE + 4 + sizeof(hash) || memcmp(data, magic, MAGIC_SIZE) != 0)
		return -EBADMSG;
	mail_state_checksum(data, size - sizeof(hash), hash);
	if (memcmp(hash, data + size - sizeof(hash), sizeof(hash)) != 0)
		return -EBADMSG;
	return mail_state_read_trusted(state, data, size);
}

int mail_state_read_trusted(struct mail_state *state, const uint8_t *data, size_t size)
{
	*state = (struct mail_state){0};
	size -= BLAKE3_HASH_LENGTH;
	struct native_fields f = {.in = cursor_make(data + MAGIC_SIZE, size - MAGIC_SIZE)};
	struct native_fields version = f;
	if (fields_number(&version, 0, 4) > MAIL_STATE_VERSION)
		return -EPROTONOSUPPORT;
	all_tables(&f, state);
	const int result = fields_read_end(&f);
	if (result != 0)
		mail_state_free(state);
	state->changed = false;
	return result;
}

int mail_state_write(const struct mail_state *state, uint8_t **out, size_t *size)
{
	struct mail_state copy = *state; // the tables stay where they are
	size_t room = MAGIC_SIZE + sizeof(*state) + BLAKE3_HASH_LENGTH;

#define X(name, plural) room += 4 + state->name##_count * sizeof(state->plural[0]);
	MAIL_TABLES(X)
#undef X
	for (uint32_t i = 0; i < state->sent_count; i++)
		room += state->sents[i].copy_size;
	*out = malloc(room);
	if (*out == NULL)
		return -ENOMEM;
	memcpy(*out, magic, MAGIC_SIZE);
	struct native_fields f = {.out = *out, .room = room, .written = MAGIC_SIZE};
	all_tables(&f, &copy);
	mail_state_checksum(*out, f.written, *out + f.written);
	*size = f.written + BLAKE3_HASH_LENGTH;
	return 0;
}

void mail_state_free(struct mail_state *state)
{
	for (uint32_t i = 0; i < state->sent_count; i++)
		mail_sent_wipe_copy(&state->sents[i]);
#define X(name, plural)                                                                            \
	if (state->plural != NULL)                                                                 \
		sodium_memzero(state->plural, state->name##_count * sizeof(state->plural[0]));     \
	free(state->plural);
	MAIL_TABLES(X)
#undef X
	*state = (struct mail_state){0};
}

// ---- time ----

// Removes items in one pass, and wipes the places that become free.
#define EXPIRE(name, plural, condition)                                                            \
	{                                                                                          \
		uint32_t kept = 0;                                                                 \
		for (uint32_t i = 0; i < state->name##_count; i++) {                               \
			const struct mail_##name *item = &state->plural[i];                        \
			if (!(condition) && kept++ != i)                                           \
				state->plural[kept - 1] = *item;                                   \
		}                                                                                  \
		while (state->name##_count > kept)                                                 \
			mail_remove_##name(state, state->name##_count - 1);                        \
	}

void mail_state_expire_keys(struct mail_state *state, uint32_t now)
{
	EXPIRE(secret, secrets, item->until < now)
	EXPIRE(reader, readers, now > item->begun && now - item->begun > SENT_DAYS * DAY)
}

void mail_state_expire(struct mail_state *state, uint32_t now)
{
	EXPIRE(read, reads, item->until < now)
	EXPIRE(outgoing, outgoings,
		item->time != 0 && now > item->time && now - item->time > SENT_DAYS / 2 * DAY)
	EXPIRE(writer, writers, now > item->begun && now - item->begun > SENT_DAYS * DAY)
	EXPIRE(roster, rosters,
		item->checked != 0 && now > item->checked &&
			now - item->checked > ROSTER_DAYS * DAY)
	EXPIRE(upload, uploads, now > item->time && now - item->time > DAY)
	EXPIRE(incoming, incomings, item->expiry < now)
	EXPIRE(owed, oweds, now > item->time && now - item->time > SENT_DAYS / 2 * DAY)
	// Release 0.2 notes such a receipt for each contact when a letter cannot be opened.
	EXPIRE(owed, oweds, memcmp(item->id, item->to.identity, MAIL_ID_SIZE) == 0)
	EXPIRE(sent, sents,
		item->copy == NULL && !mail_sent_is_open(item) && now > item->expiry &&
			now - item->expiry > SENT_DAYS * DAY)
}
