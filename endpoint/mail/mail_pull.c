// SPDX-License-Identifier: BSD-3-Clause
// Fetches the letters of our queues, epoch by epoch, from the last complete pull on. Letters that
// were read are deleted with the next request, so a range is asked for until nothing comes.
// The pair queues of a flooded epoch follow its range.
// Queues that the relay cannot read now are passed over, and the next pull begins with them.
//
// After an absence that has cost letters, a preview comes first. The letter of a removed device or
// a blocked sender can be older than the repeated update that would drop it.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const char path[] = "/v1/letters/pull";

enum {
	MOST = 64,       // letters of an answer: at most 1 MiB
	LOOK_BACK = 168, // epochs; with the last ones in one request
	READ_ALL = 1,    // as the last complete pull; each number above it allows one more preview
	PREVIEWS = 3,    // so that a link that keeps breaking still gets its letters
};

#define BACKLOG UINT32_C(0x80000000) // in mail_seen.epoch

// ---- how far each queue was read ----

static struct mail_seen *find_seen(struct mail *m, struct mail_state *state, uint32_t epoch)
{
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (state->seens[i].epoch == epoch &&
			memcmp(state->seens[i].relay_key, m->mailbox, MAIL_KEY_SIZE) == 0)
			return &state->seens[i];
	return NULL;
}

static uint64_t seen_of(struct mail *m, struct mail_state *state, uint32_t epoch)
{
	const struct mail_seen *seen = find_seen(m, state, epoch);
	return seen != NULL ? seen->number : 0;
}

static bool set_seen(struct mail *m, struct mail_state *state, uint32_t epoch, uint64_t number)
{
	struct mail_seen *seen = find_seen(m, state, epoch);

	if (seen == NULL)
		seen = mail_add_seen(state);
	if (seen == NULL)
		return false;
	memcpy(seen->relay_key, m->mailbox, MAIL_KEY_SIZE);
	seen->epoch = epoch;
	seen->number = number;
	state->changed = true;
	return true;
}

// Returns true if letters may have expired since the last complete pull.
static bool has_missed(struct mail *m, struct mail_state *state)
{
	const uint64_t done = seen_of(m, state, 0);

	return done > READ_ALL && done + m->epochs <= mail_epoch(m);
}

void mail_pull_reset(struct mail *m, struct mail_state *state)
{
	const uint64_t done = has_missed(m, state) ? seen_of(m, state, 0) : READ_ALL;

	// A new store may number its letters lower than the old one did.
	for (uint32_t i = state->seen_count; i-- > 0;)
		if (state->seens[i].epoch < BACKLOG &&
			memcmp(state->seens[i].relay_key, m->mailbox, MAIL_KEY_SIZE) == 0)
			mail_remove_seen(state, i);
	(void)set_seen(m, state, 0, done);
}

void mail_pull_ensure_start(struct mail *m, struct mail_state *state, bool had_prekeys)
{
	if (seen_of(m, state, 0) == 0)
		(void)set_seen(m, state, 0, had_prekeys ? READ_ALL : mail_epoch(m));
}

// Up to `last` all queues were read to their end, except those from the gap on.
static void complete(struct mail *m, struct mail_state *state)
{
	const uint32_t last = m->gap != 0 && m->gap < m->last ? m->gap + 1 : m->last;

	m->pulled = true;
	m->looks_back = false;
	if (m->peeks || seen_of(m, state, 0) == last)
		return;
	(void)set_seen(m, state, 0, last);
	for (uint32_t i = state->seen_count; i-- > 0;)
		if (state->seens[i].epoch != 0 && state->seens[i].epoch + 1 < last &&
			memcmp(state->seens[i].relay_key, m->mailbox, MAIL_KEY_SIZE) == 0)
			mail_remove_seen(state, i);
}

// Notes an unread queue. One that is only looked at again waits for the next day.
static void note_gap(struct mail *m, uint32_t epoch)
{
	if (epoch < m->due)
		return;
	if (m->gap == 0 || epoch < m->gap)
		m->gap = epoch;
	if (m->late_trouble == MAIL_NO_TROUBLE)
		m->late_trouble = MAIL_PARTLY;
}

static void pass_over(struct mail *m, uint32_t epoch)
{
	m->is_passed[epoch - m->from] = true;
	note_gap(m, epoch);
}

// ---- floods ----

// Counts a letter of a queue that needs several answers. The count is stored before the letter is
// deleted, so no crash hides a flood.
static bool count_backlog(
	struct mail *m, struct mail_state *state, uint32_t epoch, uint8_t size, bool more)
{
	const uint64_t count = seen_of(m, state, BACKLOG | epoch);

	return (count == 0 && !more) || set_seen(m, state, BACKLOG | epoch,
						count + (1u << services_postage_surcharge(size)));
}

