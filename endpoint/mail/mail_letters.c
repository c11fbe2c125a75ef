// SPDX-License-Identifier: BSD-3-Clause
// Leaves letters at a contact's relay: first those that got no answer, then queued texts, what is
// posted, receipts and requests, and messages that are sent again. A letter is sealed once and
// noted, so a repetition has the same bytes, and the relay stores it once.
//
// Each letter takes prekeys of the contact and begins a new thread. A stored chain key would seal
// two letters after the disk was rolled back, and a program cannot notice a rollback.
#include "endpoint/mail/private.h"
#include "lib/wire/services_wake.h"

#include <sodium.h>

#include <string.h>

// What the next letter holds.
struct content {
	struct letter_content letter;
	struct mail_sent *sent; // the message that is queued or sent again, or NULL
	struct mail_walk walk;  // that has found it
	uint8_t data[MAIL_TEXT_MAX];
};

// ---- flooded queues ----

static bool is_flooded(const struct mail *m)
{
	return m->flooded_epoch == mail_epoch(m) &&
	       memcmp(m->flooded, m->person.delivery, MAIL_KEY_SIZE) == 0;
}

// Returns true if the message is in a pair queue, and this dialog can do no better.
static bool stays_diverted(const struct mail *m, const struct mail_sent *sent)
{
	return sent != NULL && mail_sent_is_diverted(sent) &&
	       ((is_flooded(m) && (m->is_surplus || !mail_is_due(sent->next, m->now))) ||
		       (sent->kind == 'f' &&
			       memcmp(sent->relay_key, m->relay_key, MAIL_KEY_SIZE) != 0));
}

// Goes on after a refusal that shows a flood. The recipient may never read a pair queue, so the
// contact must be one to whom later fetches send again.
static void notice_flood(struct mail *m, struct mail_state *state, uint32_t at, unsigned price)
{
	// With the default limits, our own letters alone do not raise the price.
	const bool is_flood = m->trouble == MAIL_QUEUE_FULL ||
			      (m->trouble == MAIL_SHARE_FULL && price > SERVICES_POSTAGE_MIN);

	if (!is_flood || is_flooded(m) || !mail_is_contact(m, &m->card))
		return;
	m->trouble = MAIL_NO_TROUBLE;
	m->is_surplus = false;
	m->flooded_epoch = m->leaving_epoch;
	memcpy(m->flooded, m->person.delivery, MAIL_KEY_SIZE);
	if (at < state->outgoing_count &&
		stays_diverted(m, mail_outbox_of(state, &state->outgoings[at])))
		mail_remove_outgoing(state, at);
}

// ---- what is to be said ----

static size_t write_file(const struct mail *m, const struct mail_state *state, uint8_t *out)
{
	const struct mail_upload *upload = mail_find_upload(m, state);
	uint8_t hash[BLAKE3_HASH_LENGTH];

	if (upload == NULL ||
		upload->readers != device_list_digest(mail_devices_of(state, &m->card)))
		return 0;
	blake3_finish(&m->hash.state, hash, sizeof(hash));
	const struct services_file file = {.size = m->size,
		.epoch = upload->epoch,
		.key = upload->key,
		.reader_seed = upload->reader_seed,
		.hash = hash,
		.name = (const uint8_t *)m->name,
		.name_size = m->name_size};
	return services_file_build(out, MAIL_TEXT_MAX, &file);
}

static size_t write_owed(
	const struct mail *m, const struct mail_state *state, bool asks, uint8_t *out)
{
	size_t size = 0;

	for (uint32_t i = 0; i < state->owed_count && size < MAIL_RECEIPTS * MAIL_ID_SIZE; i++) {
		const struct mail_owed *owed = &state->oweds[i];
		if (!mail_same_person(&owed->to, &m->person) || owed->asks != asks ||
			!mail_is_due(owed->next, m->now))
			continue;
		memcpy(out + size, owed->id, MAIL_ID_SIZE);
		size += MAIL_ID_SIZE;
	}
	return size;
}

