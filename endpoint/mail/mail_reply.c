// SPDX-License-Identifier: BSD-3-Clause
// Offers, uses and wipes reply keys (reply_key.h). A message takes one in place of the last-resort
// key, so it has forward secrecy also when the relay gives no one-time item.
//
// Reading a letter only notes what its sender has used. The answer wipes that, or else the daily
// sweep. So the letters of one fetch open in any order, and again after a crash.
//
// Only saved contacts exchange keys, because only they ask again for a letter that does not open.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

enum {
	RENEWED = 7 * MAIL_DAY,
	// A sender stops using a key so long before its owner wipes it that the last letter opens.
	USED_FOR = MAIL_KEY_LIFE - MAIL_KEY_GRACE - MAIL_DAY,
	PEERS_OF_CONTACT = 2 * (DEVICES_FURTHER_MAX + 1), // a contact chooses its devices' keys
};

// ---- peers ----

static struct reply_book *book_of(const struct mail_state *state, const struct mail_person *other)
{
	return mail_store_replies(state->store, other->identity[0] % REPLY_BOOKS);
}

static struct reply_peer *find_peer(const struct mail_state *state, const struct mail_person *self,
	const struct mail_person *other)
{
	struct reply_peer *peer = state->store != NULL ? book_of(state, other)->peers : NULL;

	while (peer != NULL &&
		!(mail_same_person(&peer->self, self) && mail_same_person(&peer->other, other)))
		peer = peer->next;
	return peer;
}

// Notes a change of the peer that was found last.
static void touch(const struct mail *m, const struct mail_state *state, struct reply_peer *peer)
{
	peer->until = m->now + MAIL_KEY_LIFE;
	state->store->replies.changed = true;
}

static const uint8_t sweep_label[MAIL_KEY_SIZE] = "reply keys";

// Returns the row with the day of the last sweep. NULL: there are no reply keys.
static struct mail_seen *find_sweep(const struct mail_state *state)
{
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (memcmp(state->seens[i].relay_key, sweep_label, MAIL_KEY_SIZE) == 0)
			return &state->seens[i];
	return NULL;
}

static bool plan_sweep(const struct mail *m, struct mail_state *state)
{
	if (find_sweep(state) != NULL)
		return true;
	struct mail_seen *sweep = mail_add_seen(state);
	if (sweep == NULL)
		return false;
	memcpy(sweep->relay_key, sweep_label, MAIL_KEY_SIZE);
	sweep->number = m->own_now / MAIL_DAY;
	return true;
}

// Returns the peer, which may be new. NULL: `other` is no contact, or memory is short.
static struct reply_peer *ensure_peer(const struct mail *m, struct mail_state *state,
	const struct mail_person *self, const struct mail_person *other)
{
	if (state->store == NULL || !mail_is_contact(m, other) || !plan_sweep(m, state))
		return NULL;
	struct reply_peer *peer = find_peer(state, self, other), **stalest = NULL;
	struct reply_book *book = book_of(state, other);
	unsigned count = 0;

	if (peer != NULL)
		return peer;
	for (struct reply_peer **link = &book->peers; *link != NULL; link = &(*link)->next) {
		if (memcmp((*link)->other.identity, other->identity, MAIL_KEY_SIZE) != 0)
			continue;
		if (count++ == 0 || (*link)->until < (*stalest)->until)
			stalest = link;
	}
	if (count >= PEERS_OF_CONTACT)
		reply_book_remove(book, stalest);
	peer = reply_book_add(book);
	if (peer == NULL)
		return NULL;
	peer->self = *self;
	peer->other = *other;
	touch(m, state, peer);
	return peer;
}

// ---- wiping ----

static void remove_own(struct reply_peer *peer, unsigned at)
{
	peer->own_count--;
	memmove(&peer->own[at], &peer->own[at + 1], (peer->own_count - at) * sizeof(peer->own[0]));
	sodium_memzero(&peer->own[peer->own_count], sizeof(peer->own[0]));
}

static bool wipe_secrets(struct reply_own *own)
{
	const uint8_t end = own->used < REPLY_SECRETS ? own->used : REPLY_SECRETS - 1;

	if (own->wiped >= end)
		return false;
	for (uint8_t i = end; own->wiped == 0 && i < REPLY_SECRETS; i++)
		reply_key_secret(own->seed, i, own->secrets[i]);
	sodium_memzero(own->seed, sizeof(own->seed));
	sodium_memzero(own->secrets, end * sizeof(own->secrets[0]));
	own->wiped = end;
	return true;
}

