// SPDX-License-Identifier: BSD-3-Clause
// Fetches the letters of our queues, epoch by epoch, from the last complete pull on. Letters that
// were read are deleted with the next request, so a range is asked for until nothing comes.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

static const char path[] = "/v1/letters/pull";

enum {
	MOST = 64,       // letters of an answer: at most 1 MiB
	LOOK_BACK = 168, // epochs; with the last ones in one request
};

// ---- how far each queue was read ----

static struct mail_seen *find_seen(struct mail *m, struct mail_state *state, uint32_t epoch)
{
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (state->seens[i].epoch == epoch &&
			memcmp(state->seens[i].relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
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
	memcpy(seen->relay_key, m->relay_key, MAIL_KEY_SIZE);
	seen->epoch = epoch;
	seen->number = number;
	state->changed = true;
	return true;
}

void mail_pull_reset(struct mail *m, struct mail_state *state)
{
	// A new store may number its letters lower than the old one did.
	for (uint32_t i = state->seen_count; i-- > 0;)
		if (memcmp(state->seens[i].relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
			mail_remove_seen(state, i);
	(void)set_seen(m, state, 0, 1);
}

// Up to `last` all queues were read to their end.
static void complete(struct mail *m, struct mail_state *state)
{
	const uint32_t last = m->last;

	m->pulled = true;
	m->looks_back = false;
	if (seen_of(m, state, 0) == last)
		return;
	(void)set_seen(m, state, 0, last);
	for (uint32_t i = state->seen_count; i-- > 0;)
		if (state->seens[i].epoch != 0 && state->seens[i].epoch + 1 < last &&
			memcmp(state->seens[i].relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
			mail_remove_seen(state, i);
}

// ---- requests ----

// A letter can arrive at the end of an epoch, so the last one is asked for again. Before a first
// pull there were no prekeys, and so no letters. While the relay's clock was behind, letters went
// into queues that we had read by then, so we look there once a day.
static void begin(struct mail *m, struct mail_state *state)
{
	const uint32_t now = mail_epoch(m), done = (uint32_t)seen_of(m, state, 0);

	m->last = now;
	m->from = done == 0 || done == now + 1 ? now - 1 : done - 1;
	if (done > now + 1) // its clock was ahead, so that says nothing
		m->from = 0;
	if (m->looks_back && now - m->from < LOOK_BACK)
		m->from = now - LOOK_BACK;
	if (now - m->from > m->epochs)
		m->from = now - m->epochs;
}

static void sign(struct mail *m, size_t size, uint16_t count)
{
	const size_t covered = size - count * (size_t)BLINDING_SIGNATURE_SIZE;
	struct services_proven proven;
	struct blinding_secret secret;
	uint8_t blinded[BLINDING_KEY_SIZE];

	services_proven_make(&proven, "POST /v1/letters/pull", m->relay_key, m->body, covered);
	for (uint16_t i = 0; i < count; i++) {
		epoch_secret_key(&secret, blinded, &m->delivery, m->namespace_id, m->self.delivery,
			m->from + i);
		blinding_sign(m->body + covered + i * (size_t)BLINDING_SIGNATURE_SIZE,
			proven.message, proven.size, &secret, blinded);
	}
	sodium_memzero(&secret, sizeof(secret));
}

static int pull_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	uint8_t addresses[SERVICES_PULL_COUNT][EPOCH_ADDRESS_SIZE];
	uint8_t keys[SERVICES_PULL_COUNT][BLINDING_KEY_SIZE];

	if (m->pulled)
		return MAIL_NOTHING;
	if (m->last == 0)
		begin(m, state);
	struct services_pull pull = {.cookie = m->credit.cookie, .most = MOST};
	for (uint32_t epoch = m->from; epoch <= m->last && pull.count < SERVICES_PULL_COUNT;
		epoch++) {
		const uint16_t i = pull.count++;
		if (epoch_public_key(keys[i], m->namespace_id, m->self.delivery, epoch) != 0)
			return mail_fail(m, MAIL_UNKNOWN);
		epoch_address(addresses[i], m->namespace_id, keys[i], epoch);
		pull.queues[i] = (struct services_queue){.epoch = epoch,
			.address = addresses[i],
			.key = keys[i],
			.seen = seen_of(m, state, epoch)};
	}
	m->to_epoch = m->from + pull.count - 1;
	// Letters of the next epoch go into a queue that this request does not name.
	const uint32_t left_s = m->epoch_seconds - m->relay_now % m->epoch_seconds;
	if (pull.count <= SERVICES_WAIT_COUNT && m->to_epoch == mail_epoch(m))
		pull.wait = left_s < m->wait_s ? (uint8_t)left_s : m->wait_s;
	m->wait_s = 0;
	m->has_waited = pull.wait > 0;
	const size_t size = services_pull_build(m->body, MAIL_BODY_MAX, &pull);
	sign(m, size, pull.count);
	return mail_ask(request, "POST", path, m, size);
}

static int compare(const void *a, const void *b)
{
	const struct services_pulled_letter *first = a, *second = b;
	return (first->number > second->number) - (first->number < second->number);
}

// The first letter of a thread comes before the next ones, whichever queue they are in.
static void pull_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct services_pulled pulled;

	if (status != 200 || !whole || services_pulled_parse(body, size, &pulled) != 0) {
		if (status != 0)
			mail_fail(m, MAIL_UNKNOWN);
		return;
	}
	if (pulled.count == 0) {
		if (m->to_epoch >= m->last)
			complete(m, state);
		m->from = m->to_epoch + 1;
		if (m->unreadable > 0 && m->calls.unreadable != NULL)
			m->calls.unreadable(m->calls.context, m->unreadable);
		m->unreadable = 0;
		return;
	}
	// Another device may have become the first meanwhile, and these letters would be its own.
	if (m->has_waited && m->others.count > 0) {
		m->checks_prekeys = true;
		return;
	}
	qsort(pulled.letters, pulled.count, sizeof(pulled.letters[0]), compare);
	for (uint16_t i = 0; i < pulled.count; i++) {
		const struct services_pulled_letter *letter = &pulled.letters[i];
		const uint32_t epoch = m->from + letter->queue;
		if (epoch > m->to_epoch || letter->number <= seen_of(m, state, epoch))
			continue; // another program of ours was faster
		if (!mail_open_letter(m, state, letter)) {
			m->pulled = true; // later again
			return;
		}
		if (!set_seen(m, state, epoch, letter->number)) {
			mail_fail(m, MAIL_NO_MEMORY);
			return;
		}
	}
}

const struct mail_work mail_work_pull = {.next = pull_next, .answer = pull_answer};