struct letter_content mail_sent_content(const struct mail_sent *sent)
{
	const bool repeats = letter_is_update(sent->kind) && sent->since != 0;

	return (struct letter_content){.kind = sent->kind,
		.time = repeats ? (uint32_t)sent->since : sent->time,
		.data = sent->copy,
		.size = sent->copy_size,
		.id = sent->id};
}

// Takes the content from the outbox. Returns false if there is no message, or if another program
// has just sealed it.
static bool choose_copy(const struct mail_state *state, struct content *out)
{
	const struct mail_sent *sent = out->sent;

	if (sent == NULL || mail_find_outgoing(state, sent->letter) < state->outgoing_count)
		return false;
	out->letter = mail_sent_content(sent);
	return true;
}

// Chooses what the next letter holds. Returns false if there is nothing to send.
static bool choose(const struct mail *m, struct mail_state *state, struct content *out)
{
	static const uint8_t no_id[MAIL_ID_SIZE];
	struct letter_content *letter = &out->letter;

	*letter = (struct letter_content){
		.kind = m->kind, .time = m->now, .data = out->data, .id = m->id};
	out->sent = mail_cursors_seek(state, &m->person, MAIL_SEARCH_QUEUED, m->now, &out->walk);
	while (stays_diverted(m, out->sent))
		out->sent = mail_cursors_next(
			state, &m->person, MAIL_SEARCH_QUEUED, m->now, &out->walk);
	if (out->sent != NULL)
		return choose_copy(state, out);
	if (m->kind != 0 && m->kind != 'f') {
		letter->data = (const uint8_t *)m->text;
		letter->size = m->size;
		return true;
	}
	if (m->kind == 'f') {
		letter->size = write_file(m, state, out->data);
		return letter->size > 0;
	}
	// A receipt has the record, too, and must not overtake the blocks that go ahead of it.
	out->sent = m->is_at_former ? mail_update_find_unsent(m, state, &out->walk) : NULL;
	if (out->sent != NULL)
		return choose_copy(state, out);
	letter->id = no_id;
	for (const char *kind = "ra"; *kind != 0 && !is_flooded(m); kind++) {
		letter->kind = (uint8_t)*kind;
		letter->size = write_owed(m, state, *kind == 'a', out->data);
		if (letter->size > 0)
			return true;
	}
	out->sent = mail_outbox_due(m, state, &out->walk);
	return choose_copy(state, out);
}

// ---- sealing ----

static void forget_owed(
	const struct mail *m, struct mail_state *state, const struct letter_content *content)
{
	for (uint32_t i = state->owed_count; i-- > 0;) {
		if (!mail_same_person(&state->oweds[i].to, &m->person))
			continue;
		for (size_t at = 0; at < content->size; at += MAIL_ID_SIZE)
			if (memcmp(state->oweds[i].id, content->data + at, MAIL_ID_SIZE) == 0) {
				mail_remove_owed(state, i);
				break;
			}
	}
}

// Records what a sealed letter holds. Returns false without memory.
static bool note(struct mail *m, struct mail_state *state, const struct content *content,
	struct mail_outgoing *letter)
{
	const struct mail_upload *upload = m->kind == 'f' ? mail_find_upload(m, state) : NULL;
	struct mail_sent *sent = content->sent;

	if (sent == NULL && !mail_is_posting(m)) {
		forget_owed(m, state, &content->letter);
		return true;
	}
	if (sent == NULL) {
		sent = mail_outbox_add(m, state, &content->letter);
		if (sent == NULL)
			return false;
		if (upload != NULL)
			mail_remove_upload(state, (uint32_t)(upload - state->uploads));
		m->kind = 0;
	} else if (sent->state == MAIL_STORED && m->resends_left > 0) {
		m->resends_left--;
	}
	letter->fans_out = (sent->state != MAIL_STORED || letter_is_for_contacts(sent->kind)) &&
			   sent->letters == 0;
	letter->page = content->sent != NULL ? content->walk.page : m->page;
	memcpy(sent->letter, letter->id, MAIL_ID_SIZE);
	memcpy(sent->relay_key, m->relay_key, MAIL_KEY_SIZE);
	return true;
}

