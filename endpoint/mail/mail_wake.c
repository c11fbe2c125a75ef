// SPDX-License-Identifier: BSD-3-Clause
// See mail_wake.h. Each step reads the record again, because another program may have changed it.
#include "endpoint/mail/mail_wake.h"

#include "endpoint/mail/private.h"
#include "lib/wire/native.h"
#include "lib/crypto/derive.h"
#include "lib/net/number.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { TEST_AGAIN_S = 3600 };

static int settle(const struct mail *m, enum mail_waking_outcome outcome)
{
	m->waking->outcome = outcome;
	return MAIL_NOTHING;
}

// Derives the name of our registration. It needs no record, so a restored client can remove it.
static void derive_secret(const struct mail *m, uint8_t out[static SERVICES_KEY_SIZE])
{
	DERIVE(out, SERVICES_KEY_SIZE, "Blindrelay 2026-12 wake secret",
		{&m->delivery, sizeof(m->delivery)}, {m->namespace_id, MAIL_KEY_SIZE},
		{m->relay_key, MAIL_KEY_SIZE});
}

// ---- requests ----

static int ask_test(struct mail *m, const struct wake_state *state, struct wake_relay *relay,
	struct mail_request *request)
{
	const size_t size = wake_number(state->token_size);

	if (m->waking->is_tested ||
		(relay->phase == WAKE_TESTED &&
			!mail_clock_beyond(m, wake_number(relay->tested), TEST_AGAIN_S)))
		return settle(m, WAKING_PENDING);
	// A fetch does not fail for want of an admission token.
	if (!m->credit.is_held && m->waking->goal == WAKING_RENEW &&
		m->credit.admission == NATIVE_ADMISSION_TOKEN)
		return settle(m, WAKING_PENDING);
	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	if (relay->phase != WAKE_TESTED)
		memset(relay->code, 0, sizeof(relay->code));
	relay->phase = WAKE_TESTED;
	wake_set_number(relay->tested, m->now);
	memcpy(m->body, m->credit.bytes, SERVICES_CREDIT_SIZE);
	derive_secret(m, m->body + SERVICES_CREDIT_SIZE);
	memcpy(m->body + SERVICES_CREDIT_SIZE + SERVICES_KEY_SIZE, state->token, size);
	m->waking->asked = WAKING_ASKED_TEST;
	return mail_ask(request, "POST", "/v1/wake/test", m,
		SERVICES_CREDIT_SIZE + SERVICES_KEY_SIZE + size);
}

// Builds and signs a request for put->count epochs. Returns its size.
static size_t build_put(struct mail *m, struct services_wake_put *put, uint32_t first)
{
	struct scratch {
		struct blinding_secret secrets[SERVICES_WAKE_COUNT];
		uint8_t owned[SERVICES_WAKE_COUNT][SERVICES_OWNED_SIZE], secret[SERVICES_KEY_SIZE];
	} *s = (void *)m->part;
	struct services_proven proven;

	static_assert(sizeof(*s) <= MAIL_HASHED, "it fits");
	for (uint32_t i = 0; i < put->count; i++) {
		uint8_t *key = s->owned[i] + EPOCH_ADDRESS_SIZE;
		epoch_secret_key(&s->secrets[i], key, &m->delivery, m->namespace_id,
			m->self.delivery, first + i);
		epoch_address(s->owned[i], m->namespace_id, key, first + i);
	}
	derive_secret(m, s->secret);
	put->secret = s->secret;
	put->owned = (const uint8_t *)s->owned;
	const size_t size = services_wake_put_build(m->body, MAIL_BODY_MAX, put);
	const size_t covered = size - put->count * (size_t)BLINDING_SIGNATURE_SIZE;
	services_proven_make(&proven, "PUT /v1/wake", m->relay_key, m->body, covered);
	for (size_t i = 0; i < put->count; i++)
		blinding_sign(m->body + covered + i * BLINDING_SIGNATURE_SIZE, proven.message,
			proven.size, &s->secrets[i], s->owned[i] + EPOCH_ADDRESS_SIZE);
	sodium_memzero(s, sizeof(*s));
	return size;
}