// Judges the backlogs of the queues that were read. Returns true if pair queues have to come first.
static bool turn_to_pairs(struct mail *m, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->seen_count; i++) { // the oldest flood first
		const struct mail_seen *seen = &state->seens[i];
		if (seen->epoch < BACKLOG || seen->epoch - BACKLOG > m->to_epoch ||
			memcmp(seen->relay_key, m->mailbox, MAIL_KEY_SIZE) != 0)
			continue;
		const int result = mail_pairs_begin(m, state, seen->epoch - BACKLOG, seen->number);
		if (result != -ENOENT) {
			m->pulled = result != 0; // later again
			return true;
		}
		mail_remove_seen(state, i--);
		state->changed = true;
	}
	return false;
}

static void take_pairs(
	struct mail *m, struct mail_state *state, const struct services_pulled *pulled)
{
	if (!mail_pairs_take(m, state, pulled))
		return;
	(void)set_seen(m, state, BACKLOG | m->pairs.epoch, 0);
	mail_pairs_end(m);
}

// ---- requests ----

// A letter can arrive at the end of an epoch, so the last one is asked for again. Before our first
// prekeys there were no letters. While the relay's clock was behind, letters went into queues that
// we had read by then, so we look there once a day.
static void begin(struct mail *m, struct mail_state *state)
{
	const uint32_t now = mail_epoch(m), done = (uint32_t)seen_of(m, state, 0);

	m->last = now;
	m->from = done == 0 || done == now + 1 ? now - 1 : done - 1;
	if (done > now + 1) // its clock was ahead, so that says nothing
		m->from = 0;
	m->due = m->from;
	m->gap = 0;
	memset(m->is_passed, 0, sizeof(m->is_passed));
	if (m->looks_back && now - m->from < LOOK_BACK)
		m->from = now - LOOK_BACK;
	if (now - m->from > m->epochs)
		m->from = now - m->epochs;
	m->previews = !m->peeks && m->calls.update != NULL && has_missed(m, state);
	if (m->previews)
		(void)set_seen(m, state, 0, MIN(done, READ_ALL + PREVIEWS) - 1);
}

// Sends a pull whose queues have their epochs and `seen`. Adds the addresses and the proofs.
static int ask(struct mail *m, const struct mail_state *state, const struct services_pull *wanted,
	struct mail_request *request)
{
	struct services_pull pull = *wanted;
	struct services_proven proven;
	struct {
		struct blinding_secret secret;
		uint8_t namespace_id[MAIL_KEY_SIZE], key[BLINDING_KEY_SIZE],
			address[EPOCH_ADDRESS_SIZE];
	} *const owned = (void *)m->part;

	static_assert(SERVICES_PULL_COUNT * sizeof(*owned) <= MAIL_HASHED, "they fit");
	for (unsigned i = 0; i < pull.count; i++) {
		struct services_queue *queue = &pull.queues[i];
		queue->address = owned[i].address;
		queue->key = owned[i].key;
		mail_store_yield(state);
		memcpy(owned[i].namespace_id, m->namespace_id, MAIL_KEY_SIZE);
		if (m->pairs.queues != NULL) {
			const struct mail_pair *pair = &m->pairs.queues[m->pairs.done + i];
			mail_pair_namespace(m, pair, owned[i].namespace_id);
		}
		epoch_secret_key(&owned[i].secret, owned[i].key, &m->delivery,
			owned[i].namespace_id, m->self.delivery, queue->epoch);
		epoch_address(owned[i].address, owned[i].namespace_id, owned[i].key, queue->epoch);
	}
	const size_t size = services_pull_build(m->body, MAIL_BODY_MAX, &pull);
	const size_t covered = size - pull.count * (size_t)BLINDING_SIGNATURE_SIZE;
	services_proven_make(&proven, "POST /v1/letters/pull", m->relay_key, m->body, covered);
	for (size_t i = 0; i < pull.count; i++) {
		mail_store_yield(state);
		blinding_sign(m->body + covered + i * BLINDING_SIGNATURE_SIZE, proven.message,
			proven.size, &owned[i].secret, owned[i].key);
	}
	sodium_memzero(owned, pull.count * sizeof(*owned));
	return mail_ask(request, "POST", path, m, size);
}

static int compare(const void *a, const void *b)
{
	const struct services_pulled_letter *first = a, *second = b;
	return (first->number > second->number) - (first->number < second->number);
}

// Sorts the letters, because the first one of a thread must come first, whichever queue it is in.
static bool parse(const uint8_t *body, size_t size, struct services_pulled *out)
{
	if (services_pulled_parse(body, size, out) != 0)
		return false;
	qsort(out->letters, out->count, sizeof(out->letters[0]), compare);
	return true;
}

static void open_all(struct mail *m, struct mail_state *state, const struct services_pulled *pulled)
{
	for (unsigned i = 0; i < pulled->count; i++) {
		const struct services_pulled_letter *letter = &pulled->letters[i];
		if (letter->queue >= m->asked_count)
			continue;
		const uint32_t epoch = m->from + m->asked[letter->queue];
		if (m->is_passed[epoch - m->from] || letter->number <= seen_of(m, state, epoch))
			continue; // another program of ours was faster
		mail_store_yield(state);
		// An unreadable letter is deleted. But its thread may begin in the gap, or it may
		// be for our successor.
		if ((m->gap != 0 || m->may_be_displaced) &&
			!mail_letter_is_first(m, state, letter)) {
			pass_over(m, epoch);
			continue;
		}
		if (!mail_open_letter(m, state, letter)) {
			m->pulled = true; // later again
			return;
		}
		if (!set_seen(m, state, epoch, letter->number) ||
			!count_backlog(m, state, epoch, letter->size, pulled->more)) {
			mail_fail(m, MAIL_NO_MEMORY);
			return;
		}
	}
}

