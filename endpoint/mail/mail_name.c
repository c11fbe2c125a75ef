// SPDX-License-Identifier: BSD-3-Clause
// See mail_name.h.
#include "endpoint/mail/mail_name.h"

#include "endpoint/contact/app.h"
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

enum { RENEW_S = 30 * MAIL_DAY, PUZZLE_SLICE = 16384, PUTS_MAX = 6, CUT_MAX = 5 };

// ---- requests ----

static int post(struct mail *m, struct mail_request *request, const char *method, const char *path,
	const void *body, size_t size)
{
	memcpy(m->body, body, size);
	return mail_ask(request, method, path, m, size);
}

static int ask(struct mail *m, struct name_job *job, struct mail_request *request)
{
	const size_t at = sizeof(job->find.slot.group), length = strlen(job->address.name);
	struct names_ask body;

	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	memcpy(job->input, job->find.slot.group, at);
	memcpy(job->input + at, job->address.name, length);
	if (voprf_blind(&job->pending, job->input, at + length) != 0)
		return mail_fail(m, MAIL_UNKNOWN);
	memcpy(body.credit, m->credit.bytes, sizeof(body.credit));
	body.blinded = job->pending.blinded;
	return post(m, request, "POST", "/v1/names/ask", &body, sizeof(body));
}

static int put(struct mail *m, struct name_job *job, struct mail_request *request)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];

	if (job->puzzle > NAMES_PUZZLE_MAX)
		return mail_fail(m, MAIL_PUZZLE);
	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	blake3_hash(&job->put.record, sizeof(job->put.record), hash);
	for (unsigned i = 0; services_puzzle_bits(hash, job->put.solution) < job->puzzle; i++) {
		if (i == PUZZLE_SLICE)
			return MAIL_AGAIN;
		sodium_increment(job->put.solution, sizeof(job->put.solution));
	}
	memcpy(job->put.credit, m->credit.bytes, sizeof(job->put.credit));
	job->unsure = true;
	return post(m, request, "PUT", "/v1/names", &job->put, sizeof(job->put));
}

static int next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	struct name_job *job = m->name_job;

	(void)state;
	if (job->outcome == NAME_DONE && job->step == NAME_AT_PUT && job->wants_proof)
		job->step = NAME_AT_FIND;
	else if (job->outcome != NAME_OPEN)
		return MAIL_NOTHING;
	switch (job->step) {
	case NAME_AT_KEY:
		return mail_ask(request, "GET", "/v1/names/key", m, 0);
	case NAME_AT_ASK:
		return ask(m, job, request);
	case NAME_AT_FIND:
		memcpy(job->find.slot.id, job->output.bytes, sizeof(job->find.slot.id));
		mail_random(m, job->find.challenge, sizeof(job->find.challenge));
		return post(m, request, "POST", "/v1/names/find", &job->find, sizeof(job->find));
	default:
		return put(m, job, request);
	}
}

// ---- deciding ----

static bool is_live(const struct names_answer *answer)
{
	return answer->record.version != 0 && answer->record.kind != NAMES_RELEASE &&
	       names_number(answer->time) < names_expiry(&answer->record);
}

static enum name_outcome open_card(const struct mail *m, struct name_job *job)
{
	if (!is_live(&job->answer))
		return NAME_MISSING;
	if (!name_card_open(&job->found, &job->answer.record, &job->output))
		return NAME_BAD_CARD;
	return app_tag(job->found.peer.namespace_id) == app_tag(m->namespace_id) ? NAME_DONE
										 : NAME_OTHER_APP;
}

bool name_job_shows_guard(const struct name_job *job)
{
	uint8_t key[32];

	if (!job->has_guard || job->answer.record.kind != NAMES_OFFER)
		return false;
	name_owner_key(key, job->guard, &job->output);
	return memcmp(key, job->answer.record.next_owner, sizeof(key)) == 0;
}

// A renewal by release 0.3 turns a guard into a plain offer.
static bool lacks_guard(const struct name_job *job)
{
	return job->has_guard &&
	       (job->answer.record.kind == NAMES_SET ||
		       (!names_has_guard(&job->answer.record) && name_job_shows_guard(job)));
}

static bool is_up_to_date(const struct mail *m, struct name_job *job)
{
	struct name_card card;

	return !lacks_guard(job) && open_card(m, job) == NAME_DONE &&
	       name_card_pack(&card, &job->found) && memcmp(&card, &job->own, sizeof(card)) == 0 &&
	       names_number(job->answer.time) < names_number(job->answer.record.time) + RENEW_S;
}

