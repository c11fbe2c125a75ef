// SPDX-License-Identifier: BSD-3-Clause
// The seats of a room, and what comes from its relay. See group.h.
#include "endpoint/group/private.h"

#include "lib/crypto/derive.h"

#include <stdlib.h>

enum { MEASURE_MS = 500, MEASURE_LEAST_MS = 240 }; // the relay answers five a second

void group_derive(
	const char *context, const void *in, size_t size, uint8_t out[static GROUP_KEY_SIZE])
{
	DERIVE(out, GROUP_KEY_SIZE, context, {in, size});
}

void group_send_to(struct group *g, const struct member *m, const uint8_t *body, size_t size)
{
	uint8_t data[ROOM_PAYLOAD_MAX] = {ROOM_FIRST, 0, (uint8_t)g->seat, (uint8_t)(m->seat + 1)};

	memcpy(data + ROOM_HEADER, body, size);
	g->output.send(g->output.context, data, ROOM_HEADER + size);
}

void group_emit(struct group *g, const struct member *m, enum group_event event)
{
	g->output.event(g->output.context, event, m->seat, m->identity);
}

// ---- seats ----

static void wipe(struct member *m)
{
	handshake_wipe(&m->greeting.handshake);
	envelope_wipe(&m->session);
	sodium_memzero(m, sizeof(*m));
}

static void begin(const struct group *g, struct member *m, unsigned seat)
{
	m->seat = seat;
	m->seen_at = g->now;
	randombytes_buf(m->greeting.ours, GROUP_NONCE_SIZE);
}

void group_reset(struct group *g, struct member *m)
{
	const unsigned seat = m->seat;

	if (m->standing == GROUP_IN)
		key_exchange_renew(g);
	if (m->state == MEMBER_PROVEN)
		group_emit(g, m, GROUP_LEFT);
	wipe(m);
	begin(g, m, seat);
	admit_review(g);
}

// Returns the member in a seat, which may be new. NULL: our own seat, or no memory.
static struct member *occupy(struct group *g, unsigned seat)
{
	if (seat != g->seat && g->members[seat] == NULL) {
		g->members[seat] = calloc(1, sizeof(struct member));
		if (g->members[seat] != NULL)
			begin(g, g->members[seat], seat);
	}
	return g->members[seat];
}

static void vacate(struct group *g, unsigned seat)
{
	if (g->members[seat] == NULL)
		return;
	group_reset(g, g->members[seat]);
	free(g->members[seat]);
	g->members[seat] = NULL;
}

unsigned group_others(const struct group *g)
{
	unsigned count = 0;

	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		count++;
	return count;
}

struct group *group_create(const struct group_config *config, const struct group_output *output)
{
	struct group *g = calloc(1, sizeof(*g));

	if (g == NULL)
		return NULL;
	g->output = *output;
	handshake_identity_make(&g->self, config->identity_seed);
	g->record = config->record;
	group_derive("Blindrelay 2026-12 room hello", g->record->card.peer.namespace_id,
		GROUP_KEY_SIZE, g->hello_key);
	return g;
}

void group_free(struct group *g)
{
	if (g == NULL)
		return;
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		if (g->members[seat] != NULL)
			wipe(g->members[seat]);
		free(g->members[seat]);
	}
	sodium_memzero(g, sizeof(*g));
	free(g);
}

void group_unseat(struct group *g)
{
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++)
		vacate(g, seat);
	g->seated = false;
	g->want = g->taken = g->sending = 0;
	sodium_memzero(&g->key, sizeof(g->key));
	sodium_memzero(&g->next_key, sizeof(g->next_key));
}

void group_seat(struct group *g, unsigned seat, bool hidden, uint64_t now)
{
	group_unseat(g);
	g->seated = true;
	g->seat = seat;
	g->now = g->seated_at = now;
	g->asked_at = g->answer_of = g->number = 0;
	g->briefed = false;
	sender_key_renew(&g->key);
	layers_begin(&g->layers, hidden, now);
}

