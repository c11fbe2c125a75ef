// SPDX-License-Identifier: BSD-3-Clause
// Offers, uses and wipes reply keys (reply_key.h). A message adds a one-time secret to the
// last-resort key, so it has forward secrecy also when the relay gives no one-time item.
//
// Reading a letter only notes what its sender has used. The answer wipes that, or else the daily
// sweep. So the letters of one fetch open in any order, and again after a crash.
//
// Only saved contacts exchange keys, because only they ask again for a letter that does not open.
#include "endpoint/mail/private.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <string.h>
#include <sys/param.h>

enum {
	// A sender stops using a key so long before its owner wipes it that the last letter opens.
	USED_FOR = MAIL_KEY_LIFE - MAIL_KEY_GRACE - MAIL_DAY,
	PEERS_OF_CONTACT = 2 * (DEVICES_FURTHER_MAX + 1), // a contact chooses its devices' keys
	AHEAD_MAX = 365 * MAIL_DAY,
	LEAVES_OF_PEER = 16, // each time that its entry has expired, a peer takes another leaf
};

// ---- peers ----

static uint16_t book_number(const struct mail_person *other)
{
	return other->identity[0] % REPLY_BOOKS;
}

static struct reply_book *book_of(const struct mail_state *state, const struct mail_person *other)
{
	return mail_store_replies(state->store, book_number(other));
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

// ---- making our keys ----
//
// Our keys are not random. They are leaves of the books' trees, so a backup derives the keys that
// were made after it. The tree forgets a leaf when the key is made, so stolen files do not.

static void start_at_random(struct mail *m, struct reply_book *book)
{
	uint8_t seed[SEED_TREE_SEED_SIZE];

	mail_random(m, seed, sizeof(seed));
	book->changed |= seed_tree_start(&book->tree, seed);
	sodium_memzero(seed, sizeof(seed));
}

void mail_reply_begin(struct mail *m, struct mail_state *state)
{
	struct reply_book *root =
		state->store != NULL ? mail_store_replies(state->store, REPLY_ROOT) : NULL;

	if (root != NULL && root->tree.count == 0)
		start_at_random(m, root);
}

// Returns the peer's book. A new book gets its tree from the root. If `takes`, the book is stored,
// and then the root forgets that tree. So no crash loses it, or leaves the root able to derive a
// key in use.
static struct reply_book *book_with_tree(
	const struct mail_state *state, const struct mail_person *other, bool takes)
{
	uint8_t seed[SEED_TREE_SEED_SIZE];
	struct reply_book *book = book_of(state, other);

	if (book->tree.count > 0 && (book->peers != NULL || !takes))
		return book;
	struct reply_book *root = mail_store_replies(state->store, REPLY_ROOT);
	const bool is_derived = seed_tree_derive(&root->tree, book_number(other), seed);
	book = book_of(state, other);
	if (is_derived && book->tree.count == 0)
		(void)seed_tree_start(&book->tree, seed);
	sodium_memzero(seed, sizeof(seed));
	if (!is_derived || !takes)
		return book;
	book->changed = true;
	root = mail_store_replies(state->store, REPLY_ROOT);
	seed_tree_remove(&root->tree, book_number(other));
	root->changed = true;
	return book_of(state, other);
}

// Derives the key that this peer gets next, and names its leaf. Returns false if none is left.
static bool derive_key(const struct seed_tree *tree, const struct mail_person *self,
	const struct mail_person *other, struct reply_key *out, uint16_t *leaf)
{
	const struct mail_person pair[] = {*self, *other};
	uint8_t leaves[BLAKE3_HASH_LENGTH], seed[SEED_TREE_SEED_SIZE];

	static_assert(sizeof(leaves) >= LEAVES_OF_PEER * sizeof(*leaf), "one hash names them");
	blake3_hash(pair, sizeof(pair), leaves);
	for (size_t i = 0; i < LEAVES_OF_PEER; i++) {
		*leaf = (uint16_t)(leaves[2 * i] << 8 | leaves[2 * i + 1]);
		if (!seed_tree_derive(tree, *leaf, seed))
			continue;
		reply_key_start(out, seed);
		sodium_memzero(seed, sizeof(seed));
		return true;
	}
	return false;
}

static void make_key(struct mail *m, struct reply_book *book, struct reply_peer *peer)
{
	uint8_t seed[SEED_TREE_SEED_SIZE];
	uint16_t leaf;

	if (book->tree.count == 0)
		start_at_random(m, book);
	if (derive_key(&book->tree, &peer->self, &peer->other, &peer->own, &leaf)) {
		seed_tree_remove(&book->tree, leaf);
		return;
	}
	mail_random(m, seed, sizeof(seed));
	reply_key_start(&peer->own, seed);
	sodium_memzero(seed, sizeof(seed));
}

// ---- making peers ----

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

// Returns the peer, which may be new. NULL: memory is short.
static struct reply_peer *ensure_peer(struct mail *m, struct mail_state *state,
	const struct mail_person *self, const struct mail_person *other)
{
	if (state->store == NULL || !plan_sweep(m, state))
		return NULL;
	struct reply_peer *peer = find_peer(state, self, other), **stalest = NULL;
	unsigned count = 0;

	if (peer != NULL)
		return peer;
	struct reply_book *book = book_with_tree(state, other, true);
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
	make_key(m, book, peer);
	touch(m, state, peer);
	return peer;
}

// ---- wiping ----

// Wipes all that the peer has used or skipped, also for letters that have not arrived.
static void wipe_used(struct reply_book *book, struct reply_peer *peer)
{
	book->changed |= reply_key_advance(&peer->own, peer->used);
}

// Corrects a time that was stored while a clock was ahead.
static void limit(const struct mail *m, struct reply_book *book, uint32_t *time, uint32_t ahead)
{
	if (*time <= (uint64_t)mail_clock_later(m) + ahead + MAIL_DAY)
		return;
	*time = mail_clock_later(m) + ahead;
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
		limit(m, book, &peer->noted, 0);
		wipe_used(book, peer);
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
	return peer->key.id != 0 && peer->key.position < REPLY_POSITION_MAX &&
	       m->now <= (uint64_t)peer->noted + USED_FOR &&
	       peer->installation == bundle_installation(bundle);
}

// The position follows the relay's clock, because a snapshot can take ours back. So after a restore
// we skip the secrets that we have used since, which the peer has wiped. The limit keeps a relay
// from using the key up.
static void use_key(const struct mail *m, struct reply_key *key, struct mail_sealing *sealing)
{
	const uint64_t latest = (uint64_t)m->own_now + AHEAD_MAX;

	(void)reply_key_advance(key, MIN(m->relay_now, latest) << 8);
	(void)reply_key_secret(key, key->position, sealing->secret);
	sealing->keys.reply_secret = sealing->secret;
	sealing->ids.item = (uint32_t)(key->position >> 8);
	sealing->ids.last_resort = (uint8_t)key->position + 1U;
	(void)reply_key_advance(key, key->position + 1);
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

// Repeats our key until the peer holds it, in each letter that does not grow by it.
static void write_note(const struct reply_peer *peer, struct reply_note *note,
	struct letter_content *content, struct mail_sealing *sealing)
{
	const size_t taken = letter_size_needed(content, LETTER_FORMAT_2) + LETTER_NOTE_HEAD;

	note->held_id = peer->key.id;
	note->held_position = peer->key.position;
	note->key = peer->own;
	const size_t least = taken + reply_note_build(sealing->note, note);
	note->has_parts = !peer->is_held &&
			  least + REPLY_KEY_SIZE <= services_letter_size[mail_size_for(least)];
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
			wipe_used(book, peer);
	if (sealing->ids.format != LETTER_FORMAT_2 || (bundle->flags & BUNDLE_STANDS_IN) != 0 ||
		!mail_is_contact(m, &m->person) || !mail_installation(state, &note.installation))
		return;
	const struct mail_person self = mail_person_of_sender(&sealing->sender);
	struct reply_peer *peer = ensure_peer(m, state, &self, &m->person);
	if (peer == NULL)
		return;
	if (is_message) {
		name_lost_items(peer, content->id, &note);
		// An item comes first, because its secret has never left the recipient.
		if (sealing->ids.item != 0)
			add_item(peer, content->id, sealing->ids.item);
		else if (can_use_key(m, peer, bundle))
			use_key(m, &peer->key, sealing);
	}
	if (is_message || peer->until < m->now + MAIL_KEY_LIFE - MAIL_DAY)
		touch(m, state, peer);
	write_note(peer, &note, content, sealing);
	sodium_memzero(&note, sizeof(note));
}

// ---- the peer's letters ----

bool mail_reply_find(const struct mail *m, const struct mail_state *state,
	const struct mail_person *from, const struct letter_ids *ids,
	uint8_t secret[static MAIL_KEY_SIZE])
{
	const struct reply_peer *peer = find_peer(state, &m->self, from);
	const uint64_t position = letter_reply_position(ids);
	struct reply_key key;
	uint16_t leaf;

	if (peer != NULL)
		return reply_key_secret(&peer->own, position, secret);
	// A restored backup may be older than the key. Nothing is stored before the letter opens.
	const bool is_found = state->store != NULL &&
			      derive_key(&book_with_tree(state, from, false)->tree, &m->self, from,
				      &key, &leaf) &&
			      reply_key_secret(&key, position, secret);
	sodium_memzero(&key, sizeof(key));
	return is_found;
}

// Returns true if the peer has changed.
static bool note_use(struct reply_peer *peer, const struct reply_note *note)
{
	const bool was_held = peer->is_held;

	peer->is_held = note->held_id == peer->own.id;
	if (!peer->is_held || note->held_position <= peer->used)
		return peer->is_held != was_held;
	peer->used = note->held_position;
	return true;
}

// Ignores an earlier note, because a relay can replay a receipt. Returns true if the peer has
// changed.
static bool take_key(const struct mail *m, struct reply_peer *peer, const struct reply_note *note,
	uint32_t written)
{
	const uint32_t noted = written < m->now ? written : m->now;

	if (noted < peer->noted && peer->noted <= mail_clock_later(m))
		return false;
	if (note->key.id != peer->key.id)
		peer->key = note->has_parts ? note->key : (struct reply_key){0};
	else if (!reply_key_advance(&peer->key, note->key.position) &&
		 peer->installation == note->installation && noted - peer->noted < MAIL_DAY)
		return false;
	peer->installation = note->installation;
	peer->noted = noted;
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

void mail_reply_hear(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const struct letter_ids *ids, const struct letter_content *content)
{
	const bool has_used_key = letter_has_reply_key(ids);
	struct reply_note note;
	const bool has_note = content->note != NULL &&
			      reply_note_parse(content->note, content->note_size, &note) == 0;

	if (!has_note)
		note = (struct reply_note){0};
	if (!has_note && !has_used_key && content->kind != 'a')
		return;
	expire_lost_items(state, &note);
	// A former contact may still use our key.
	struct reply_peer *peer = has_used_key || (has_note && mail_is_contact(m, from))
					  ? ensure_peer(m, state, &m->self, from)
					  : find_peer(state, &m->self, from);
	if (peer != NULL) {
		if (has_used_key) { // the longest messages have no room for a note
			note.held_id = peer->own.id;
			note.held_position =
				MIN(letter_reply_position(ids) + 1, REPLY_POSITION_MAX);
		}
		bool changes = note_use(peer, &note);
		// A request without a note ends the key: its sender no longer has us as a contact.
		if (has_note || content->kind == 'a')
			changes |= take_key(m, peer, &note, content->time);
		changes |= content->kind == 'r' && forget_confirmed(peer, content);
		if (changes)
			touch(m, state, peer);
	}
	sodium_memzero(&note, sizeof(note));
}

void mail_reply_repeat(const struct mail *m, struct mail_state *state,
	const struct mail_person *from, const struct letter_ids *ids)
{
	struct reply_peer *peer =
		letter_has_reply_key(ids) ? find_peer(state, &m->self, from) : NULL;

	if (peer == NULL)
		return;
	peer->is_held = false;
	touch(m, state, peer);
}
