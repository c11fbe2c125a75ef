// SPDX-License-Identifier: BSD-3-Clause
// Keeps each sent message until its receipt, and decides when it is sent again.
//
// A contact uploads a new prekey after a reinstallation, a rollback and a lost store, and each
// week while it fetches letters. So a new prekey without a receipt means that the letter or the
// receipt may be lost. The same prekey means that the letter still waits.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum {
	LETTERS_MAX = 16, // of one message
	NO_KEYS_PAUSE = 3600,
	NEW_RECEIPT = 60, // s
};

static uint32_t expiry(const struct mail *m)
{
	const uint64_t time = m->now + (uint64_t)m->epochs * m->epoch_seconds;

	return time < UINT32_MAX ? (uint32_t)time : UINT32_MAX;
}

// Doubles the pause with the message's age, because each check uses up a one-time key.
static uint32_t next_check(const struct mail *m, const struct mail_sent *sent)
{
	const uint32_t age = m->now > sent->time + MAIL_DAY ? m->now - sent->time : MAIL_DAY;

	if (mail_update_is_tried_once(sent))
		return MAIL_NEVER;
	return m->now + (age < MAIL_PAUSE_MAX ? age : MAIL_PAUSE_MAX);
}

uint32_t mail_find_outgoing(const struct mail_state *state, const uint8_t *letter_id)
{
	uint32_t at = 0;

	while (at < state->outgoing_count &&
		memcmp(state->outgoings[at].id, letter_id, MAIL_ID_SIZE) != 0)
		at++;
	return at;
}

void mail_outbox_settle(
	struct mail_state *state, struct mail_sent *sent, enum mail_sent_state outcome)
{
	const uint32_t at = mail_find_outgoing(state, sent->letter);

	if (at < state->outgoing_count)
		mail_remove_outgoing(state, at);
	mail_sent_wipe_copy(sent);
	mail_remind_cancel(state, sent);
	sent->state = (uint8_t)outcome;
	state->changed = true;
}

// ---- the posted message ----

static struct mail_sent *find(
	struct mail_state *state, uint32_t page, const struct mail_person *to, const uint8_t *id)
{
	struct mail_walk walk = {.page = page};

	for (struct mail_sent *sent; (sent = mail_walk_next(state, &walk)) != NULL;)
		if (memcmp(sent->id, id, MAIL_ID_SIZE) == 0 &&
			(to != NULL ? mail_same_person(&sent->to, to) : !sent->is_unlisted))
			return sent;
	return NULL;
}

struct mail_sent *mail_outbox_posted(struct mail *m, struct mail_state *state)
{
	// Other programs may move the record into a page while this one waits for the relay.
	if (m->page > state->pages)
		m->page = state->pages;
	struct mail_sent *sent = find(state, m->page, &m->card, m->id);
	// They may also give it the recipient's new keys.
	return sent != NULL || m->kind != 0 || sodium_is_zero(m->id, sizeof(m->id))
		       ? sent
		       : find(state, m->page, NULL, m->id);
}

struct mail_sent *mail_outbox_of(struct mail_state *state, const struct mail_outgoing *letter)
{
	struct mail_walk walk = {.page = letter->page};

	for (struct mail_sent *sent; (sent = mail_walk_next(state, &walk)) != NULL;)
		if (memcmp(sent->letter, letter->id, MAIL_ID_SIZE) == 0)
			return sent;
	return NULL;
}

// Fills a record, or a new one if `sent` is NULL, as a refused message. Returns NULL without
// memory.
static struct mail_sent *record(struct mail_state *state, struct mail_sent *sent,
	const struct mail_person *to, const struct letter_content *content, const char *title)
{
	if (sent == NULL)
		sent = mail_add_sent(state);
	if (sent == NULL)
		return NULL;
	mail_sent_wipe_copy(sent);
	*sent = (struct mail_sent){.to = *to,
		.kind = content->kind,
		.state = MAIL_REFUSED,
		.time = content->time,
		.expiry = content->time + MAIL_COPY_LIFE,
		.size = content->size};
	memcpy(sent->id, content->id, MAIL_ID_SIZE);
	memcpy(sent->letter, content->id, MAIL_ID_SIZE); // until it has one
	memcpy(sent->title, title, strnlen(title, MAIL_TITLE_SIZE - 1));
	state->changed = true;
	return mail_sent_keep_copy(sent, content->data, (uint16_t)content->size) ? sent : NULL;
}