static void make_record(struct mail *m, struct name_job *job, enum name_action action, bool is_ours)
{
	const struct names_record *current = &job->answer.record;
	const uint32_t now = names_number(job->answer.time);
	struct names_record *record = &job->put.record;
	struct blinding_secret owner;
	bool is_guarded = false;

	*record = (struct names_record){
		.version = NAMES_VERSION, .kind = NAMES_SET, .slot = job->find.slot};
	names_follow(record, current);
	names_set_number(record->time, now - now % NAMES_TIME_STEP_S);
	memcpy(record->relay_key, m->relay_key, sizeof(record->relay_key));
	mail_random(m, record->nonce, sizeof(record->nonce));
	if (action == NAME_RELEASE) {
		record->kind = NAMES_RELEASE;
	} else if (action == NAME_GIVE) {
		record->kind = NAMES_OFFER;
		name_owner_key(record->next_owner, job->heir, &job->output);
	} else if (action == NAME_RENEW && is_ours && !lacks_guard(job)) { // an offer stays
		record->kind = current->kind;
		memcpy(record->next_owner, current->next_owner, sizeof(record->next_owner));
		is_guarded = names_has_guard(current);
	} else if (is_ours && job->has_guard) {
		is_guarded = true;
		record->kind = NAMES_OFFER;
		name_owner_key(record->next_owner, job->guard, &job->output);
	}
	if (is_guarded)
		memcpy(record->nonce, record->next_owner, NAMES_GUARD_MARK);
	if (action != NAME_RELEASE)
		name_card_seal(record, &job->own, &job->output);
	name_owner_secret(&owner, m->identity_seed, &job->output);
	names_sign(record, &owner);
	sodium_memzero(&owner, sizeof(owner));
}

// Returns the former keys of ours that have this owner key, or NULL.
static const struct card_keys *find_former(
	const struct mail *m, const struct name_job *job, const uint8_t *owner)
{
	uint8_t key[32];

	for (unsigned i = 1; i < m->ring.count; i++) {
		name_owner_key(key, m->ring.keys[i].identity_key, &job->output);
		if (memcmp(key, owner, sizeof(key)) == 0)
			return &m->ring.keys[i];
	}
	return NULL;
}

// Returns our keys that can take the name from its owner, or NULL. A claim takes nothing from
// another first device of the account.
static const struct card_keys *find_taker(
	const struct mail *m, struct name_job *job, const uint8_t *key)
{
	const struct names_record *current = &job->answer.record;
	const bool shows_guard = name_job_shows_guard(job);
	const struct card_keys *heir =
		shows_guard ? NULL : find_former(m, job, current->next_owner);

	if (heir != NULL || !job->reclaims || current->version == 0 ||
		memcmp(current->next_owner, key, sizeof(current->next_owner)) == 0 ||
		(shows_guard ? job->action == NAME_CLAIM : job->answer.policy == NAMES_LAST_WRITER))
		return heir;
	// The relay has refused the guard if it still has the record that the guard tried to
	// replace.
	if (job->is_moving &&
		names_judge(current, &job->put.record, NAMES_LAST_WRITER) != NAMES_REFUSED &&
		job->step == NAME_AT_PUT)
		return NULL;
	return keyring_find(&m->ring, job->guard);
}

// Makes the next record of a name's move: former keys take an offer, they offer the name to the
// current ones, and those take it. Returns false if no former keys have a right to the name.
static bool make_move(struct mail *m, struct name_job *job, const uint8_t *key)
{
	const struct names_record *current = &job->answer.record;
	const struct card_keys *owner = find_former(m, job, current->owner);
	const struct card_keys *signer = owner != NULL ? owner : find_taker(m, job, key);
	struct names_record *record = &job->put.record;
	struct blinding_secret secret;

	if (signer == NULL)
		return false;
	make_record(m, job, NAME_CLAIM, false);
	if (memcmp(current->next_owner, key, sizeof(current->next_owner)) == 0)
		return true;
	if (owner != NULL) {
		record->kind = NAMES_OFFER;
		memcpy(record->next_owner, key, sizeof(record->next_owner));
	}
	memcpy(record->nonce, current->nonce, sizeof(record->nonce));
	memcpy(record->card, current->card, sizeof(record->card));
	name_owner_secret(&secret, signer->identity_seed, &job->output);
	names_sign(record, &secret);
	sodium_memzero(&secret, sizeof(secret));
	return true;
}

// Decides what follows from the relay's record. Returns NAME_OPEN if a new one is to be put.
static enum name_outcome change(struct mail *m, struct name_job *job)
{
	const struct names_record *current = &job->answer.record;
	uint8_t key[32];

