// SPDX-License-Identifier: BSD-3-Clause
// Takes a person's prekeys from a relay, checks them, and notes what a contact's bundle tells.
#include "endpoint/mail/private.h"

#include <string.h>

static bool find_month(struct mail *m, const uint8_t *namespace_id, const uint8_t *delivery)
{
	const uint32_t month = services_month(mail_epoch(m));
	struct memo_name name;

	MEMO_NAME(&name, "month", {namespace_id, MAIL_KEY_SIZE}, {delivery, MAIL_KEY_SIZE},
		{&month, sizeof(month)});
	if (memo_get(m->memo, &name, &m->taken_month, sizeof(m->taken_month)))
		return true;
	if (bundle_month_make(&m->taken_month, namespace_id, delivery, month) != 0)
		return false;
	memo_put(m->memo, &name, &m->taken_month, sizeof(m->taken_month));
	return true;
}

int mail_ask_bundle(struct mail *m, const uint8_t *namespace_id, const struct mail_person *owner,
	struct mail_request *request)
{
	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	if (!find_month(m, namespace_id, owner->delivery))
		return mail_fail(m, MAIL_BAD_KEYS);
	const struct services_take take = {
		.credit = m->credit.bytes, .address = m->taken_month.address};
	m->taking = true;
	return mail_ask(request, "POST", "/v1/prekeys/take", m,
		services_take_build(m->body, MAIL_BODY_MAX, &take));
}

bool mail_open_bundle(const struct mail *m, const struct mail_person *owner, const uint8_t *body,
	size_t size, struct mail_taken *out)
{
	struct services_taken taken;

	if (services_taken_parse(body, size, &taken) != 0)
		return false;
	out->version = taken.version;
	out->has_item = taken.item != NULL;
	return bundle_open(&out->bundle, taken.bundle, &m->taken_month, owner->identity, m->memo) ==
		       0 &&
	       (!out->has_item || bundle_item_open(&out->item, taken.item, &m->taken_month,
					  owner->identity, m->memo) == 0);
}

static struct mail_writer *find_writer(const struct mail *m, struct mail_state *state)
{
	for (uint32_t i = 0; i < state->writer_count; i++)
		if (mail_same_person(&state->writers[i].to, &m->person) &&
			memcmp(state->writers[i].relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
			return &state->writers[i];
	return NULL;
}

// Returns true if the relay has served a newer bundle before. A new month's bundle was left in
// advance, so it may be older than the last one of the month before.
static bool is_stale(const struct mail *m, struct mail_state *state, const struct bundle *bundle)
{
	const struct mail_writer *writer = find_writer(m, state);

	// A time in the future comes from a clock that was wrong, and is no lower bound.
	if (writer == NULL || writer->keys > m->now + MAIL_DAY || writer->begun > m->now + MAIL_DAY)
		return false;
	return bundle->time < writer->keys &&
	       services_month(mail_epoch(m)) <=
		       services_month(epoch_at(writer->begun, m->epoch_seconds));
}

struct mail_writer *mail_ensure_writer(const struct mail *m, struct mail_state *state)
{
	struct mail_writer *writer = find_writer(m, state);

	if (writer != NULL)
		return writer;
	writer = mail_add_writer(state);
	if (writer == NULL)
		return NULL;
	*writer = (struct mail_writer){.to = m->person, .begun = m->now};
	memcpy(writer->relay_key, m->relay_key, MAIL_KEY_SIZE);
	return writer;
}

static void note_bundle(const struct mail *m, struct mail_state *state, const struct bundle *bundle)
{
	if (m->relay_now > m->now) // an implausible clock must not erase what we have seen
		return;
	struct mail_writer *writer = mail_ensure_writer(m, state);
	if (writer == NULL)
		return;
	writer->begun = m->relay_now;
	writer->keys = bundle->time;
	if (writer->reminder.old_key != 0)
		writer->reminder = (struct mail_reminder){0};
	state->changed = true;
}

enum mail_trouble mail_take_bundle(struct mail *m, struct mail_state *state, const uint8_t *body,
	size_t size, struct mail_taken *out)
{
	const struct bundle *bundle = &out->bundle;

	if (!mail_open_bundle(m, &m->person, body, size, out) || is_stale(m, state, bundle))
		return MAIL_BAD_KEYS;
	if (m->now > (uint64_t)bundle->time + MAIL_KEY_LIFE)
		return MAIL_OLD_KEYS;
	note_bundle(m, state, bundle);
	if (mail_is_at_device(m))
		return MAIL_NO_TROUBLE;
	m->knows_devices = true;
	const bool had_devices =
		(bundle->flags & BUNDLE_READS_RECORDS) != 0 && bundle_term(bundle) > 0;
	if (bundle->device_count == 0 && !had_devices && mail_find_roster(state, &m->card) == NULL)
		return MAIL_NO_TROUBLE;
	return mail_note_roster(m, state, &m->card, out) != NULL ? MAIL_NO_TROUBLE : MAIL_NO_MEMORY;
}

// ---- the list of devices before an upload, whose chunks name their readers ----

static int readers_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	(void)state;
	if (m->kind != 'f' || m->knows_devices || (m->offers & SERVICES_BLOBS) == 0)
		return MAIL_NOTHING;
	return mail_ask_bundle(m, m->to.peer.namespace_id, &m->card, request);
}

static void readers_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct mail_taken taken;

	if (status != 0 && whole)
		m->trouble = status == 200 ? mail_take_bundle(m, state, body, size, &taken)
					   : MAIL_NO_KEYS;
}

const struct mail_work mail_work_readers = {.next = readers_next, .answer = readers_answer};
