// SPDX-License-Identifier: BSD-3-Clause
// Opens a letter that has come, and does what it says.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { READERS_MAX = 1024, READERS_OF_SENDER = 16, REMEMBERED = 62 * 86400 };

// ---- what letters say ----

void mail_owe(struct mail *m, struct mail_state *state, const struct mail_person *to,
	const uint8_t id[static MAIL_ID_SIZE])
{
	// Receipts for strangers never leave, so they can fill the table.
	if (state->owed_count == MAIL_TABLE_MAX)
		mail_remove_owed(state, 0);
	struct mail_owed *owed = mail_add_owed(state);

	if (owed == NULL)
		return; // a receipt less
	owed->to = *to;
	owed->time = m->now;
	owed->next = 0; // at once, also if our clock is behind the relay's
	memcpy(owed->id, id, MAIL_ID_SIZE);
}

static void take_receipts(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const struct letter_content *content)
{
	for (size_t at = 0; at + MAIL_ID_SIZE <= content->size; at += MAIL_ID_SIZE)
		for (uint32_t i = 0; i < state->sent_count; i++) {
			struct mail_sent *sent = &state->sents[i];
			if (sent->state == MAIL_RECEIVED || !mail_same_person(&sent->to, from) ||
				memcmp(sent->id, content->data + at, MAIL_ID_SIZE) != 0)
				continue;
			sent->state = MAIL_RECEIVED;
			sent->received = content->time;
			state->changed = true;
			if (m->calls.received != NULL)
				m->calls.received(m->calls.context, sent);
		}
}

// Returns false if the table of waiting files is full. The letter stays at the relay then.
static bool take_file(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *id, const struct letter_content *content)
{
	struct services_file file;

	if (services_file_parse(content->data, content->size, &file) != 0)
		return true;
	struct mail_incoming *incoming = mail_add_incoming(state);
	if (incoming == NULL)
		return false;
	incoming->from = *from;
	memcpy(incoming->relay_key, m->relay_key, MAIL_KEY_SIZE);
	memcpy(incoming->id, id, MAIL_ID_SIZE);
	incoming->size = file.size;
	incoming->epoch = file.epoch;
	// The sender names the epoch. One in the future must not keep the item for ever.
	const uint32_t epoch = file.epoch < mail_epoch(m) ? file.epoch : mail_epoch(m);
	incoming->expiry = (epoch + m->epochs) * m->epoch_seconds;
	memcpy(incoming->key, file.key, MAIL_KEY_SIZE);
	memcpy(incoming->reader_seed, file.reader_seed, MAIL_KEY_SIZE);
	memcpy(incoming->hash, file.hash, MAIL_KEY_SIZE);
	incoming->name_size = file.name_size;
	memcpy(incoming->name, file.name, file.name_size);
	if (m->calls.announced != NULL)
		m->calls.announced(m->calls.context, incoming);
	return true;
}

// false: it could not be shown.
static bool take(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *id, const struct letter_content *content)
{
	if (content->expiry != 0 && content->expiry < m->now)
		return true;
	switch (content->kind) {
	case 't':
		if (!m->calls.text(
			    m->calls.context, from, content->data, content->size, content->time))
			return false;
		mail_owe(m, state, from, id);
		return true;
	case 'f':
		return take_file(m, state, from, id, content);
	case 'r':
		take_receipts(m, state, from, content);
		return true;
	default: // of a later release
		return true;
	}
}

// ---- first letters ----

static const struct mail_secret *find_secret(
	const struct mail_state *state, enum mail_secret_kind kind, uint32_t id)
{
	for (uint32_t i = 0; i < state->secret_count; i++)
		if (state->secrets[i].kind == kind && state->secrets[i].id == id)
			return &state->secrets[i];
	return NULL;
}

static void forget_one_time(struct mail_state *state, uint32_t id)
{
	for (uint32_t i = state->secret_count; i-- > 0;)
		if (state->secrets[i].kind == MAIL_ONE_TIME && state->secrets[i].id == id)
			mail_remove_secret(state, i);
}

static bool was_read(const struct mail_state *state, const uint8_t *id)
{
	for (uint32_t i = 0; i < state->read_count; i++)
		if (memcmp(state->reads[i].id, id, MAIL_ID_SIZE) == 0)
			return true;
	return false;
}

// Notes a letter, because it may come again: the sender repeats what got no answer, and the relay
// can replay it.
static void remember(const struct mail *m, struct mail_state *state, const uint8_t *id)
{
	if (state->read_count == MAIL_TABLE_MAX)
		mail_remove_read(state, 0);
	struct mail_read *read = mail_add_read(state);

	if (read == NULL)
		return;
	memcpy(read->id, id, MAIL_ID_SIZE);
	read->until = m->now + REMEMBERED;
}

