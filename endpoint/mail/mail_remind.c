// SPDX-License-Identifier: BSD-3-Clause
// Reminds a contact's relay of a letter that has no receipt, so that the relay pushes again
// (docs/users/waking.md#lost-pushes). After a power cut, only the sender still knows the letter's
// address.
//
// Only the newest letter of each device needs reminders, because a woken device fetches all.
#include "endpoint/mail/private.h"
#include "lib/wire/services_wake.h"

#include <string.h>

enum { REMINDERS = 3, AGAIN_S = 600 };

static const uint32_t pauses_s[REMINDERS] = {600, 3600, 12 * 3600};

static bool is_due(const struct mail_writer *writer, const struct mail_person *to, uint32_t now)
{
	const struct mail_reminder *reminder = &writer->reminder;

	return reminder->next != 0 && reminder->old_key == 0 && mail_same_person(&writer->to, to) &&
	       mail_is_due(reminder->next, now);
}

bool mail_remind_is_due(const struct mail_state *state, const struct mail_person *to, uint32_t now)
{
	for (uint32_t i = 0; i < state->writer_count; i++)
		if (is_due(&state->writers[i], to, now))
			return true;
	return false;
}

void mail_remind_plan(const struct mail *m, struct mail_state *state, const struct mail_sent *sent)
{
	if ((m->offers & SERVICES_WAKING) == 0)
		return;
	struct mail_writer *writer = mail_ensure_writer(m, state);
	if (writer == NULL)
		return;
	// A pair queue has no subscription, so the flooded queue has to cause the push.
	writer->reminder = (struct mail_reminder){
		.epoch = m->leaving_epoch, .next = m->now + (m->is_diverted ? 0 : pauses_s[0])};
	memcpy(writer->reminder.message, sent->id, sizeof(writer->reminder.message));
}

void mail_remind_cancel(struct mail_state *state, const struct mail_sent *sent)
{
	for (uint32_t i = 0; i < state->writer_count; i++) {
		struct mail_reminder *reminder = &state->writers[i].reminder;
		if (memcmp(reminder->message, sent->id, sizeof(reminder->message)) == 0 &&
			mail_same_person(&state->writers[i].to, &sent->to))
			*reminder = (struct mail_reminder){0};
	}
}

// ---- the work ----

static void advance(struct mail_reminder *reminder, uint32_t now)
{
	reminder->missed = 0;
	if (++reminder->count < REMINDERS)
		reminder->next = now + pauses_s[reminder->count];
	else
		*reminder = (struct mail_reminder){0};
}

// Skips a reminder for another relay if it stays due, because that relay may have left the card.
static void miss(const struct mail *m, struct mail_state *state, struct mail_reminder *reminder)
{
	if (reminder->missed == 0)
		reminder->missed = m->now;
	else if (mail_clock_beyond(m, reminder->missed, AGAIN_S))
		advance(reminder, m->now);
	state->changed = true;
}

static int ask(struct mail *m, uint32_t epoch, struct mail_request *request)
{
	uint8_t address[EPOCH_ADDRESS_SIZE];
	const struct services_wake_remind remind = {.address = address, .epoch = epoch};

	if (!mail_address_at(address, m->to.peer.namespace_id, m->person.delivery, epoch, m->memo))
		return mail_fail(m, MAIL_BAD_KEYS);
	return mail_ask(request, "POST", "/v1/wake/remind", m,
		services_wake_remind_build(m->body, MAIL_BODY_MAX, &remind));
}

static int remind_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	for (uint32_t i = 0; i < state->writer_count; i++) {
		struct mail_writer *writer = &state->writers[i];
		if (!is_due(writer, &m->person, m->now))
			continue;
		if (memcmp(writer->relay_key, m->relay_key, MAIL_KEY_SIZE) == 0)
			return ask(m, writer->reminder.epoch, request);
		miss(m, state, &writer->reminder);
	}
	return MAIL_NOTHING;
}

// Plans the next reminder. A refusal does not fail the dialog.
static void note_status(struct mail *m, struct mail_state *state, unsigned status)
{
	struct mail_writer *writer = mail_ensure_writer(m, state);
	const bool is_busy = m->trouble == MAIL_BUSY;

	m->trouble = MAIL_NO_TROUBLE;
	if (writer == NULL || !is_due(writer, &m->person, m->now))
		return; // another program of ours has changed it
	if (is_busy)
		writer->reminder.next = m->now + AGAIN_S;
	else if (status == 200)
		advance(&writer->reminder, m->now);
	else
		writer->reminder = (struct mail_reminder){0};
	state->changed = true;
}

static void remind_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	(void)body, (void)size, (void)whole;
	if (status != 0)
		note_status(m, state, status);
}

const struct mail_work mail_work_remind = {
	.next = remind_next, .answer = remind_answer, .refused = note_status};
