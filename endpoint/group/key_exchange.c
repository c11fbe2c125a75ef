// SPDX-License-Identifier: BSD-3-Clause
// Tells each member its standing and our sender key. Release 0.3 also gets the owner's verdicts.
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

static uint32_t verdicts_due(const struct group *g, const struct member *m)
{
	if (m->standing != GROUP_IN || group_has_records(m) || m->verdicts_told >= g->told.count)
		return 0;
	const uint32_t due = g->told.count - m->verdicts_told;
	return due < GROUP_VERDICTS ? due : GROUP_VERDICTS;
}

static void send_state(struct group *g, struct member *m)
{
	const struct sender_key *next = g->next_key.valid ? &g->next_key : &g->key;
	uint8_t verdicts[GROUP_VERDICTS_AT_ONCE * GROUP_VERDICT_SIZE];
	const uint32_t due = verdicts_due(g, m);
	const struct group_word word = {
		.kind = GROUP_STATE,
		.version = m->version,
		.position = due > 0 ? g->told.count - due : 0,
		.standing = (uint8_t)m->standing,
		.generation = {g->key.generation, next->generation},
		.key = {g->key.secret, next->secret},
		.more = due > GROUP_VERDICTS_AT_ONCE,
		.verdict_count =
			(uint8_t)(due < GROUP_VERDICTS_AT_ONCE ? due : GROUP_VERDICTS_AT_ONCE),
		.verdicts = verdicts,
	};
	const uint64_t repeat_ms =
		m->narrow || layers_tight(&g->layers) ? REPEAT_NARROW_MS : REPEAT_MS;

	for (size_t i = 0; i < word.verdict_count; i++)
		memcpy(verdicts + i * GROUP_VERDICT_SIZE,
			g->told.all[(word.position + i) % GROUP_VERDICTS], GROUP_VERDICT_SIZE);
	key_exchange_send(g, m, word);
	m->tries += m->tries < BACKOFF_MOST;
	m->state_at = g->now + repeat_ms * m->tries;
}

static void take_verdicts(struct group *g, struct member *m, const struct group_word *word)
{
	const bool counts =
		group_is_owner(g, m->identity) && m->standing == GROUP_IN && !group_has_records(m);

	for (uint32_t i = 0; i < word->verdict_count; i++) {
		const uint8_t *verdict = word->verdicts + (size_t)i * GROUP_VERDICT_SIZE;
		if (word->position + i < m->verdicts_heard)
			continue;
		m->verdicts_heard = word->position + i + 1;
		if (counts)
			admit_note_owners(g, verdict, verdict[GROUP_KEY_SIZE] == GROUP_IN);
	}
	m->briefed = !word->more && word->standing != GROUP_UNDECIDED;
}

static void take_state(struct group *g, struct member *m, const struct group_word *word)
{
	if (word->standing == GROUP_OUT && m->our_standing != GROUP_OUT)
		group_emit(g, m, GROUP_REFUSES_US);
	m->their_version = word->version;
	m->our_standing = word->standing;
	if (word->standing == GROUP_IN)
		sender_keys_learn(&m->keys, word, g->now);
	take_verdicts(g, m, word);
	admit_review(g);
}

void key_exchange_word(struct group *g, struct member *m, const struct group_word *word)
{
	if (word->kind == GROUP_STATE) {
		if (word->version > m->their_version)
			take_state(g, m, word);
		key_exchange_send(g, m,
			(struct group_word){.kind = GROUP_ACK,
				.version = m->their_version,
				.position = m->verdicts_heard});
	} else if (word->version == m->version) {
		m->acknowledged = word->version;
		m->verdicts_told = word->position;
		if (verdicts_due(g, m) > 0)
			key_exchange_tell(m);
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