static void address(
	const struct mail *m, const struct letter_ids *ids, struct mail_outgoing *letter)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];

	blake3_hash(letter->bytes, services_letter_size[letter->size], hash);
	letter->to = m->person;
	letter->time = m->now;
	memcpy(letter->relay_key, m->relay_key, MAIL_KEY_SIZE);
	memcpy(letter->id, hash, MAIL_ID_SIZE);
	letter->prekey = ids->format == LETTER_FORMAT_2 ? ids->prekey : 0;
	letter->page = MAIL_NO_PAGE;
}

struct mail_outgoing *mail_seal(struct mail *m, struct mail_state *state,
	struct letter_content content, const struct bundle *bundle, const struct bundle_item *item)
{
	struct mail_outgoing *letter = mail_add_outgoing(state);
	struct mail_sealing s;
	struct thread_writer thread;

	if (letter == NULL) {
		mail_fail(m, MAIL_NO_MEMORY);
		return NULL;
	}
	bundle_choose(bundle, item, &s.keys, &s.ids);
	s.keys.memo = m->memo;
	mail_random(m, &s.fresh, sizeof(s.fresh));
	mail_attach_record(m, &content);
	const uint8_t *seed = mail_choose_sender(m, &content, &s.sender);
	// The longest messages fit only into format 1.
	if (letter_size_needed(&content, LETTER_FORMAT_2) <= SERVICES_LETTER_MAX)
		s.ids.format = LETTER_FORMAT_2;
	mail_reply_prepare(m, state, bundle, &content, &s);
	letter->size = mail_size_for(letter_size_needed(&content, s.ids.format));
	const int result = letter_write_first(letter->bytes, services_letter_size[letter->size],
		&content, &s.keys, &s.ids, &s.sender, seed, &s.fresh, &thread);
	address(m, &s.ids, letter);
	sodium_memzero(&s, sizeof(s));
	sodium_memzero(&thread, sizeof(thread));
	if (result == 0)
		return letter;
	mail_remove_outgoing(state, state->outgoing_count - 1);
	mail_fail(m, MAIL_BAD_KEYS);
	return NULL;
}

static void seal(struct mail *m, struct mail_state *state, const struct content *content,
	const struct bundle *bundle, const struct bundle_item *item)
{
	struct mail_outgoing *letter = mail_seal(m, state, content->letter, bundle, item);

	if (letter == NULL || note(m, state, content, letter))
		return;
	mail_remove_outgoing(state, state->outgoing_count - 1);
	mail_fail(m, MAIL_NO_MEMORY);
}

// ---- the contact's keys ----

static void take_keys(struct mail *m, struct mail_state *state, const uint8_t *body, size_t size)
{
	struct content content = {0};
	struct mail_taken taken;

	m->trouble = mail_take_bundle(m, state, body, size, &taken);
	// An upload can outlast its recipient's keys.
	if (m->kind == 'f' && m->calls.is_retired != NULL &&
		m->calls.is_retired(m->calls.context, m->card.identity))
		m->trouble = MAIL_BAD_KEYS;
	if (m->trouble != MAIL_NO_TROUBLE)
		return;
	if ((taken.bundle.flags & BUNDLE_STANDS_IN) != 0) // its secrets are gone
		mail_revoke(m, state);
	mail_outbox_review(m, state, &taken.bundle);
	// The relay gives the same item again for a while, but it opens one letter only.
	const bool has_item = taken.has_item && taken.item.id != m->used_item &&
			      (m->wallet == NULL || mail_wallet_use_item(m->wallet, taken.item.id));
	if (choose(m, state, &content) && (!m->takes_bundle || content.letter.kind == 'r')) {
		seal(m, state, &content, &taken.bundle, has_item ? &taken.item : NULL);
		// This is no failure, because the prekeys still serve after their owner's upgrade.
		m->has_outdated |=
			(taken.bundle.flags & (BUNDLE_READS_NOTES | BUNDLE_STANDS_IN)) == 0;
	}
	if (has_item)
		m->used_item = taken.item.id;
	sodium_memzero(&content, sizeof(content));
}