// Looks at letters without deleting them, so only the first answer of a queue can be had.
static void peek_all(struct mail *m, struct mail_state *state, const struct services_pulled *pulled)
{
	unsigned first = m->asked_count, last = 0;

	for (unsigned i = 0; i < pulled->count; i++) {
		const struct services_pulled_letter *letter = &pulled->letters[i];
		if (letter->queue >= m->asked_count)
			continue;
		mail_store_yield(state);
		mail_peek_letter(m, state, letter);
		m->is_passed[m->asked[letter->queue]] = true;
		first = letter->queue < first ? letter->queue : first;
		last = letter->queue > last ? letter->queue : last;
	}
	if (!pulled->more)
		memset(m->is_passed, true, sizeof(m->is_passed));
	else if (first < last) // the answer may end within this queue
		m->is_passed[m->asked[last]] = false;
}

static void end_range(struct mail *m, struct mail_state *state)
{
	if (!m->peeks && !m->previews && m->gap == 0 && !m->may_be_displaced &&
		turn_to_pairs(m, state))
		return;
	if (m->to_epoch >= m->last && m->previews) {
		(void)set_seen(m, state, 0, READ_ALL);
		begin(m, state);
		return;
	}
	if (m->to_epoch >= m->last)
		complete(m, state);
	m->from = m->to_epoch + 1;
	if (m->unreadable > 0 && m->calls.unreadable != NULL)
		m->calls.unreadable(m->calls.context, m->unreadable);
	m->unreadable = 0;
	memset(m->is_passed, 0, sizeof(m->is_passed));
}

static int pull_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	if (m->pulled)
		return MAIL_NOTHING;
	if (m->last == 0)
		begin(m, state);
	struct services_pull pull = {.cookie = m->credit.cookie, .most = MOST};
	if (m->pairs.queues != NULL) {
		for (; pull.count < mail_pairs_batch(&m->pairs); pull.count++)
			pull.queues[pull.count] = (struct services_queue){.epoch = m->pairs.epoch,
				.seen = m->pairs.queues[m->pairs.done + pull.count].seen};
		return ask(m, state, &pull, request);
	}
	for (uint32_t i = 0; m->from + i <= m->last && i < SERVICES_PULL_COUNT; i++) {
		m->to_epoch = m->from + i;
		if (m->is_passed[i])
			continue;
		m->asked[pull.count] = (uint8_t)i;
		pull.queues[pull.count++] = (struct services_queue){
			.epoch = m->to_epoch, .seen = seen_of(m, state, m->to_epoch)};
	}
	m->asked_count = pull.count;
	if (pull.count == 0) {
		end_range(m, state);
		return MAIL_AGAIN;
	}
	// Letters of the next epoch go into a queue that this request does not name.
	const uint32_t left_s = m->epoch_seconds - m->relay_now % m->epoch_seconds;
	if (pull.count <= SERVICES_WAIT_COUNT && m->to_epoch == mail_epoch(m))
		pull.wait = left_s < m->wait_s ? (uint8_t)left_s : m->wait_s;
	m->wait_s = 0;
	m->has_waited = pull.wait > 0;
	return ask(m, state, &pull, request);
}

static void pull_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct services_pulled pulled;

	if (status != 200 || !whole || !parse(body, size, &pulled)) {
		if (status != 0)
			mail_fail(m, MAIL_UNKNOWN);
		return;
	}
	if (m->pairs.queues != NULL) {
		take_pairs(m, state, &pulled);
		return;
	}
	if (pulled.count == 0) {
		end_range(m, state);
		return;
	}
	// Another device may have become the first meanwhile, and these letters would be its own.
	if (m->has_waited && m->others.count > 0) {
		m->checks_prekeys = true;
		return;
	}
	(m->peeks || m->previews ? peek_all : open_all)(m, state, &pulled);
}

static void pull_refused(struct mail *m, struct mail_state *state, unsigned status)
{
	(void)state;
	if (status != 429 || m->silent == NULL)
		return;
	if (m->pairs.queues != NULL) { // the flood stays noted
		mail_pairs_end(m);
		note_gap(m, m->last);
		m->trouble = MAIL_NO_TROUBLE;
		return;
	}
	for (unsigned i = 0; i < m->asked_count; i++)
		if ((m->silent[i / 8] >> i % 8 & 1) != 0) {
			pass_over(m, m->from + m->asked[i]);
			m->trouble = MAIL_NO_TROUBLE;
		}
}

const struct mail_work mail_work_pull = {
	.next = pull_next, .answer = pull_answer, .refused = pull_refused};