struct mail_sent *mail_outbox_add(
	struct mail *m, struct mail_state *state, const struct letter_content *content)
{
	struct mail_sent *sent = record(state, mail_outbox_posted(m, state), &m->person, content,
		m->kind == 'f'   ? m->name
		: m->kind == 't' ? m->text
				 : "");

	if (sent == NULL)
		return NULL;
	sent->state = MAIL_UNSURE;
	sent->expiry = expiry(m);
	sent->size = m->size;
	sent->is_unlisted =
		m->kind == 'd' || (m->kind == 'f' && strcmp(m->name, MAIL_GRANT_NAME) == 0);
	if (sent->is_unlisted) // a grant holds the identity, and is never sent again
		mail_sent_wipe_copy(sent);
	return sent;
}

// A message stays queued or due until here, because a crash may lose its sealed letter.
void mail_outbox_stored(
	const struct mail *m, struct mail_state *state, const struct mail_outgoing *letter)
{
	struct mail_sent *sent = mail_outbox_of(state, letter);

	if (sent == NULL || !mail_sent_is_open(sent))
		return;
	if (sent->state != MAIL_STORED && !mail_sent_is_diverted(sent))
		sent->expiry = expiry(m);
	mail_lapse_limit(m, sent);
	mail_fan_out(state, sent);
	sent = mail_outbox_of(state, letter);
	if (sent == NULL) // the storage has failed while the search changed pages
		return;
	const bool has_waited = sent->state != MAIL_STORED && !sent->is_unlisted &&
				memcmp(sent->id, m->id, MAIL_ID_SIZE) != 0;
	sent->state = m->is_diverted ? MAIL_UNSURE : MAIL_STORED;
	if (has_waited && !m->is_diverted && m->calls.dequeued != NULL)
		m->calls.dequeued(m->calls.context, sent);
	sent->prekey = letter->prekey;
	sent->next = next_check(m, sent);
	if (sent->copy != NULL && !letter_is_update(sent->kind))
		mail_remind_plan(m, state, sent);
	if (m->is_diverted && m->is_surplus) { // the next epoch brings a new share
		sent->next = m->now + m->epoch_seconds - m->relay_now % m->epoch_seconds;
		if (sent->letters == 0)
			sent->letters = 1;
	} else if (++sent->letters >= LETTERS_MAX || letter->prekey == 0 || sent->received != 0) {
		mail_sent_wipe_copy(sent);
	}
	state->changed = true;
}

bool mail_post_is_recorded(struct mail *m, struct mail_state *state)
{
	const struct mail_sent *sent = mail_outbox_posted(m, state);

	return sent != NULL && sent->state != MAIL_REFUSED;
}

enum mail_sent_state mail_post_end(struct mail *m, struct mail_state *state)
{
	struct mail_sent *sent = mail_outbox_posted(m, state);

	m->kind = 0;
	if (sent == NULL || sent->state == MAIL_REFUSED)
		return MAIL_REFUSED;
	if (sent->state == MAIL_STORED || sent->state == MAIL_RECEIVED) {
		m->posted = sent->expiry;
		return MAIL_STORED;
	}
	const uint32_t at = mail_find_outgoing(state, sent->letter);
	if (sent->state == MAIL_QUEUED || mail_sent_is_diverted(sent) ||
		at == state->outgoing_count || state->outgoings[at].unanswered > 0)
		return MAIL_UNSURE;
	mail_outbox_settle(state, sent, MAIL_REFUSED);
	return MAIL_REFUSED;
}

// ---- queued texts ----

int mail_queue(struct mail_state *state, const struct mail_person *to,
	const struct letter_content *content, uint32_t *until)
{
	struct mail_sent *sent = find(state, MAIL_NO_PAGE, to, content->id);

	if (content->size > MAIL_TEXT_MAX)
		return -EMSGSIZE;
	if (sent == NULL || sent->state == MAIL_REFUSED || sent->state == MAIL_EXPIRED) {
		sent = record(state, sent, to, content,
			content->kind == 't' ? (const char *)content->data : "");
		if (sent == NULL)
			return -ENOMEM;
		sent->state = MAIL_QUEUED;
	}
	*until = sent->expiry;
	return 0;
}