// ---- from the relay ----

void group_path_changed(struct group *g)
{
	g->layers.judge = (struct judge){0};
}

void group_measured(
	struct group *g, const struct judge_reading *reading, uint32_t present, unsigned layers)
{
	if (!g->seated || reading->asked_ms <= g->answer_of)
		return;
	g->now = reading->answered_ms;
	g->answer_of = reading->asked_ms;
	g->taken = layers;
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		if (present >> seat & 1)
			(void)occupy(g, seat);
		else if (g->members[seat] != NULL && g->members[seat]->seen_at < reading->asked_ms)
			vacate(g, seat);
	}
	speakers_measured(g);
	layers_measured(&g->layers, reading, speakers_alive(g));
}

void group_receive(struct group *g, const uint8_t *data, size_t size, uint64_t now)
{
	uint8_t plain[ROOM_PAYLOAD_MAX];
	struct group_frame frame;
	struct group_word word;

	if (!g->seated || size == ROOM_HEADER || !room_payload_valid(data, size))
		return;
	const uint8_t *body = data + ROOM_HEADER;
	const size_t body_size = size - ROOM_HEADER;
	const unsigned seat = data[ROOM_AT_FROM];
	g->now = now;
	layers_received(&g->layers, size, now);
	struct member *m = body[0] == GROUP_HELLO ? occupy(g, seat) : g->members[seat];
	if (m == NULL)
		return;
	switch (body[0]) {
	case GROUP_HELLO:
		greeting_hello(g, m, body, body_size);
		break;
	case FRAGMENT_FIRST_BYTE:
		greeting_part(g, m, body, body_size);
		break;
	case ENVELOPE_FIRST_BYTE:
		if (greeting_open(g, m, body, body_size, plain) &&
			group_word_parse(plain, body_size - ENVELOPE_OVERHEAD, &word))
			(word.kind >= GROUP_ASK ? record_exchange_word : key_exchange_word)(
				g, m, &word);
		break;
	case GROUP_FRAME:
		if (m->audible && sender_keys_open(&m->keys, data, size, plain) &&
			group_frame_parse(plain, size - SENDER_OVERHEAD, &frame))
			speakers_frame(g, m, sender_frame_number(data), &frame);
		break;
	default:
		break;
	}
	sodium_memzero(plain, size);
}

// ---- the clock ----

static void measure(struct group *g)
{
	if (g->now < g->asked_at + MEASURE_LEAST_MS)
		return;
	if (g->now < g->asked_at + MEASURE_MS && g->want == speakers_choose(g) &&
		g->layer == layers_taken(&g->layers))
		return;
	layers_asked(&g->layers, g->now);
	const uint32_t want = speakers_choose(g);
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if ((want & ~g->want) >> m->seat & 1)
			m->chosen_at = g->now;
	g->want = want;
	g->layer = layers_taken(&g->layers);
	g->asked_at = g->now;
	g->output.measure(g->output.context, g->want, g->layer);
}

void group_tick(struct group *g, uint64_t now)
{
	if (!g->seated)
		return;
	g->now = now;
	layers_running(&g->layers, now);
	measure(g);
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		greeting_tick(g, m);
	record_exchange_tick(g);
	admit_tick(g);
	key_exchange_tick(g);
	speakers_tick(g);
}

struct group_status group_status(const struct group *g)
{
	struct group_status status = {
		.layer = g->layer, .sent_layer = g->layers.up.step, .want = g->want};

	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		status.present |= 1u << m->seat;
		status.audible |= (uint32_t)m->audible << m->seat;
		status.speaking |= (uint32_t)speakers_speaks(g, m) << m->seat;
		status.muted |= (uint32_t)speakers_is_muted(g, m) << m->seat;
		status.lost |= (uint32_t)speakers_is_lost(g, m) << m->seat;
	}
	return status;
}
