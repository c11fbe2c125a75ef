// SPDX-License-Identifier: BSD-3-Clause
// Decides who gets our key: by the contacts, our own verdicts and the record. Any refusal wins.
#include "endpoint/group/private.h"

enum {
	ASK_MS = 2000,      // the owner's verdict may spare the user a question
	UNKNOWN_MS = 3000,  // a seat without a HELLO may be the owner's
	OWNER_MS = 30000,   // the longest wait for the record of the owner
	MEMBERS_MS = 10000, // and for those of other members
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

static void note(struct verdicts *verdicts, const uint8_t *identity, bool in)
{
	const enum group_standing standing = in ? GROUP_IN : GROUP_OUT;

	if (verdict_on(verdicts, identity) == standing)
		return;
	uint8_t *verdict = verdicts->all[verdicts->count++ % GROUP_VERDICTS];
	memcpy(verdict, identity, GROUP_KEY_SIZE);
	verdict[GROUP_KEY_SIZE] = (uint8_t)standing;
}

static bool needs_no_admission(const struct group *g, const struct member *m)
{
	return group_is_owner(g, m->identity) ||
	       memcmp(m->identity, g->self.public_key, GROUP_KEY_SIZE) == 0;
}

enum group_standing admit_merit(const struct group *g, const struct member *m)
{
	const enum group_standing own = verdict_on(&g->own, m->identity);
	const enum room_standing recorded = room_record_standing(g->record, m->identity);

	if (m->trust == GROUP_OUT || own == GROUP_OUT || group_is_outdated(m) ||
		recorded > ROOM_ADMITTED)
		return GROUP_OUT;
	return m->trust == GROUP_IN || own == GROUP_IN || recorded == ROOM_ADMITTED ||
			       needs_no_admission(g, m)
		       ? GROUP_IN
		       : GROUP_UNDECIDED;
}

static enum group_standing standing_of(const struct group *g, const struct member *m)
{
	const enum group_standing merit = admit_merit(g, m);

	// The owner may have removed even a contact before we came.
	return g->briefed || merit == GROUP_OUT || needs_no_admission(g, m) ? merit
									    : GROUP_UNDECIDED;
}

static void review(struct group *g, struct member *m)
{
	const enum group_standing standing = standing_of(g, m);
	const bool was_audible = m->audible;

	if (standing != m->standing && standing != GROUP_UNDECIDED) {
		const enum room_standing recorded = room_record_standing(g->record, m->identity);
		if (group_is_owner(g, g->self.public_key) && !needs_no_admission(g, m) &&
			!group_is_outdated(m) &&
			(recorded == ROOM_UNDECIDED ||
				(recorded == ROOM_ADMITTED && standing == GROUP_OUT)))
			(void)g->output.sign(
				g->output.context, m->identity, standing == GROUP_IN, false);
		if (m->standing == GROUP_IN)
			key_exchange_renew(g);
		if (standing == GROUP_IN) {
			key_exchange_step(g);
			g->admitted_at = g->now;
		}
		m->standing = standing;
		key_exchange_tell(m);
		if (group_is_outdated(m))
			group_emit(g, m, GROUP_OUTDATED);
		else
			group_emit(g, m, standing == GROUP_IN ? GROUP_ADMITTED : GROUP_REFUSED);
	}
	m->audible = m->standing == GROUP_IN && m->our_standing == GROUP_IN;
	if (m->audible && !was_audible)
		group_emit(g, m, GROUP_AUDIBLE);
}

void admit_review(struct group *g)
{
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if (m->state == MEMBER_PROVEN)
			review(g, m);
	listeners_review(g);
}

void group_decide(struct group *g, const uint8_t *identity, bool in, uint64_t now)
{
	g->now = now;
	if (!group_is_owner(g, g->self.public_key) ||
		!g->output.sign(g->output.context, identity, in, true))
		note(&g->own, identity, in);
	admit_review(g);
}

void admit_proven(struct group *g, struct member *m)
{
	m->state = MEMBER_PROVEN;
	m->proven_at = g->now;
	m->version = GROUP_FIRST_VERSION;
	m->trust = g->output.trust(g->output.context, m->identity);
	key_exchange_tell(m);
	admit_review(g);
}

void group_trust_changed(struct group *g, uint64_t now)
{
	g->now = now;
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m))
		if (m->state == MEMBER_PROVEN)
			m->trust = g->output.trust(g->output.context, m->identity);
	admit_review(g);
}

// Returns true while a member who was here before us may still tell of a removal.
static bool awaits_update(const struct group *g)
{
	const uint64_t waited = g->now - g->seated_at;
	bool awaits = g->answer_of == 0 && waited < OWNER_MS;

	for (const struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		const bool is_owner =
			group_is_owner(g, m->identity) && !group_is_owner(g, g->self.public_key);
		const bool has_told = m->their_version != 0 && record_exchange_is_done(g, m);
		if (group_is_outdated(m))
			continue;
		// The owner shows its record only after it has decided on us.
		if (is_owner && has_told && m->record.theirs != 0)
			return false;
		if (m->state == MEMBER_UNKNOWN)
			awaits |= waited < UNKNOWN_MS;
		else if (is_owner)
			awaits |= waited < OWNER_MS && m->our_standing != GROUP_OUT;
		else if (m->seen_at < g->seated_at + UNKNOWN_MS)
			awaits |= !has_told && waited < MEMBERS_MS;
	}
	return awaits;
}

void admit_tick(struct group *g)
{
	const unsigned wait_ms = group_is_owner(g, g->self.public_key) ? 0 : ASK_MS;

	if (!g->briefed) {
		if (awaits_update(g))
			return;
		g->briefed = true;
		admit_review(g);
	}
	for (struct member *m = group_from(g, 0); m != NULL; m = group_next(g, m)) {
		if (m->state == MEMBER_PROVEN && m->standing == GROUP_UNDECIDED && !m->asked &&
			m->our_standing != GROUP_OUT && g->now >= m->proven_at + wait_ms) {
			m->asked = true;
			group_emit(g, m, GROUP_ASKS);
		}
	}
}