// ---- letters on their way ----

// Also one that was sealed for another relay, which may be gone: the contact opens it all the same,
// and passes over a second copy. But a file is looked for where its letter is.
static bool is_for(
	const struct mail *m, struct mail_state *state, const struct mail_outgoing *letter)
{
	if (!mail_same_person(&letter->to, &m->person))
		return false;
	const struct mail_sent *sent = mail_outbox_of(state, letter);
	if (sent == NULL) // a receipt is sent only once, so it waits for the main queue
		return !is_flooded(m);
	// A page can be newer than the table of letters.
	return sent->state != MAIL_REFUSED &&
	       (sent->kind != 'f' || memcmp(letter->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0);
}

static uint32_t find_outgoing(const struct mail *m, struct mail_state *state)
{
	uint32_t i = 0;

	while (i < state->outgoing_count && !is_for(m, state, &state->outgoings[i]))
		i++;
	return i;
}

static bool address_of(struct mail *m, struct mail_state *state, const struct mail_sent *sent,
	uint8_t out[static EPOCH_ADDRESS_SIZE])
{
	uint8_t secret[MAIL_KEY_SIZE];

	if (m->is_diverted)
		mail_pair_claim(m, state, sent, secret);
	const bool is_valid =
		mail_address_at(out, m->is_diverted ? secret : m->to.peer.namespace_id,
			m->person.delivery, mail_epoch(m), m->memo);
	sodium_memzero(secret, sizeof(secret));
	return is_valid;
}

static int put_letter(struct mail *m, struct mail_state *state, struct mail_outgoing *letter,
	struct mail_request *request)
{
	const uint32_t epoch = mail_epoch(m);
	uint8_t address[EPOCH_ADDRESS_SIZE];

	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	const struct mail_sent *sent = mail_outbox_of(state, letter);
	m->is_diverted = is_flooded(m) && letter->prekey != 0 && sent != NULL && sent->copy != NULL;
	if (!address_of(m, state, sent, address))
		return mail_fail(m, MAIL_BAD_KEYS);
	struct services_put put = {.credit = m->credit.bytes,
		.count = 1,
		.letters = {{.address = address, .size = letter->size, .bytes = letter->bytes}}};
	if (!mail_postage_attach(m, &put.letters[0]))
		return MAIL_AGAIN;
	static const uint8_t no_wake[SERVICES_WAKE_FIELD_SIZE] = {SERVICES_NO_WAKE};
	// A browser has to show each push, and a receipt or an update shows nothing. Only a relay
	// that wakes is told. A device gets no letters for a new card until it has fetched the
	// keys.
	const bool is_quiet = sent == NULL || (letter_is_update(sent->kind) &&
						      !(sent->kind == 'k' && m->is_at_former));
	if ((m->offers & SERVICES_WAKING) != 0 && is_quiet)
		put.letters[0].wake = no_wake;
	m->taking = false;
	letter->unanswered++;
	state->changed = true;
	m->leaving_epoch = epoch;
	memcpy(m->leaving, letter->id, MAIL_ID_SIZE);
	return mail_ask(request, "POST", "/v1/letters", m,
		services_put_build(m->body, MAIL_BODY_MAX, &put));
}

// Notes that the relay has not stored the letter. After a server error other than a full disk, that
// is not known.
static void letters_refused(struct mail *m, struct mail_state *state, unsigned status)
{
	const uint32_t at = mail_find_outgoing(state, m->leaving);

	if (m->taking || at == state->outgoing_count || (status >= 500 && status != 507))
		return;
	state->outgoings[at].unanswered--;
	state->changed = true;
}

static void put_answer(struct mail *m, struct mail_state *state, const uint8_t *body, size_t size)
{
	const uint32_t at = mail_find_outgoing(state, m->leaving);

	if (size != 1) {
		mail_fail(m, MAIL_UNKNOWN);
	} else if (body[0] >= SERVICES_QUEUE_FULL) {
		letters_refused(m, state, 200);
		m->trouble = body[0] == SERVICES_QUEUE_FULL
				     ? MAIL_QUEUE_FULL
				     : mail_postage_accept(m, state, body[0]);
		notice_flood(m, state, at, body[0]);
	} else if (at < state->outgoing_count) { // else another program of ours has left it, too
		mail_postage_spent(m, state);
		mail_outbox_stored(m, state, &state->outgoings[at]);
		mail_remove_outgoing(state, at);
	}
}

// Looks up what became of the posted message, whichever program has left it. An id that the caller
// has posted before is sealed again only after a refusal or its expiry.
static void look_up_posted(struct mail *m, struct mail_state *state)
{
	const struct mail_sent *sent = mail_outbox_posted(m, state);

	if (sent == NULL || sent->state == MAIL_REFUSED || sent->state == MAIL_EXPIRED)
		return;
	m->kind = 0;
	m->late_trouble = mail_sent_is_diverted(sent) ? MAIL_FLOODED : MAIL_NO_TROUBLE;
	if (sent->state == MAIL_STORED || sent->state == MAIL_RECEIVED)
		m->posted = sent->expiry;
}

static int letters_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	struct content content = {0};
	const uint32_t at = find_outgoing(m, state);

	if (m->kind != 0 && m->kind != 'f' && m->size > MAIL_TEXT_MAX)
		return mail_fail(m, MAIL_TOO_LONG);
	look_up_posted(m, state);
	if (m->skips_device)
		return MAIL_NOTHING;
	if (at < state->outgoing_count)
		return put_letter(m, state, &state->outgoings[at], request);
	const bool has_content = choose(m, state, &content);
	// A receipt holds only ids. Without a one-time item it costs a site one write less.
	m->takes_bundle = content.letter.kind == 'r' && (m->offers & SERVICES_BUNDLES) != 0;
	sodium_memzero(&content, sizeof(content));
	if (!has_content)
		return MAIL_NOTHING;
	const int step = mail_ask_bundle(m, m->to.peer.namespace_id, &m->person, request);
	return step == MAIL_ASK && m->takes_bundle
		       ? mail_ask(request, "POST", "/v1/prekeys/bundle", m, request->size)
		       : step;
}

static void letters_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	if (status == 0 || !whole)
		return; // the same again
	if (status == 404 && m->taking)
		mail_revoke(m, state);
	if (status == 200 && m->taking)
		take_keys(m, state, body, size);
	else if (status == 200)
		put_answer(m, state, body, size);
	else if (status != 404 || !m->taking)
		mail_fail(m, MAIL_UNKNOWN);
	else if (m->kind != 0 || m->is_at_former || mail_has_queued(state, &m->person) ||
		 !mail_outbox_postpone(m, state))
		mail_fail(m, MAIL_NO_KEYS);
	// One device must not hold up the others. The next dialog tries it again.
	m->skips_device = m->trouble != MAIL_NO_TROUBLE && mail_is_at_device(m);
	if (m->skips_device)
		m->trouble = MAIL_NO_TROUBLE;
}

const struct mail_work mail_work_letters = {
	.next = letters_next, .answer = letters_answer, .refused = letters_refused};