// Asks whether the relay still has the token, and then files the epochs that it lacks.
static int ask_put(struct mail *m, const struct wake_state *state, const struct wake_relay *relay,
	struct mail_request *request)
{
	struct mail_waking *w = m->waking;
	const uint32_t now = mail_epoch(m), end = now + SERVICES_WAKE_EPOCHS,
		       filed = w->tried != 0 ? w->tried : wake_number(relay->filed);
	uint32_t first = filed > now && filed <= end + 1 ? filed : now;
	struct services_wake_put put = {
		.cookie = m->credit.cookie, .code = relay->code, .month = services_month(first)};
	uint8_t last[EPOCH_ADDRESS_SIZE];

	w->filed = 0;
	if (now == 0 || now > INT32_MAX) // the relay names the epoch, and the sums must not wrap
		return settle(m, WAKING_REFUSED);
	if (w->is_checked && first >= end) {
		if (w->tried != 0)
			return settle(m, WAKING_REFUSED);
		w->until = first * m->epoch_seconds;
		return settle(m, WAKING_ACTIVE);
	}
	if (w->is_checked || filed == 0) {
		w->is_notable |= first == now;
		// A letter of a month's last hour may be pushed in the next month.
		first -= first % SERVICES_MONTH_EPOCHS == 0;
		w->filed = (uint32_t)number_min(number_min(end, first + SERVICES_WAKE_COUNT),
			(put.month + 1) * SERVICES_MONTH_EPOCHS);
		put.count = (uint16_t)(w->filed - first);
	} else if (first > now &&
		   mail_address_at(last, m->namespace_id, m->self.delivery, first - 1, m->memo)) {
		// A store that was rolled back has the token, and lacks the newest addresses.
		put.last = last;
		put.month = services_month(first - 1);
	}
	if (services_token_parse(state->token, wake_number(state->token_size), &put.token) != 0)
		return settle(m, WAKING_GONE);
	const size_t size = build_put(m, &put, first);
	sodium_memzero(&put, sizeof(put));
	w->asked = WAKING_ASKED_PUT;
	return mail_ask(request, "PUT", "/v1/wake", m, size);
}

static int decide(struct mail *m, struct wake_state *state, struct mail_request *request)
{
	struct mail_waking *w = m->waking;

	if (w->goal == WAKING_GET_KEY && state->vapid_public[0] != 0)
		return settle(m, WAKING_KEYED);
	if ((m->offers & SERVICES_WAKING) == 0)
		return settle(m, state->removes && w->goal != WAKING_GET_KEY ? WAKING_OFF
									     : WAKING_NOT_OFFERED);
	if (w->goal == WAKING_GET_KEY) {
		memcpy(m->body, state->vapid, sizeof(state->vapid));
		w->asked = WAKING_ASKED_KEY;
		return mail_ask(request, "POST", "/v1/wake/key", m, sizeof(state->vapid));
	}
	struct wake_relay *relay = wake_state_relay(state, m->mailbox);
	if (relay->phase == WAKE_REMOVED)
		return settle(m, WAKING_OFF);
	if (state->removes) {
		derive_secret(m, m->body);
		w->asked = WAKING_ASKED_REMOVE;
		return mail_ask(request, "POST", "/v1/wake/remove", m, SERVICES_KEY_SIZE);
	}
	if (wake_number(state->token_size) == 0)
		return settle(m, WAKING_UNUSED);
	if (relay->phase == WAKE_REVOKED)
		return settle(m, WAKING_GONE);
	return relay->phase == WAKE_CONFIRMED ? ask_put(m, state, relay, request)
					      : ask_test(m, state, relay, request);
}