bool mail_has_queued(struct mail_state *state, const struct mail_person *to)
{
	struct mail_walk walk;

	return mail_cursors_seek(state, to, MAIL_SEARCH_QUEUED, 0, &walk) != NULL;
}

// ---- sending again ----

// Keeps a file's letter at the relay that has its chunks.
static bool can_resend_here(const struct mail *m, const struct mail_sent *sent)
{
	return sent->copy != NULL && sent->state == MAIL_STORED &&
	       mail_same_person(&sent->to, &m->person) &&
	       (!m->is_at_former || sent->kind == 'm' || sent->kind == 'k') &&
	       (sent->kind != 'f' || memcmp(sent->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0);
}

// Keeps updates from a blocked or removed contact, also if the user writes to that person.
static bool is_withheld(const struct mail *m, const struct mail_sent *sent)
{
	return letter_is_for_contacts(sent->kind) &&
	       memcmp(m->card.identity, m->self.identity, MAIL_KEY_SIZE) != 0 &&
	       !mail_is_contact(m, &m->card);
}

// Returns true if the message is due here. A device's first letter is no repetition, so it has no
// limit.
static bool is_due_here(const struct mail *m, const struct mail_sent *sent)
{
	return can_resend_here(m, sent) && mail_is_due(sent->next, m->now) &&
	       (m->resends_left > 0 || sent->letters == 0) && !is_withheld(m, sent);
}

// Returns `sent` or the next message of the walk that is due at the dialog's relay, or NULL.
static struct mail_sent *skip_to_due(const struct mail *m, struct mail_state *state,
	struct mail_walk *walk, struct mail_sent *sent)
{
	while (sent != NULL && !is_due_here(m, sent))
		sent = mail_walk_next(state, walk);
	return sent;
}

struct mail_sent *mail_outbox_due(
	const struct mail *m, struct mail_state *state, struct mail_walk *walk)
{
	if (m->resends_left == 0 && !mail_is_at_device(m))
		return NULL;
	return skip_to_due(m, state, walk,
		mail_cursors_seek(state, &m->person, MAIL_SEARCH_DUE, m->now, walk));
}

static bool may_be_lost(const struct mail_sent *sent, const struct bundle *bundle)
{
	return sent->prekey != bundle->prekey_id;
}

void mail_outbox_review(const struct mail *m, struct mail_state *state, const struct bundle *bundle)
{
	struct mail_walk walk;

	for (uint32_t i = 0; i < state->sent_count; i++) {
		struct mail_sent *sent = &state->sents[i];
		if (!can_resend_here(m, sent))
			continue;
		sent->next = may_be_lost(sent, bundle) ? 0 : next_check(m, sent);
		state->changed = true;
	}
	// Pages are read only up to the next message that is sent again.
	for (struct mail_sent *sent = mail_outbox_due(m, state, &walk);
		sent != NULL && !may_be_lost(sent, bundle);
		sent = skip_to_due(m, state, &walk, mail_walk_next(state, &walk))) {
		sent->next = next_check(m, sent);
		state->changed = true;
	}
}

// Returns true if missing prekeys mean a long absence. A new device gets its prekeys soon.
static bool waits_for_return(const struct mail *m, const struct mail_sent *sent)
{
	return letter_is_for_contacts(sent->kind) && (!mail_is_at_device(m) || sent->since != 0);
}

bool mail_outbox_postpone(const struct mail *m, struct mail_state *state)
{
	bool all = true;
	struct mail_walk walk;

	state->changed = true;
	for (uint32_t i = 0; i < state->owed_count; i++) {
		struct mail_owed *owed = &state->oweds[i];
		if (!mail_same_person(&owed->to, &m->person))
			continue;
		if (m->now < owed->time + NEW_RECEIPT && owed->time < m->now + NEW_RECEIPT)
			all = false;
		else
			owed->next = m->now + NO_KEYS_PAUSE;
	}
	for (struct mail_sent *sent = mail_outbox_due(m, state, &walk); sent != NULL;
		sent = mail_walk_next(state, &walk))
		if (can_resend_here(m, sent))
			sent->next = waits_for_return(m, sent) ? next_check(m, sent)
							       : m->now + NO_KEYS_PAUSE;
	return all;
}

static void rewind_cursors(void *unused, struct mail_state *part)
{
	(void)unused;
	for (uint32_t i = 0; i < part->cursor_count; i++) {
		part->cursors[i].page[MAIL_SEARCH_DUE] = part->cursors[i].first;
		part->changed = true;
	}
}

void mail_outbox_store_lost(const struct mail *m, struct mail_state *state)
{
	struct mail_walk walk = {0};

	state->changed = true;
	for (struct mail_sent *sent; (sent = mail_walk_next(state, &walk)) != NULL;)
		if (sent->copy != NULL && memcmp(sent->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
			sent->next = 0;
	rewind_cursors(NULL, state);
	mail_archive_each(state, rewind_cursors, NULL);
}

bool mail_outbox_waits(struct mail_state *state, const struct mail_person *to, uint32_t now)
{
	struct mail_walk walk;

	for (uint32_t i = 0; i < state->outgoing_count; i++)
		if (mail_same_person(&state->outgoings[i].to, to))
			return true;
	for (uint32_t i = 0; i < state->owed_count; i++)
		if (mail_same_person(&state->oweds[i].to, to) &&
			mail_is_due(state->oweds[i].next, now))
			return true;
	return mail_has_queued(state, to) || mail_remind_is_due(state, to, now) ||
	       mail_cursors_seek(state, to, MAIL_SEARCH_DUE, now, &walk) != NULL;
}

// Covers each table that mail_outbox_waits reads.
void mail_each_pending(struct mail_state *state, uint32_t now,
	void (*each)(void *context, const uint8_t *identity), void *context)
{
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		each(context, state->outgoings[i].to.identity);
	for (uint32_t i = 0; i < state->owed_count; i++)
		each(context, state->oweds[i].to.identity);
	for (uint32_t i = 0; i < state->sent_count; i++)
		if (state->sents[i].copy != NULL && (state->sents[i].state != MAIL_STORED ||
							    mail_is_due(state->sents[i].next, now)))
			each(context, state->sents[i].to.identity);
	mail_archive_pending(state, now, each, context);
}

// ---- receipts, requests and expiry ----

// Returns true if the user needs no further word about the message.
static bool is_told(const struct mail_sent *sent)
{
	return sent->is_unlisted || sent->received != 0;
}

// The ids of a receipt or a request, while their messages are looked for.
struct named {
	const struct mail_person *from;
	const struct letter_content *content;
	bool by_other; // another device of `from` has written it
	size_t missing;
	bool found[SERVICES_LETTER_MAX / MAIL_ID_SIZE];
};

// Looks for both ids, because a receipt for a letter of format 1 names the letter.
static bool names(struct named *named, const struct mail_sent *sent)
{
	bool is_named = false;

	for (size_t i = 0; i < named->content->size / MAIL_ID_SIZE; i++) {
		const uint8_t *id = named->content->data + i * MAIL_ID_SIZE;
		if (memcmp(id, sent->id, MAIL_ID_SIZE) != 0 &&
			memcmp(id, sent->letter, MAIL_ID_SIZE) != 0)
			continue;
		// A later record with the same id may follow a refused one.
		if (!named->found[i] && sent->state != MAIL_REFUSED) {
			named->found[i] = true;
			named->missing--;
		}
		is_named = true;
	}
	return is_named;
}

// Acts on the named messages of the state or of a page. Returns true if it has any.
static bool hear_part(const struct mail *m, struct mail_state *state, struct mail_state *part,
	struct named *named)
{
	const struct letter_content *content = named->content;
	const size_t missing = named->missing;

	for (uint32_t i = 0; i < part->sent_count; i++) {
		struct mail_sent *sent = &part->sents[i];
		if (!mail_same_person(&sent->to, named->from) || !names(named, sent) ||
			sent->state == MAIL_RECEIVED)
			continue;
		state->changed = true;
		if (content->kind == 'a') {
			sent->prekey = sent->next = 0;
			continue;
		}
		mail_fan_out(state, sent); // the relay's answer may have been lost
		sent = &part->sents[i];
		if (mail_update_is_query(sent))
			mail_outbox_settle(state, sent, MAIL_RECEIVED);
		if (named->by_other && letter_is_update(sent->kind)) // each device needs it
			continue;
		// New prekeys may be a thief's, so no device gets a second letter from now on.
		// A request that came before this receipt is still answered.
		const bool is_asked = sent->copy != NULL && sent->prekey == 0;
		if (!named->by_other || (sent->letters > 0 && !is_asked))
			mail_outbox_settle(state, sent, MAIL_RECEIVED);
		const bool was_told = is_told(sent);
		if (sent->received == 0)
			sent->received = content->time != 0 ? content->time : m->now;
		if (was_told)
			continue;
		if (sent->kind == 't')
			sodium_memzero(sent->title, sizeof(sent->title));
		if (m->calls.received != NULL)
			m->calls.received(m->calls.context, sent);
	}
	return named->missing < missing;
}

static void hear_page(const struct mail *m, struct mail_state *state, struct mail_cursor *cursor,
	uint32_t number, struct named *named)
{
	if (named->missing == 0 || number < cursor->first || number > cursor->last ||
		!hear_part(m, state, mail_store_page(state, number), named))
		return;
	cursor->page[MAIL_SEARCH_OPEN] = number;
	if (named->content->kind == 'a' && number < cursor->page[MAIL_SEARCH_DUE])
		cursor->page[MAIL_SEARCH_DUE] = number;
	state->changed = true;
}

static void hear(const struct mail *m, struct mail_state *state, const struct mail_person *from,
	const struct letter_content *content, bool by_other)
{
	struct named named = {.from = from,
		.content = content,
		.by_other = by_other,
		.missing = content->size / MAIL_ID_SIZE};
	struct mail_cursor *cursor = mail_cursors_find(state, from);

	(void)hear_part(m, state, state, &named);
	if (cursor == NULL)
		return;
	// Receipts come in the order of sending, so the search spreads from the last one's page.
	const uint32_t open = cursor->page[MAIL_SEARCH_OPEN];
	const uint32_t start = open != MAIL_NO_PAGE ? open : cursor->last;
	for (uint32_t step = 0; named.missing > 0 && step <= cursor->last - cursor->first; step++) {
		hear_page(m, state, cursor, start + step, &named);
		if (step > 0 && step <= start)
			hear_page(m, state, cursor, start - step, &named);
	}
}

void mail_outbox_hear(const struct mail *m, struct mail_state *state,
	const struct mail_person *from, const struct letter_content *content)
{
	mail_archive_recall(state, from->identity);
	const struct mail_person *card = mail_card_of(state, from);

	mail_postage_renew(state, from);
	hear(m, state, from, content, false);
	if (content->kind != 'r')
		return;
	if (card != NULL)
		hear(m, state, card, content, true);
	const struct device_list *devices = mail_devices_of(state, card != NULL ? card : from);
	for (unsigned i = 0; i < devices->count; i++) {
		struct mail_person device = *from;
		memcpy(device.delivery, devices->keys[i], MAIL_KEY_SIZE);
		if (!mail_same_person(&device, from))
			hear(m, state, &device, content, true);
	}
}

void mail_outbox_expire(const struct mail *m, struct mail_state *state, struct mail_state *part)
{
	for (uint32_t i = 0; i < part->sent_count; i++) {
		struct mail_sent *sent = &part->sents[i];
		// Without a pull, the receipt may still wait at our relay.
		const uint64_t grace = m->pulled || sent->state == MAIL_QUEUED ? 0 : MAIL_COPY_LIFE;
		const bool is_unsent = sent->state == MAIL_QUEUED || sent->state == MAIL_UNSURE;
		// A lapsed update is told again, so an early end loses nothing.
		const uint32_t now =
			is_unsent && !mail_lapse_awaits(sent) ? mail_clock_earlier(m) : m->now;
		if (sent->copy != NULL && now > mail_lapse_time(sent)) {
			mail_sent_wipe_copy(sent);
			state->changed = true;
		}
		if (mail_lapse_awaits(sent) && sent->copy == NULL)
			mail_lapse_note(state);
		if (!mail_sent_is_open(sent) || mail_lapse_awaits(sent) ||
			now <= sent->expiry + grace)
			continue;
		mail_outbox_settle(state, sent, MAIL_EXPIRED);
		if (m->calls.expired != NULL && !is_told(sent))
			m->calls.expired(m->calls.context, sent);
	}
}
