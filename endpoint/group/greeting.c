// SPDX-License-Identifier: BSD-3-Clause
// Leads from a taken seat to a session with its member. HELLO tells the identity key, which the
// handshake of calls needs beforehand. The lower seat offers.
//
// A HELLO counts only if it echoes our nonce for that seat. Both nonces are in the prologue.
#include "endpoint/group/private.h"

enum {
	HELLO_MS = 1000,
	HELLO_NAMED_MS = 5000,
	STUCK_MS = 20000, // we have had a session for so long, and the member still has none
	// Between parts, for all members together.
	PART_MS = 15,
	PART_TIGHT_MS = 450,
	// For one member.
	PART_AGAIN_MS = 300,
	ROUND_MS = 2000,
	PARTS = (HANDSHAKE_OFFER_OVERHEAD - 1) / FRAGMENT_TINY_ROOM + 1,
};
static_assert(PARTS == (HANDSHAKE_ANSWER_OVERHEAD - 1) / FRAGMENT_TINY_ROOM + 1, "of both");

struct hello {
	uint8_t asks; // for a HELLO in return
	uint8_t nonce[GROUP_NONCE_SIZE], echo[GROUP_NONCE_SIZE], identity[GROUP_KEY_SIZE];
};

struct sealed_hello {
	uint8_t first;
	uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES];
	uint8_t sealed[sizeof(struct hello) + crypto_aead_xchacha20poly1305_ietf_ABYTES];
};
static_assert(sizeof(struct sealed_hello) == 106, "wire");

struct prologue {
	uint8_t room[GROUP_KEY_SIZE];
	uint8_t seats[2], nonces[2][GROUP_NONCE_SIZE]; // the lower seat first
};

static bool offers(const struct group *g, const struct member *m)
{
	return g->seat < m->seat;
}

static struct prologue prologue_of(const struct group *g, const struct member *m)
{
	const unsigned theirs = offers(g, m), ours = !theirs;
	struct prologue p;

	group_derive("Blindrelay 2026-12 room prologue", g->hello_key, GROUP_KEY_SIZE, p.room);
	p.seats[ours] = (uint8_t)g->seat;
	p.seats[theirs] = (uint8_t)m->seat;
	memcpy(p.nonces[ours], m->greeting.ours, GROUP_NONCE_SIZE);
	memcpy(p.nonces[theirs], m->greeting.theirs, GROUP_NONCE_SIZE);
	return p;
}

// ---- HELLO ----

static void send_hello(struct group *g, struct member *m, const uint8_t *echo, bool asks)
{
	const uint8_t seats[] = {(uint8_t)g->seat, (uint8_t)m->seat};
	struct sealed_hello out = {.first = GROUP_HELLO};
	struct hello hello = {.asks = asks};

	memcpy(hello.nonce, m->greeting.ours, GROUP_NONCE_SIZE);
	memcpy(hello.echo, echo, GROUP_NONCE_SIZE);
	memcpy(hello.identity, g->self.public_key, GROUP_KEY_SIZE);
	randombytes_buf(out.nonce, sizeof(out.nonce));
	crypto_aead_xchacha20poly1305_ietf_encrypt(out.sealed, NULL, (const uint8_t *)&hello,
		sizeof(hello), seats, sizeof(seats), NULL, out.nonce, g->hello_key);
	group_send_to(g, m, (const uint8_t *)&out, sizeof(out));
	if (asks)
		m->greeting.hello_at = g->now;
}

// Keeps our nonce. A new one would make the member begin again, too, and so on for ever.
static void name(struct group *g, struct member *m, const struct hello *hello)
{
	if (m->state != MEMBER_UNKNOWN)
		group_reset(g, m);
	memcpy(m->greeting.ours, hello->echo, GROUP_NONCE_SIZE);
	memcpy(m->greeting.theirs, hello->nonce, GROUP_NONCE_SIZE);
	memcpy(m->identity, hello->identity, GROUP_KEY_SIZE);
	m->state = MEMBER_NAMED;
}

void greeting_hello(struct group *g, struct member *m, const uint8_t *body, size_t size)
{
	const uint8_t seats[] = {(uint8_t)m->seat, (uint8_t)g->seat};
	struct sealed_hello in;
	struct hello hello;

	if (size != sizeof(in))
		return;
	memcpy(&in, body, size);
	if (crypto_aead_xchacha20poly1305_ietf_decrypt((uint8_t *)&hello, NULL, NULL, in.sealed,
		    sizeof(in.sealed), seats, sizeof(seats), in.nonce, g->hello_key) != 0)
		return;
	const bool fresh = memcmp(hello.echo, m->greeting.ours, GROUP_NONCE_SIZE) == 0;
	const bool known = memcmp(hello.nonce, m->greeting.theirs, GROUP_NONCE_SIZE) == 0;
	if (fresh && !known) {
		name(g, m, &hello);
	} else if (fresh && hello.asks && m->state == MEMBER_PROVEN &&
		   g->now >= m->proven_at + STUCK_MS) {
		group_reset(g, m);
		return;
	}
	if (hello.asks)
		send_hello(g, m, hello.nonce, !fresh && !known);
}

// ---- the handshake ----