// Wipes all that the peer has used or left behind, also for letters that have not arrived.
static void wipe_used(const struct mail *m, struct reply_book *book, struct reply_peer *peer)
{
	for (unsigned i = peer->own_count; i-- > 0;) {
		if (peer->own[i].number < peer->highest || peer->own[i].until < m->now) {
			remove_own(peer, i);
			book->changed = true;
		} else {
			book->changed |= wipe_secrets(&peer->own[i]);
		}
	}
}

// Corrects an expiry that was stored while a clock was ahead.
static void limit(const struct mail *m, struct reply_book *book, uint32_t *until, uint32_t life)
{
	if (*until <= (uint64_t)mail_clock_later(m) + life + MAIL_DAY)
		return;
	*until = mail_clock_later(m) + life;
	book->changed = true;
}

static void sweep_book(const struct mail *m, struct reply_book *book)
{
	for (struct reply_peer **link = &book->peers; *link != NULL;) {
		struct reply_peer *peer = *link;
		if (peer->until < m->now) {
			reply_book_remove(book, link);
			continue;
		}
		limit(m, book, &peer->until, MAIL_KEY_LIFE);
		limit(m, book, &peer->key_until, USED_FOR);
		for (unsigned i = 0; i < peer->own_count; i++)
			limit(m, book, &peer->own[i].until, MAIL_KEY_LIFE);
		wipe_used(m, book, peer);
		link = &peer->next;
	}
}

void mail_reply_age(const struct mail *m, struct mail_state *state)
{
	struct mail_seen *sweep = find_sweep(state);

	if (state->store == NULL || sweep == NULL || sweep->number == m->own_now / MAIL_DAY)
		return;
	sweep->number = m->own_now / MAIL_DAY;
	state->changed = true;
	for (unsigned number = 0; number < REPLY_BOOKS; number++) {
		sweep_book(m, mail_store_replies(state->store, number));
		mail_store_yield(state);
	}
}

// ---- our letters ----

// The key of another installation would open on no device.
static bool can_use_key(
	const struct mail *m, const struct reply_peer *peer, const struct bundle *bundle)
{
	return peer->key.number != 0 && m->now <= peer->key_until &&
	       peer->key.installation == bundle_installation(bundle);
}

static void use_key(struct reply_peer *peer, struct mail_sealing *sealing)
{
	if (peer->used < REPLY_SECRETS)
		peer->used++;
	reply_key_secret(peer->key.seed, (uint8_t)(peer->used - 1), sealing->secret);
	sealing->keys.one_time = peer->key.x25519;
	sealing->keys.kem = peer->key.kem;
	sealing->keys.reply_secret = sealing->secret;
	sealing->ids.item = peer->key.number;
	sealing->ids.last_resort = peer->used;
}

static void remove_item(struct reply_peer *peer, unsigned at)
{
	peer->item_count--;
	memmove(&peer->items[at], &peer->items[at + 1],
		(peer->item_count - at) * sizeof(peer->items[0]));
}

static void add_item(struct reply_peer *peer, const uint8_t *message, uint32_t id)
{
	if (peer->item_count == REPLY_ITEMS_MAX)
		remove_item(peer, 0);
	struct reply_item *item = &peer->items[peer->item_count++];
	memcpy(item->message, message, sizeof(item->message));
	item->id = id;
}

// A relay may have recorded a letter that it has not delivered. Its item would open the message.
static void name_lost_items(
	const struct reply_peer *peer, const uint8_t *message, struct reply_note *note)
{
	for (unsigned i = peer->item_count; i-- > 0 && note->lost_count < REPLY_LOST_MAX;)
		if (memcmp(peer->items[i].message, message, sizeof(peer->items[i].message)) == 0)
			note->lost[note->lost_count++] = peer->items[i].id;
}

static bool needs_new_key(
	const struct mail *m, const struct reply_peer *peer, uint16_t installation)
{
	if (peer->own_count == 0 || peer->needs_key)
		return true;
	const struct reply_own *own = &peer->own[peer->own_count - 1];
	return own->used > 0 || own->installation != installation ||
	       (peer->held == own->number && mail_clock_beyond(m, own->made, RENEWED));
}