static int wake_next(struct mail *m, struct mail_state *letters, struct mail_request *request)
{
	struct mail_waking *w = m->waking;
	struct wake_state state;

	(void)letters;
	if (w == NULL || w->outcome != WAKING_UNSETTLED || m->may_be_displaced)
		return MAIL_NOTHING;
	const int result = wake_state_read(w->storage, &state, w->error);
	if (result != 0)
		return settle(m, result == -ENOENT ? WAKING_UNUSED : WAKING_UNREAD);
	blake3_hash(state.token, sizeof(state.token), w->token_hash);
	const int step = decide(m, &state, request);
	w->is_notable |= step == MAIL_ASK && w->asked != WAKING_ASKED_PUT;
	return wake_state_close(w->storage, &state, w->error) == 0 ? step
								   : settle(m, WAKING_UNREAD);
}

// ---- answers ----

static void take_success(struct mail *m, struct wake_state *state, struct wake_relay *relay,
	const uint8_t *body, size_t size)
{
	struct mail_waking *w = m->waking;

	if (w->asked == WAKING_ASKED_KEY && size == 1 + SERVICES_POINT_SIZE && body[1] != 0) {
		memcpy(state->vapid_public, body + 1, SERVICES_POINT_SIZE);
	} else if (w->asked == WAKING_ASKED_REMOVE) {
		relay->phase = WAKE_REMOVED;
	} else if (w->asked == WAKING_ASKED_PUT) {
		w->is_checked = true;
		if (w->tried != 0)
			w->tried = w->filed;
		else if (w->filed != 0)
			wake_set_number(relay->filed, w->filed);
	} else if (!w->is_tested) {
		settle(m, WAKING_REFUSED);
	}
}

// Reads the reason that may follow the first `head` bytes of an answer.
static void take_reason(struct mail_waking *w, const uint8_t *body, size_t size, size_t head)
{
	struct services_wake_reason reason;

	if (size <= head || services_wake_reason_parse(body + head, size - head, &reason) != 0)
		return;
	w->reason = reason;
	w->has_missed = body[0] == SERVICES_WAKE_OK;
}

static void take_result(struct mail *m, struct wake_state *state, const uint8_t *body, size_t size)
{
	struct mail_waking *w = m->waking;
	struct wake_relay *relay = wake_state_relay(state, m->mailbox);
	const bool was_put = w->asked == WAKING_ASKED_PUT, was_test = w->asked == WAKING_ASKED_TEST;

	if (was_test || was_put)
		take_reason(w, body, size, was_test ? SERVICES_WAKE_ANSWER_SIZE : 1);
	if (was_test && size >= SERVICES_WAKE_ANSWER_SIZE) {
		w->is_tested = true;
		wake_set_number(relay->tested, m->now);
		if (relay->phase == WAKE_TESTED)
			memcpy(relay->code, body + 1, sizeof(relay->code));
	}
	if (body[0] == SERVICES_WAKE_OK)
		take_success(m, state, relay, body, size);
	else if (body[0] == SERVICES_WAKE_UNKNOWN && was_put && w->filed == 0)
		wake_set_number(relay->filed, 0);
	else if (body[0] == SERVICES_WAKE_WRONG_CODE && was_put)
		relay->phase = WAKE_UNTESTED;
	else if (body[0] == SERVICES_WAKE_GONE && (was_put || was_test))
		relay->phase = WAKE_REVOKED;
	else
		settle(m, body[0] == SERVICES_WAKE_NO_KEY     ? WAKING_NO_KEY
			  : body[0] == SERVICES_WAKE_REJECTED ? WAKING_REJECTED
			  : body[0] == SERVICES_WAKE_LATER    ? WAKING_UNREACHED
							      : WAKING_REFUSED);
}