// 0; -EBADMSG: nobody can read it; -ENOENT: we have no secret for it any more.
static int read_first(struct mail *m, const struct mail_state *state, const uint8_t *bytes,
	size_t size, struct letter_ids *ids, struct letter_content *content,
	struct mail_reader *reader)
{
	const struct letter_owner owner = {m->identity_seed, m->self.identity};
	struct letter_sender sender;
	struct mlkem1024_secret kem;
	uint8_t public_key[MLKEM1024_PUBLIC_SIZE];
	struct pqxdh agreement;

	int result = letter_read_ids(bytes, size, &owner, &agreement, ids);
	if (result != 0)
		return result;
	const struct mail_secret *prekey = find_secret(state, MAIL_PREKEY, ids->prekey);
	const struct mail_secret *item =
		ids->item != 0 ? find_secret(state, MAIL_ONE_TIME, ids->item) : NULL;
	const struct mail_secret *last =
		ids->item != 0 ? item : find_secret(state, MAIL_LAST_RESORT, ids->last_resort);
	if (prekey == NULL || last == NULL) {
		pqxdh_wipe(&agreement);
		return -ENOENT;
	}
	const struct pqxdh_secrets secrets = {.prekey = prekey->x25519,
		.one_time = item != NULL ? item->x25519 : NULL,
		.kem = &kem};
	result = mlkem1024_derive(public_key, &kem, last->kem_seed);
	if (result == 0)
		result = letter_read_first(bytes, size, &owner, &agreement, &secrets, m->part,
			&sender, content, &reader->thread);
	pqxdh_wipe(&agreement);
	sodium_memzero(&kem, sizeof(kem));
	if (result != 0)
		return result;
	memcpy(reader->from.identity, sender.identity, MAIL_KEY_SIZE);
	memcpy(reader->from.delivery, sender.delivery, MAIL_KEY_SIZE);
	reader->begun = m->now;
	return 0;
}

// Bytes. The user's callback may save registers that still hold a key, as printf does on arm64.
enum { STACK_WIPED = 16 * 1024 };

// Keeps a new thread, because a sender of release 0.2 goes on with it. Other senders begin one with
// each letter. So the sender's own oldest thread makes room, or else the oldest with only one
// letter.
static void keep_reader(struct mail_state *state, const struct mail_reader *reader)
{
	uint32_t own = 0, oldest_own = 0, oldest_single = 0;

	for (uint32_t i = state->reader_count; i-- > 0;) {
		if (state->readers[i].thread.next == reader->thread.next)
			oldest_single = i;
		if (mail_same_person(&state->readers[i].from, &reader->from)) {
			oldest_own = i;
			own++;
		}
	}
	if (own >= READERS_OF_SENDER)
		mail_remove_reader(state, oldest_own);
	else if (state->reader_count >= READERS_MAX)
		mail_remove_reader(state, oldest_single);
	struct mail_reader *kept = mail_add_reader(state);
	if (kept != NULL)
		*kept = *reader;
}

static bool open_first(struct mail *m, struct mail_state *state, const uint8_t *bytes, size_t size,
	const uint8_t *id)
{
	struct mail_reader reader = {0};
	struct letter_content content;
	struct letter_ids ids;

	if (was_read(state, id))
		return true;
	if (read_first(m, state, bytes, size, &ids, &content, &reader) != 0) {
		m->unreadable++;
		return true;
	}
	const bool taken = take(m, state, &reader.from, id, &content);
	if (taken) {
		keep_reader(state, &reader);
		remember(m, state, id);
		if (ids.item != 0)
			forget_one_time(state, ids.item);
	}
	sodium_memzero(&reader, sizeof(reader));
	sodium_stackzero(STACK_WIPED);
	return taken;
}

// ---- next letters ----

static bool open_next(struct mail *m, struct mail_state *state, struct mail_reader *reader,
	const uint8_t *bytes, size_t size, const uint8_t *id)
{
	struct thread_reader before = reader->thread;
	struct letter_content content;
	bool done = true;

	state->changed = true;
	if (letter_read_next(bytes, size, &reader->thread, m->part, &content) != 0) {
		m->unreadable++;
	} else if (!take(m, state, &reader->from, id, &content)) {
		reader->thread = before; // its key is needed again
		done = false;
	} else if (state->read_count < MAIL_TABLE_MAX / 2) { // the rest is for first letters
		remember(m, state, id);
	}
	sodium_memzero(&before, sizeof(before));
	sodium_stackzero(STACK_WIPED);
	return done;
}

// ---- all letters ----

bool mail_open_letter(
	struct mail *m, struct mail_state *state, const struct services_pulled_letter *letter)
{
	const size_t size = services_letter_size[letter->size];
	uint8_t hash[BLAKE3_HASH_LENGTH];

	blake3_hash(letter->bytes, size, hash);
	for (uint32_t i = 0; i < state->reader_count; i++)
		if (thread_reader_find(&state->readers[i].thread, letter->bytes) != NULL)
			return open_next(m, state, &state->readers[i], letter->bytes, size, hash);
	return open_first(m, state, letter->bytes, size, hash);
}