// The number follows the clock, so it also rises after a restored backup.
static void make_key(struct mail *m, struct reply_peer *peer, uint16_t installation)
{
	uint32_t last = peer->highest;

	if (peer->own_count > 0 && peer->own[peer->own_count - 1].number > last)
		last = peer->own[peer->own_count - 1].number;
	if (peer->own_count == REPLY_OWN_MAX)
		remove_own(peer, 0);
	struct reply_own *own = &peer->own[peer->own_count++];
	own->number = m->now > last ? m->now : last + (last < UINT32_MAX);
	own->installation = installation;
	own->made = m->now;
	mail_random(m, own->x25519, sizeof(own->x25519));
	mail_random(m, own->kem_seed, sizeof(own->kem_seed));
	mail_random(m, own->seed, sizeof(own->seed));
	peer->needs_key = false;
}

static bool publish(const struct reply_own *own, struct reply_key *out)
{
	struct mlkem1024_secret unused;

	out->number = own->number;
	out->installation = own->installation;
	memcpy(out->seed, own->seed, sizeof(out->seed));
	crypto_scalarmult_base(out->x25519, own->x25519);
	const int result = mlkem1024_derive(out->kem, &unused, own->kem_seed);
	sodium_memzero(&unused, sizeof(unused));
	return result == 0;
}

// Repeats our newest key until the peer holds it. A repeat makes no message's letter larger.
static void offer_key(struct mail *m, struct mail_state *state, struct reply_peer *peer,
	bool may_repeat, struct reply_note *note)
{
	uint16_t installation;

	if (!mail_installation(state, &installation))
		return;
	if (needs_new_key(m, peer, installation))
		make_key(m, peer, installation);
	else if (!may_repeat || peer->held == peer->own[peer->own_count - 1].number)
		return;
	struct reply_own *own = &peer->own[peer->own_count - 1];
	if (own->until < m->now + MAIL_KEY_LIFE - MAIL_DAY) {
		own->until = m->now + MAIL_KEY_LIFE;
		touch(m, state, peer);
	}
	note->has_key = publish(own, &note->key);
}

static void write_note(struct mail *m, struct mail_state *state, struct reply_peer *peer,
	struct reply_note *note, struct letter_content *content, struct mail_sealing *sealing)
{
	const size_t taken = letter_size_needed(content, LETTER_FORMAT_2) + LETTER_NOTE_HEAD;
	const size_t room = services_letter_size[mail_size_for(taken)];

	note->held = peer->key.number;
	note->used = peer->used;
	const size_t with_key = taken + reply_note_build(sealing->note, note) + REPLY_KEY_SIZE;
	// A card would take four times the space. The text behind it has room for the key.
	if (with_key <= (content->kind == 'c' ? room : SERVICES_LETTER_MAX))
		offer_key(m, state, peer, with_key <= room || !letter_is_message(content->kind),
			note);
	const size_t size = reply_note_build(sealing->note, note);
	if (taken + size > SERVICES_LETTER_MAX)
		return;
	content->note = sealing->note;
	content->note_size = (uint16_t)size;
}

void mail_reply_prepare(struct mail *m, struct mail_state *state, const struct bundle *bundle,
	struct letter_content *content, struct mail_sealing *sealing)
{
	const bool is_message = letter_is_message(content->kind);
	struct reply_note note = {0};

	if (state->store == NULL || (!is_message && content->kind != 'r' && content->kind != 'a'))
		return;
	// The user answers a person, whichever of its devices has written.
	struct reply_book *book = book_of(state, &m->person);
	for (struct reply_peer *peer = book->peers; peer != NULL; peer = peer->next)
		if (memcmp(peer->other.identity, m->person.identity, MAIL_KEY_SIZE) == 0)
			wipe_used(m, book, peer);
	if (sealing->ids.format != LETTER_FORMAT_2 || (bundle->flags & BUNDLE_READS_NOTES) == 0)
		return;
	const struct mail_person self = mail_person_of_sender(&sealing->sender);
	struct reply_peer *peer = ensure_peer(m, state, &self, &m->person);
	if (peer == NULL)
		return;
	if (is_message) {
		name_lost_items(peer, content->id, &note);
		// An item comes first, because it also works after either side has restored a
		// backup.
		if (sealing->ids.item != 0)
			add_item(peer, content->id, sealing->ids.item);
		else if (can_use_key(m, peer, bundle))
			use_key(peer, sealing);
		touch(m, state, peer);
	}
	write_note(m, state, peer, &note, content, sealing);
	sodium_memzero(&note, sizeof(note));
}

// ---- the peer's letters ----

