// SPDX-License-Identifier: BSD-3-Clause
// Decides who gets our key: by the contacts, our own verdicts and the owner's. Any refusal wins.
#include "endpoint/group/private.h"

enum {
	ASK_MS = 2000,     // the owner's verdict may spare the user a question
	UNKNOWN_MS = 3000, // a seat without a HELLO may be the owner's
	BRIEFING_MS = 30000,
};

static enum group_standing verdict_on(const struct verdicts *verdicts, const uint8_t *identity)
{
	for (uint32_t age = 1; age <= verdicts->count && age <= GROUP_VERDICTS; age++) {
		const uint8_t *verdict = verdicts->all[(verdicts->count - age) % GROUP_VERDICTS];
		if (memcmp(verdict, identity, GROUP_KEY_SIZE) == 0)
			return verdict[GROUP_KEY_SIZE];
	}
	return GROUP_UNDECIDED;
}

void admit_note(struct verdicts *verdicts, const uint8_t *identity, bool in)
{
	const enum group_standing standing = in ? GROUP_IN : GROUP_OUT;
	const enum group_standing before = verdict_on(verdicts, identity);

	// A removal is final. An owner that comes back has forgotten it, and would undo it.
	if (before == standing || before == GROUP_OUT)
		return;
	uint8_t *verdict = verdicts->all[verdicts->count++ % GROUP_VERDICTS];
	memcpy(verdict, identity, GROUP_KEY_SIZE);
	verdict[GROUP_KEY_SIZE] = (uint8_t)standing;
}

static enum group_standing standing_of(const struct group *g, const struct member *m)
{
	const enum group_standing own = verdict_on(&g->own, m->identity);
	const enum group_standing owners = verdict_on(&g->owners, m->identity);

	if (m->trust == GROUP_OUT || own == GROUP_OUT || owners == GROUP_OUT)
		return GROUP_OUT;
	if (group_is_owner(g, m->identity) ||
		memcmp(m->identity, g->self.public_key, GROUP_KEY_SIZE) == 0)
		return GROUP_IN;
	// The owner may have removed even a contact before we came.
	if (g->briefed && (m->trust == GROUP_IN || own == GROUP_IN || owners == GROUP_IN))
		return GROUP_IN;
	return GROUP_UNDECIDED;
}

static uint32_t roster_term(unsigned seat, const uint8_t *identity)
{
	uint8_t in[1 + GROUP_KEY_SIZE] = {(uint8_t)seat}, hash[GROUP_KEY_SIZE];

	memcpy(in + 1, identity, GROUP_KEY_SIZE);
	group_derive("Blindrelay 2026-12 room roster", in, sizeof(in), hash);
	return (uint32_t)hash[0] << 24 | (uint32_t)hash[1] << 16 | (uint32_t)hash[2] << 8 | hash[3];
}

static void review(struct group *g, struct member *m)
{
	const enum group_standing standing = standing_of(g, m);
	const bool was_audible = m->audible;

	if (standing != m->standing && standing != GROUP_UNDECIDED) {
		if (m->standing == GROUP_IN)
			key_exchange_renew(g);
		if (standing == GROUP_IN) {
			key_exchange_step(g);
			g->admitted_at = g->now;
		}
		m->standing = standing;
		key_exchange_tell(m);
		group_emit(g, m, standing == GROUP_IN ? GROUP_ADMITTED : GROUP_REFUSED);
	}
	m->audible = m->standing == GROUP_IN && m->our_standing == GROUP_IN;
	if (m->audible && !was_audible)
		group_emit(g, m, GROUP_AUDIBLE);
}

void admit_review(struct group *g)
{
	g->roster = roster_term(g->seat, g->self.public_key);
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		if (m->state == MEMBER_PROVEN)
			review(g, m);
		if (m->standing == GROUP_IN)
			g->roster += roster_term(m->seat, m->identity);
	}
}

void group_decide(struct group *g, const uint8_t *identity, bool in, uint64_t now)
{
	g->now = now;
	admit_note(&g->own, identity, in);
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if (m->standing == GROUP_IN && group_is_owner(g, g->self.public_key))
			key_exchange_tell(m);
	admit_review(g);
}

static void apply_trust(struct group *g, struct member *m, enum group_standing trust)
{
	m->trust = trust;
	if (group_is_owner(g, g->self.public_key) && standing_of(g, m) == GROUP_IN)
		group_decide(g, m->identity, true, g->now);
	else
		admit_review(g);
}

void admit_proven(struct group *g, struct member *m)
{
	m->state = MEMBER_PROVEN;
	m->proven_at = g->now;
	key_exchange_tell(m);
	apply_trust(g, m, g->output.trust(g->output.context, m->identity));
}

void group_trust_changed(struct group *g, uint64_t now)
{
	g->now = now;
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		if (m->state != MEMBER_PROVEN)
			continue;
		const enum group_standing trust = g->output.trust(g->output.context, m->identity);
		if (trust != m->trust)
			apply_trust(g, m, trust);
	}
}

static bool awaits_owner(const struct group *g)
{
	const uint64_t waited = g->now - g->seated_at;
	bool awaits = g->answer_of == 0;

	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		if (group_is_owner(g, m->identity) && m->briefed)
			return false;
		awaits = awaits || (m->state == MEMBER_UNKNOWN ? waited < UNKNOWN_MS
							       : group_is_owner(g, m->identity));
	}
	return awaits && waited < BRIEFING_MS;
}

void admit_tick(struct group *g)
{
	const unsigned wait_ms = group_is_owner(g, g->self.public_key) ? 0 : ASK_MS;

	if (!g->briefed) {
		if (awaits_owner(g))
			return;
		g->briefed = true;
		admit_review(g);
	}
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		if (m->state == MEMBER_PROVEN && m->standing == GROUP_UNDECIDED && !m->asked &&
			g->now >= m->proven_at + wait_ms) {
			m->asked = true;
			group_emit(g, m, GROUP_ASKS);
		}
	}
}
