// SPDX-License-Identifier: BSD-3-Clause
// Tells each member its standing and our sender key.
// STATE is made anew for each repetition, so no queue holds a key for a member that has been
// removed since.
#include "endpoint/group/private.h"

enum { SWITCH_MS = 300, REPEAT_MS = 200, REPEAT_NARROW_MS = 400, BACKOFF_MOST = 8 };

static_assert(
	(int)SWITCH_MS < SENDER_GRACE_MS, "listeners keep a key until its sender has switched");

void key_exchange_tell(struct member *m)
{
	m->version++;
	m->tries = 0;
	m->state_at = 0;
}

void key_exchange_renew(struct group *g)
{
	if (!g->next_key.valid) {
		g->next_key.generation = g->key.generation;
		g->switch_at = g->now + SWITCH_MS;
	}
	sender_key_renew(&g->next_key);
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if (m->standing == GROUP_IN)
			key_exchange_tell(m);
}

static void switch_key(struct group *g)
{
	g->key = g->next_key;
	sodium_memzero(&g->next_key, sizeof(g->next_key));
}

void key_exchange_step(struct group *g)
{
	if ((g->key.generation & SENDER_STEPS) < SENDER_STEPS) {
		sender_key_step(&g->key);
		return;
	}
	key_exchange_renew(g);
	switch_key(g);
}

void key_exchange_send(struct group *g, struct member *m, struct group_word word)
{
	uint8_t plain[GROUP_BODY_MAX - ENVELOPE_OVERHEAD], sealed[GROUP_BODY_MAX];
	const size_t size = group_word_build(plain, sizeof(plain), word);

	if (envelope_seal(&m->session, plain, size, sealed) == 0)
		group_send_to(g, m, sealed, ENVELOPE_OVERHEAD + size);
	sodium_memzero(plain, sizeof(plain));
}

static void send_state(struct group *g, struct member *m)
{
	static const uint8_t zeros[2];
	const struct sender_key *next = g->next_key.valid ? &g->next_key : &g->key;
	const struct group_word word = {
		.kind = GROUP_STATE,
		.version = m->version,
		.standing = (uint8_t)m->standing,
		.generation = {g->key.generation, next->generation},
		.key = {g->key.secret, next->secret},
		.entries = zeros,
		.entries_size = sizeof(zeros),
	};
	const uint64_t repeat_ms =
		m->narrow || layers_tight(&g->layers) ? REPEAT_NARROW_MS : REPEAT_MS;

	key_exchange_send(g, m, word);
	m->tries += m->tries < BACKOFF_MOST;
	m->state_at = g->now + repeat_ms * m->tries;
}

static void take_state(struct group *g, struct member *m, const struct group_word *word)
{
	if (word->standing == GROUP_OUT && m->our_standing != GROUP_OUT)
		group_emit(g, m, GROUP_REFUSES_US);
	m->their_version = word->version;
	m->our_standing = word->standing;
	if (word->standing == GROUP_IN)
		sender_keys_learn(&m->keys, word, g->now);
	admit_review(g);
}

void key_exchange_word(struct group *g, struct member *m, const struct group_word *word)
{
	if (word->kind == GROUP_STATE) {
		if (word->version > m->their_version)
			take_state(g, m, word);
		key_exchange_send(
			g, m, (struct group_word){.kind = GROUP_ACK, .version = m->their_version});
	} else if (word->version == m->version) {
		m->acknowledged = word->version;
	}
}

void key_exchange_tick(struct group *g)
{
	bool confirmed = true;

	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		sender_keys_expire(&m->keys, g->now);
		if (m->acknowledged == m->version)
			continue;
		confirmed = confirmed && m->standing != GROUP_IN;
		if (g->now >= m->state_at)
			send_state(g, m);
	}
	if (g->next_key.valid && (confirmed || g->now >= g->switch_at))
		switch_key(g);
}