static struct reply_own *find_own(struct reply_peer *peer, uint32_t number)
{
	for (unsigned i = peer != NULL ? peer->own_count : 0; i-- > 0;)
		if (peer->own[i].number == number)
			return &peer->own[i];
	return NULL;
}

const struct reply_own *mail_reply_find(const struct mail *m, const struct mail_state *state,
	const struct mail_person *from, const struct letter_ids *ids,
	uint8_t secret[static MAIL_KEY_SIZE])
{
	const struct reply_own *own = find_own(find_peer(state, &m->self, from), ids->item);

	if (own == NULL || ids->last_resort <= own->wiped || ids->last_resort > REPLY_SECRETS)
		return NULL;
	if (own->wiped == 0)
		reply_key_secret(own->seed, (uint8_t)(ids->last_resort - 1), secret);
	else
		memcpy(secret, own->secrets[ids->last_resort - 1], MAIL_KEY_SIZE);
	return own;
}

// Returns true if the peer has changed.
static bool note_use(struct reply_peer *peer, uint32_t held, uint8_t used)
{
	struct reply_own *own = find_own(peer, held);
	const bool is_further = own != NULL && used > own->used;
	const bool changes = is_further || held != peer->held;

	if (is_further)
		own->used = used;
	peer->held = held;
	if (held > peer->highest)
		peer->highest = held;
	return changes;
}

// Ignores an earlier key, because a relay can replay a receipt. Returns true if the peer has
// changed.
static bool take_key(const struct mail *m, struct reply_peer *peer, const struct reply_key *key,
	uint32_t written)
{
	const uint32_t until = (written < m->now ? written : m->now) + USED_FOR;

	if (key->number > peer->key.number) {
		peer->key = *key;
		peer->used = 0;
	} else if (key->number < peer->key.number || until <= peer->key_until + MAIL_DAY) {
		return false;
	}
	peer->key_until = until;
	return true;
}

static bool forget_confirmed(struct reply_peer *peer, const struct letter_content *receipt)
{
	const unsigned count = peer->item_count;

	for (size_t at = 0; at + MAIL_ID_SIZE <= receipt->size; at += MAIL_ID_SIZE)
		for (unsigned i = peer->item_count; i-- > 0;)
			if (memcmp(peer->items[i].message, receipt->data + at,
				    sizeof(peer->items[i].message)) == 0)
				remove_item(peer, i);
	return peer->item_count < count;
}

// The items go when the fetch ends, because their letters may still wait in a pair queue.
static void expire_lost_items(struct mail_state *state, const struct reply_note *note)
{
	for (unsigned k = 0; k < note->lost_count; k++)
		for (uint32_t i = 0; i < state->secret_count; i++)
			if (state->secrets[i].kind == MAIL_ONE_TIME &&
				state->secrets[i].id == note->lost[k]) {
				state->secrets[i].until = 0;
				state->changed = true;
			}
}

void mail_reply_hear(const struct mail *m, struct mail_state *state, const struct mail_person *from,
	const struct letter_ids *ids, const struct letter_content *content)
{
	struct reply_note note = {0};

	if (content->note == NULL && !letter_has_reply_key(ids))
		return;
	if (content->note == NULL ||
		reply_note_parse(content->note, content->note_size, &note) != 0)
		note = (struct reply_note){0};
	if (letter_has_reply_key(ids)) { // the longest messages have no room for a note
		note.held = ids->item;
		note.used = (uint8_t)ids->last_resort;
	}
	expire_lost_items(state, &note);
	struct reply_peer *peer = ensure_peer(m, state, &m->self, from);
	if (peer == NULL) // a former contact may still use our key
		peer = find_peer(state, &m->self, from);
	if (peer != NULL) {
		bool changes = note_use(peer, note.held, note.used);
		changes |= note.has_key && take_key(m, peer, &note.key, content->time);
		changes |= content->kind == 'r' && forget_confirmed(peer, content);
		if (changes)
			touch(m, state, peer);
	}
	sodium_memzero(&note, sizeof(note));
}

void mail_reply_renew(const struct mail *m, struct mail_state *state,
	const struct mail_person *from, const struct letter_ids *ids)
{
	struct reply_peer *peer =
		letter_has_reply_key(ids) ? ensure_peer(m, state, &m->self, from) : NULL;

	if (peer == NULL)
		return;
	(void)note_use(peer, ids->item, 0);
	peer->needs_key = true;
	touch(m, state, peer);
}
