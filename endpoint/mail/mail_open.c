// SPDX-License-Identifier: BSD-3-Clause
// Opens a letter that has come, and keeps the threads that senders of release 0.2 go on with.
#include "endpoint/account/room_book.h"
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { READERS_MAX = 1024, READERS_OF_SENDER = 16 };

// ---- first letters ----

const struct mail_secret *mail_find_secret(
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

// The secrets that open one letter.
struct opening {
	struct pqxdh agreement;
	struct pqxdh_secrets secrets;
	const uint8_t *kem_seed;
	struct mlkem1024_secret kem;
	uint8_t reply_secret[MAIL_KEY_SIZE];
};

const struct mail_secret *mail_find_kem(
	const struct mail_state *state, const struct letter_ids *ids)
{
	if (ids->item == 0)
		return mail_find_secret(state, MAIL_LAST_RESORT, ids->last_resort);
	if (!letter_has_reply_key(ids))
		return mail_find_secret(state, MAIL_ONE_TIME, ids->item);
	for (uint32_t i = 0; i < state->secret_count; i++)
		if (state->secrets[i].kind == MAIL_LAST_RESORT &&
			state->secrets[i].bundle == ids->prekey)
			return &state->secrets[i];
	return NULL;
}

static bool is_revocation(const struct letter_ids *ids)
{
	return ids->format == LETTER_FORMAT_2 && (ids->prekey | ids->item | ids->last_resort) == 0;
}

static bool find_published(
	const struct mail_state *state, const struct letter_ids *ids, struct opening *out)
{
	const struct mail_secret *prekey = &mail_revocation_secret, *secret = prekey;

	if (!is_revocation(ids)) {
		prekey = mail_find_secret(state, MAIL_PREKEY, ids->prekey);
		secret = mail_find_kem(state, ids);
	}
	if (prekey == NULL || secret == NULL)
		return false;
	out->secrets.prekey = prekey->x25519;
	out->secrets.one_time = secret->kind == MAIL_ONE_TIME ? secret->x25519 : NULL;
	out->kem_seed = secret->kem_seed;
	return true;
}

static bool find_reply_secret(const struct mail *m, const struct mail_state *state,
	const uint8_t *bytes, size_t size, const struct letter_ids *ids, struct opening *out)
{
	const struct letter_owner owner = {m->identity_seed, m->self.identity, m->memo};
	struct letter_sender sender;

	if (letter_read_sender(bytes, size, &owner, &out->agreement, &sender) < 0)
		return false;
	const struct mail_person from = mail_person_of_sender(&sender);
	out->secrets.reply_secret = out->reply_secret;
	return mail_reply_find(m, state, &from, ids, out->reply_secret);
}

// 0; -EBADMSG: nobody can read it; -ENOENT: we have no secret for it any more.
static int read_first(struct mail *m, const struct mail_state *state, const uint8_t *bytes,
	size_t size, struct letter_ids *ids, struct letter_content *content,
	struct mail_reader *reader)
{
	const struct letter_owner owner = {m->identity_seed, m->self.identity, m->memo};
	struct opening o = {.secrets = {.kem = &o.kem, .memo = m->memo}};
	struct letter_sender sender;
	uint8_t public_key[MLKEM1024_PUBLIC_SIZE];

	int result = letter_read_ids(bytes, size, &owner, &o.agreement, ids);
	if (result != 0)
		return result;
	if (find_published(state, ids, &o) &&
		(!letter_has_reply_key(ids) || find_reply_secret(m, state, bytes, size, ids, &o)))
		result = mlkem1024_derive(public_key, &o.kem, o.kem_seed);
	else
		result = -ENOENT;
	if (result == 0)
		result = letter_read_first(bytes, size, &owner, &o.agreement, &o.secrets, m->part,
			&sender, content, &reader->thread);
	sodium_memzero(&o, sizeof(o));
	if (result != 0)
		return result;
	if (is_revocation(ids) && content->kind != 'm') // all else needs ML-KEM
		return -EBADMSG;
	if (is_revocation(ids)) // it gets no receipt
		content->id = NULL;
	reader->from = mail_person_of_sender(&sender);
	reader->begun = m->now;
	return 0;
}

// Bytes. The user's callback may save registers that still hold a key, as printf does on arm64.
enum { STACK_WIPED = 16 * 1024 };

// Chooses the thread that makes room in a full table: a stranger's before a contact's, and then one
// with a single letter before others. Returns reader_count if only the new thread may go.
static uint32_t choose_evicted(
	const struct mail *m, const struct mail_state *state, const struct mail_reader *added)
{
	enum { IN_USE = 1, OF_CONTACT = 2 };
	unsigned lowest = mail_is_contact(m, &added->from) ? OF_CONTACT + IN_USE + 1 : OF_CONTACT;
	uint32_t chosen = state->reader_count;

	for (uint32_t i = 0; i < state->reader_count && lowest > 0; i++) {
		const struct mail_reader *reader = &state->readers[i];
		const unsigned worth = (mail_is_contact(m, &reader->from) ? OF_CONTACT : 0U) +
				       (reader->thread.next != added->thread.next ? IN_USE : 0U);
		if (worth < lowest) {
			lowest = worth;
			chosen = i;
		}
	}
	return chosen;
}

static void keep_reader(
	const struct mail *m, struct mail_state *state, const struct mail_reader *reader)
{
	uint32_t own = 0, evicted = 0;

	for (uint32_t i = state->reader_count; i-- > 0;)
		if (memcmp(state->readers[i].from.identity, reader->from.identity, MAIL_KEY_SIZE) ==
			0) {
			evicted = i;
			own++;
		}
	if (own >= READERS_OF_SENDER || state->reader_count >= READERS_MAX) {
		if (own < READERS_OF_SENDER)
			evicted = choose_evicted(m, state, reader);
		if (evicted == state->reader_count)
			return;
		mail_remove_reader(state, evicted);
	}
	struct mail_reader *kept = mail_add_reader(state);
	if (kept != NULL)
		*kept = *reader;
}

// Asks for a letter again if its MAC proves that a contact wrote it. Any other letter causes no
// packet, because the relay can leave junk and watch where we connect.
static void handle_unreadable(struct mail *m, struct mail_state *state, const uint8_t *bytes,
	size_t size, const uint8_t *id)
{
	const struct letter_owner owner = {m->identity_seed, m->self.identity, m->memo};
	struct letter_sender sender = {0};
	struct pqxdh agreement;
	struct letter_ids ids;

	int result = letter_read_ids(bytes, size, &owner, &agreement, &ids);
	if (result == 0)
		result = letter_read_sender(bytes, size, &owner, &agreement, &sender);
	pqxdh_wipe(&agreement);
	const struct mail_person from = mail_person_of_sender(&sender);
	if (result > 0 && mail_is_contact(m, &from)) {
		mail_remember_letter(m, state, id);
		mail_reply_repeat(m, state, &from, &ids);
		mail_ask_again(m, state, &from, id);
	} else if (result != 0) { // sending again repairs a lost receipt
		m->unreadable++;
	}
}

static bool open_first(struct mail *m, struct mail_state *state, const uint8_t *bytes, size_t size,
	const uint8_t *id)
{
	struct mail_reader reader = {0};
	struct letter_content content;
	struct letter_ids ids;

	if (mail_was_read(state, id))
		return true;
	if (read_first(m, state, bytes, size, &ids, &content, &reader) != 0) {
		handle_unreadable(m, state, bytes, size, id);
		sodium_stackzero(STACK_WIPED);
		return true;
	}
	const bool taken = mail_accept(m, state, &reader.from, id, &content);
	if (taken) {
		if (ids.format == LETTER_FORMAT_1)
			keep_reader(m, state, &reader);
		// A replayed receipt changes nothing, and its MAC shows that no message is lost.
		if (ids.format == LETTER_FORMAT_1 || content.kind != 'r')
			mail_remember_letter(m, state, id);
		if (ids.item != 0 && !letter_has_reply_key(&ids))
			forget_one_time(state, ids.item);
		mail_reply_hear(m, state, &reader.from, &ids, &content);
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
	} else if (!mail_accept(m, state, &reader->from, id, &content)) {
		reader->thread = before; // its key is needed again
		done = false;
	} else if (state->read_count < MAIL_TABLE_MAX / 2) { // the rest is for first letters
		mail_remember_letter(m, state, id);
	}
	sodium_memzero(&before, sizeof(before));
	sodium_stackzero(STACK_WIPED);
	return done;
}

// ---- all letters ----

bool mail_letter_is_first(const struct mail *m, const struct mail_state *state,
	const struct services_pulled_letter *letter)
{
	const struct letter_owner owner = {m->identity_seed, m->self.identity, m->memo};
	struct pqxdh agreement;
	struct letter_ids ids;

	const int result = letter_read_ids(
		letter->bytes, services_letter_size[letter->size], &owner, &agreement, &ids);
	pqxdh_wipe(&agreement);
	return result == 0 &&
	       (!m->may_be_displaced || mail_find_secret(state, MAIL_PREKEY, ids.prekey) != NULL);
}

static bool is_invitation(const struct letter_content *content)
{
	const size_t size = strlen(ROOM_ENTRIES_SCHEME);

	return content->kind == 't' && content->size > size &&
	       memcmp(content->data, ROOM_ENTRIES_SCHEME, size) == 0;
}

// Returns true for a contact's new card, or our own devices' changes, whose first letter has
// expired. The waiting letters are then all younger than that update. Our own new keys count at any
// age, because they end a removed device's changes.
static bool is_missed_update(
	const struct mail *m, const struct mail_person *from, const struct letter_content *content)
{
	const bool is_own = memcmp(from->identity, m->self.identity, MAIL_KEY_SIZE) == 0;

	if (is_own && content->kind == 'k')
		return true;
	return content->kind == (is_own ? 's' : 'm') &&
	       (uint64_t)epoch_at(content->time, m->epoch_seconds) + m->epochs <= mail_epoch(m);
}

void mail_peek_letter(
	struct mail *m, const struct mail_state *state, const struct services_pulled_letter *letter)
{
	struct mail_reader reader = {0};
	struct letter_content content;
	struct letter_ids ids;

	m->sender.count = 0;
	if (read_first(m, state, letter->bytes, services_letter_size[letter->size], &ids, &content,
		    &reader) == 0) {
		if (is_invitation(&content))
			content.kind = 'g';
		if (m->previews ? is_missed_update(m, &reader.from, &content) : content.kind == 'g')
			(void)m->calls.update(m->calls.context, &reader.from, &content, &m->sender);
	}
	sodium_memzero(&reader, sizeof(reader));
	sodium_stackzero(STACK_WIPED);
}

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