// body NULL: the request is to be made again.
static void hear(struct mail *m, const uint8_t *body, size_t size)
{
	struct mail_waking *w = m->waking;
	struct wake_state state;
	uint8_t hash[BLAKE3_HASH_LENGTH];

	if (wake_state_read(w->storage, &state, w->error) != 0) {
		settle(m, WAKING_UNREAD);
		return;
	}
	blake3_hash(state.token, sizeof(state.token), hash);
	if (body == NULL)
		wake_set_number(wake_state_relay(&state, m->mailbox)->tested, 0);
	else if (memcmp(hash, w->token_hash, sizeof(hash)) == 0)
		take_result(m, &state, body, size);
	if (wake_state_close(w->storage, &state, w->error) != 0)
		settle(m, WAKING_UNREAD);
}

static void wake_answer(struct mail *m, struct mail_state *letters, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	(void)letters;
	if (status == 0)
		hear(m, NULL, 0);
	else if (status == 200 && whole && size > 0)
		hear(m, body, size);
	else
		settle(m, WAKING_REFUSED);
}

static void wake_refused(struct mail *m, struct mail_state *letters, unsigned status)
{
	struct mail_waking *w = m->waking;

	(void)letters;
	hear(m, NULL, 0);
	// A store that is partly silent keeps most addresses. The next fetch repeats them all.
	if (status == 429 && w->asked == WAKING_ASKED_PUT && w->filed != 0) {
		w->tried = w->filed;
		w->is_checked = true;
	} else if (m->trouble != MAIL_NO_TROUBLE) {
		settle(m, WAKING_REFUSED);
	}
	m->trouble = MAIL_NO_TROUBLE;
}

const struct mail_work mail_work_wake = {
	.next = wake_next, .answer = wake_answer, .refused = wake_refused};

// ---- calls ----

// Wakes the first device, then reads its list, and wakes the further ones.
static int ring_next(struct mail *m, struct mail_state *letters, struct mail_request *request)
{
	const struct device_list *devices = mail_devices_of(letters, &m->card);
	const uint32_t epoch = mail_epoch(m);
	const unsigned rung = m->waking->rung;

	if ((m->offers & SERVICES_WAKING) == 0)
		return MAIL_NOTHING;
	// Without a credit, the list from the last letter has to do.
	if (rung == 1 && !m->knows_devices && m->credit.is_held)
		return mail_ask_bundle(m, m->to.peer.namespace_id, &m->card, request);
	if (rung > devices->count ||
		!mail_address_at(m->body, m->to.peer.namespace_id,
			rung > 0 ? devices->keys[rung - 1] : m->card.delivery, epoch, m->memo))
		return MAIL_NOTHING;
	m->taking = false;
	return mail_ask(request, "POST", "/v1/wake", m, EPOCH_ADDRESS_SIZE);
}

static void ring_answer(struct mail *m, struct mail_state *letters, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct mail_taken taken;

	(void)whole;
	if (status == 0)
		return;
	if (m->taking) {
		(void)mail_take_bundle(m, letters, body, size, &taken);
		m->knows_devices = true;
		return;
	}
	m->waking->rung++;
	if (m->waking->outcome != WAKING_ACTIVE)
		settle(m, status == 200 && size > 0 && body[0] == SERVICES_WAKE_OK ? WAKING_ACTIVE
										   : WAKING_UNUSED);
}

void mail_add_waking(struct mail *m, struct mail_waking *waking)
{
	static const struct mail_work ring = {.next = ring_next, .answer = ring_answer};
	static const struct mail_work *const ring_works[] = {&ring, NULL};
	// A device without prekeys would get no letter to wake for.
	static const struct mail_work *const subscribe_works[] = {
		&mail_work_prekeys, &mail_work_wake, NULL};

	m->waking = waking;
	if (waking->goal == WAKING_RENEW)
		return;
	m->works = waking->goal == WAKING_RING ? ring_works : subscribe_works;
	m->aged = true; // messages expire in dialogs that can report it
}