	if (job->puts > 0 && !job->is_moving &&
		memcmp(current, &job->put.record, sizeof(*current)) == 0)
		return NAME_DONE;
	name_owner_key(key, m->self.identity, &job->output);
	const bool is_ours = memcmp(key, current->owner, sizeof(key)) == 0;
	if (current->kind == NAMES_RELEASE && job->action != NAME_CLAIM &&
		(!job->reclaims || is_ours))
		return is_ours && job->action == NAME_RELEASE ? NAME_DONE : NAME_MISSING;
	if (is_ours && job->action == NAME_RENEW && is_up_to_date(m, job))
		return NAME_DONE;
	job->is_moving = !is_ours && make_move(m, job, key);
	if (!job->is_moving)
		make_record(m, job, job->action, is_ours);
	// A renewal takes no name back, or two owners would take turns for ever.
	const bool takes = job->action == NAME_CLAIM && job->answer.policy == NAMES_LAST_WRITER;
	const enum names_verdict verdict = names_judge(
		current, &job->put.record, takes ? NAMES_LAST_WRITER : NAMES_SIGNED_TRANSFER);
	if (verdict == NAMES_REFUSED && current->version == 0)
		return NAME_MISSING;
	if (verdict == NAMES_REFUSED && !job->is_moving) // only the relay knows a dropped guard
		return is_live(&job->answer) ? NAME_TAKEN : NAME_HELD;
	job->is_moving |= job->has_guard && job->put.record.kind == NAMES_SET;
	job->puzzle = verdict == NAMES_CLAIMED ? job->answer.puzzle : 0;
	job->step = NAME_AT_PUT;
	return job->puts++ < PUTS_MAX ? NAME_OPEN : NAME_BUSY;
}

// ---- answers ----

static enum name_outcome take_key(struct name_job *job, const void *body, size_t size)
{
	if (size != sizeof(job->proof.certificate) || !names_is_certified(body, job->relay_key))
		return NAME_FORGED;
	memcpy(&job->proof.certificate, body, size);
	job->step = job->has_output ? NAME_AT_FIND : NAME_AT_ASK;
	return NAME_OPEN;
}

static enum name_outcome take_output(struct name_job *job, const void *body, size_t size)
{
	const struct names_evaluated *evaluated = body;

	job->has_output = size == sizeof(*evaluated) &&
			  voprf_finalize(&job->output, &job->pending, &evaluated->element, 1,
				  evaluated->proof, job->proof.certificate.voprf_key) == 0;
	if (!job->has_output)
		return NAME_FORGED;
	job->step = NAME_AT_FIND;
	job->proof.evaluated = *evaluated;
	memcpy(job->proof.blind, job->pending.blind, sizeof(job->proof.blind));
	memcpy(job->proof.name, job->address.name, strlen(job->address.name) + 1);
	return NAME_OPEN;
}

static enum name_outcome take_record(
	struct mail *m, struct name_job *job, const void *body, size_t size)
{
	const size_t asked = job->step == NAME_AT_FIND ? sizeof(job->find) : sizeof(job->put);
	const struct names_record *record = &job->answer.record;

	if (size != sizeof(job->answer) ||
		!names_is_stamped(body, m->body, asked, job->proof.certificate.stamp_key))
		return NAME_FORGED;
	memcpy(&job->answer, body, size);
	if (!sodium_is_zero((const uint8_t *)record, sizeof(*record)) &&
		(names_check(record, m->relay_key) != 0 ||
			memcmp(&record->slot, &job->find.slot, sizeof(record->slot)) != 0))
		return NAME_FORGED;
	job->unsure = false;
	return job->action == NAME_FIND ? open_card(m, job) : change(m, job);
}

static void answer(struct mail *m, struct mail_state *state, unsigned status, const uint8_t *body,
	size_t size, bool whole)
{
	struct name_job *job = m->name_job;

	(void)state;
	if (status != 0 && !whole && ++job->cut_answers > CUT_MAX)
		mail_fail(m, MAIL_UNKNOWN);
	if (status == 200 && whole && job->step == NAME_AT_FIND && size == sizeof(job->answer)) {
		memcpy(job->proof.challenge, job->find.challenge, sizeof(job->proof.challenge));
		memcpy(&job->proof.answer, body, size);
	}
	if (status == 0 || !whole || job->outcome == NAME_DONE)
		return;
	if (status == 404)
		job->outcome = NAME_NOT_OFFERED;
	else if (job->step == NAME_AT_KEY)
		job->outcome = take_key(job, body, size);
	else if (job->step == NAME_AT_ASK)
		job->outcome = take_output(job, body, size);
	else
		job->outcome = take_record(m, job, body, size);
}

static void refused(struct mail *m, struct mail_state *state, unsigned status)
{
	(void)state;
	m->name_job->unsure &= status == 503;
	if (status == 429 && m->name_job->outcome != NAME_DONE) { // the wait can take an hour
		m->name_job->outcome = NAME_BUSY;
		m->trouble = MAIL_NO_TROUBLE;
	}
}

void mail_set_name_job(struct mail *m, struct name_job *job)
{
	static const struct mail_work work = {next, answer, refused};
	static const struct mail_work *const works[] = {&work, NULL};

	m->works = works;
	m->name_job = job;
	m->aged = true; // the clock of a name's relay wipes no key
	m->trouble = MAIL_NO_TROUBLE;
	job->step = NAME_AT_KEY;
	job->has_output &= memcmp(job->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0;
	memcpy(job->relay_key, m->relay_key, MAIL_KEY_SIZE);
	names_group(job->find.slot.group, app_tag(m->namespace_id));
	if ((m->offers & SERVICES_NAMES) == 0)
		job->outcome = NAME_NOT_OFFERED;
}