static void make_offer(const struct group *g, struct member *m)
{
	const struct prologue p = prologue_of(g, m);

	randombytes_buf(m->greeting.id, FRAGMENT_ID_SIZE);
	if (handshake_offer(&m->greeting.handshake, &g->self, m->identity, &p, sizeof(p), NULL, "",
		    0, m->greeting.message) == 0)
		m->state = MEMBER_SHAKING;
	else
		m->greeting.part_at = g->now + ROUND_MS;
}

static void take_offer(const struct group *g, struct member *m, const struct fragment_slot *offer)
{
	const struct prologue p = prologue_of(g, m);
	uint8_t payload[HANDSHAKE_PAYLOAD_MAX];

	if (handshake_offer_open(&m->greeting.handshake, &g->self, &p, sizeof(p), offer->bytes,
		    offer->size, m->identity, payload) != 0)
		return;
	envelope_wipe(&m->session);
	m->state = MEMBER_NAMED;
	if (handshake_answer(
		    &m->greeting.handshake, NULL, "", 0, m->greeting.message, &m->session) != 0)
		return;
	memcpy(m->greeting.id, offer->id, FRAGMENT_ID_SIZE);
	m->greeting.parts_left = PARTS;
	m->state = MEMBER_SHAKING;
}

void greeting_part(struct group *g, struct member *m, const uint8_t *body, size_t size)
{
	uint8_t payload[HANDSHAKE_PAYLOAD_MAX];
	bool bad;

	if (size <= FRAGMENT_HEADER || m->state == MEMBER_UNKNOWN || m->state == MEMBER_PROVEN)
		return;
	const bool current =
		m->state == MEMBER_SHAKING && memcmp(body + FRAGMENT_HEADER - FRAGMENT_ID_SIZE,
						      m->greeting.id, FRAGMENT_ID_SIZE) == 0;
	if (current && !offers(g, m)) {
		if (m->greeting.parts_left == 0 && g->now >= m->greeting.part_at)
			m->greeting.parts_left = PARTS;
		return;
	}
	// The table is this member's alone, so its clock stands still and no part expires.
	const struct fragment_slot *whole =
		fragments_add(&m->greeting.fragments, body, size, m->seen_at, &bad);
	if (current) {
		m->greeting.offer_arrived = true;
		m->greeting.parts_left = 0;
		m->greeting.part_at = g->now + ROUND_MS;
	}
	if (whole != NULL && !offers(g, m))
		take_offer(g, m, whole);
	else if (whole != NULL && current &&
		 handshake_answer_open(&m->greeting.handshake, whole->bytes, whole->size, payload,
			 &m->session) == 0)
		admit_proven(g, m);
}

bool greeting_open(
	struct group *g, struct member *m, const uint8_t *body, size_t size, uint8_t *plain)
{
	const bool answered = m->state == MEMBER_SHAKING && !offers(g, m);

	if ((!answered && m->state != MEMBER_PROVEN) ||
		envelope_open(&m->session, body, size, plain) != 0)
		return false;
	if (answered)
		admit_proven(g, m);
	return true;
}

static void send_part(struct group *g, struct member *m)
{
	const unsigned sent = m->greeting.parts_sent++, round = sent / PARTS;
	const bool offer = offers(g, m);
	uint8_t part[ENDPOINT_RAW_MAX];

	// Each round begins with another part, because a full queue drops the last ones.
	group_send_to(g, m, part,
		fragment_make(part, m->greeting.id, offer ? FRAGMENT_OFFER : FRAGMENT_ANSWER,
			FRAGMENT_TINY, m->greeting.message,
			offer ? HANDSHAKE_OFFER_OVERHEAD : HANDSHAKE_ANSWER_OVERHEAD,
			(sent + round) % PARTS));
	g->part_at = g->now + (layers_tight(&g->layers) ? PART_TIGHT_MS : PART_MS);
	if (--m->greeting.parts_left > 0)
		m->greeting.part_at = g->now + (round > 0 ? PART_AGAIN_MS : 0);
	else if (offer) // all members may be repeating towards one narrow link
		m->greeting.part_at =
			g->now + ROUND_MS +
			randombytes_uniform(ROUND_MS / 2 * (round > 0 ? group_others(g) : 1));
	else
		m->greeting.part_at = g->now + ROUND_MS / 2;
}

void greeting_tick(struct group *g, struct member *m)
{
	if (m->state == MEMBER_PROVEN)
		return;
	if (g->now >=
		m->greeting.hello_at + (m->state == MEMBER_UNKNOWN ? HELLO_MS : HELLO_NAMED_MS))
		send_hello(g, m, m->greeting.theirs, true);
	if (g->now < g->part_at || g->now < m->greeting.part_at)
		return;
	if (m->state == MEMBER_NAMED && offers(g, m))
		make_offer(g, m);
	if (m->state != MEMBER_SHAKING)
		return;
	// One part of an offer that has arrived asks for the answer again.
	if (offers(g, m) && m->greeting.parts_left == 0)
		m->greeting.parts_left = m->greeting.offer_arrived ? 1 : PARTS;
	if (m->greeting.parts_left > 0)
		send_part(g, m);
}
