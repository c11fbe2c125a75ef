// SPDX-License-Identifier: BSD-3-Clause
// Chooses the relay at which a meeting talks. See meeting.h.
//
// A member holds a seat at each of the room's relays, and talks in one. So a relay's seats count
// the members who can reach it, and all members read the same two counts. The rule:
//
// 1. Talk at a relay that answers.
// 2. If both do, talk at the one with more seats.
// 3. If both have as many, talk at the second if any member does, and else at the first.
//
// Step 3 follows a member who has lost the first relay, although its seat there has not expired. A
// talking member greets each silent seat every second, so the rule needs no message of its own.
#include "endpoint/client/room/meeting.h"
#include "endpoint/client/room/meeting_route.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/base/children.h"
#include "endpoint/contact/contact_address.h"
#include "endpoint/core/room_seat.h"

#include <string.h>

enum {
	REVIEW_MS = 250,
	HEAD_START_MS = 2000, // of the first relay
	SPARE_MS = 1000,      // between the MEASUREs of the seat that does not talk
	RECENT_MS = 2500,
	SILENT_MS = 4000,
	SETTLE_MS = 3000, // a member takes and leaves its two seats at different times
	MOVES_MAX = 8, // each two of them double that time, because any card holder can add seats
};

static bool is_taken(const struct seat *s)
{
	return s != NULL && s->is_taken && !s->session.ending;
}

// ---- from the group ----

void meeting_seat_send(void *context, const uint8_t *data, size_t size)
{
	const struct seat *s = ((const struct meeting *)context)->talking;

	if (is_taken(s))
		(void)endpoint_send(
			s->session.relays[0].core, s->call, data, size, endpoint_driver_now());
}

void meeting_seat_measure(void *context, uint32_t want, unsigned layer)
{
	struct seat *s = ((const struct meeting *)context)->talking;

	if (is_taken(s))
		meeting_route_measure(s, want, layer);
}

// ---- the choice ----

static void talk_in(struct meeting *m, struct seat *s, uint64_t now)
{
	if (m->at_second != (s == m->seats[1]))
		operation_warn(&m->op, REASON(ROOM_MOVED, s->op.relays[OPERATION_ITS].text));
	m->at_second = s == m->seats[1];
	m->talking = s;
	m->settled_at = now;
	m->status_at = now + MEETING_STATUS_MS;
	m->told_silence = m->told_waiting = false;
	group_seat(m->group, s->number, s->route.transport == ROUTE_CIRCUIT, now);
	if (!m->was_seated)
		meeting_begin(m, now);
	meeting_tell(m, "entered", "you are in the room");
}

static void interrupt(struct meeting *m, const char *description)
{
	m->talking = NULL;
	m->status_at = ENDPOINT_NEVER;
	meeting_tell(m, "interrupted", description);
	group_unseat(m->group);
}

static bool answers(const struct seat *s, uint64_t now)
{
	return is_taken(s) && now < s->answered_at + RECENT_MS;
}

static bool prefers(const struct meeting *m, const struct seat *spare, uint64_t now)
{
	if (!answers(spare, now))
		return false;
	if (!answers(m->talking, now))
		return true;
	if (spare->present != m->talking->present)
		return spare->present > m->talking->present;
	return !m->at_second && now < spare->heard_at + RECENT_MS;
}

static void choose(struct meeting *m, uint64_t now)
{
	struct seat *s = m->talking, *spare = m->seats[!m->at_second];
	const unsigned settle_ms =
		answers(s, now) ? (unsigned)SETTLE_MS << m->moves / 2 : SILENT_MS - RECENT_MS;

	if (!prefers(m, spare, now)) {
		m->settled_at = now;
	} else if (now >= m->settled_at + settle_ms) {
		m->moves += answers(s, now) && m->moves < MOVES_MAX;
		interrupt(m, "changing to the room's other relay");
		meeting_route_renew(s);
		talk_in(m, spare, now);
	}
}

void meeting_seat_tick(struct meeting *m, uint64_t now)
{
	if (m->status_at != ENDPOINT_NEVER && !is_taken(m->talking))
		interrupt(m, "the relay has dropped you from the room; entering again");
	for (size_t i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		struct seat *s = m->seats[i];
		if (m->talking == NULL && answers(s, now))
			talk_in(m, s, now);
		else if (s != m->talking && is_taken(s) && now >= s->asked_at + SPARE_MS)
			meeting_route_measure(s, 0, 0);
	}
	if (m->talking == NULL)
		return;
	choose(m, now);
	if (!m->told_silence && now >= m->talking->answered_at + SILENT_MS) {
		m->told_silence = true;
		operation_warn(&m->op, REASON(ROOM_SILENT_YET));
		if (is_taken(m->talking))
			meeting_route_suspect(m->talking);
	}
}

// ---- from the seats ----

// Returns true if this seat's failure ends the meeting. A guest who waits outlasts an outage.
static bool is_hopeless(const struct seat *s)
{
	const struct meeting *m = s->meeting;

	if (m->was_seated || (m->told_waiting && host_now_ms() < s->wait_until))
		return false;
	if (s->op.notice.code == REASON_ROOM_FULL)
		return true;
	for (size_t i = 0; i < m->op.contact.relay_count; i++)
		if (m->seats[i] == NULL || m->seats[i]->failure == BR_OK)
			return false;
	return true;
}

void meeting_seat_changed(struct seat *s)
{
	struct meeting *m = s->meeting;

	if (m->ending)
		return;
	m->second_at = 0;
	if (s->failure == BR_OK) {
		meeting_seat_tick(m, host_now_ms());
	} else if (is_hopeless(s)) {
		m->op.notice = s->op.notice;
		meeting_seat_leave(m, s->failure);
	}
	if (s->waits && m->talking == NULL && !m->told_waiting) {
		m->told_waiting = true;
		operation_warn(&m->op, REASON(ROOM_NOT_BEGUN_YET));
	}
}

static void measured(struct seat *s, const struct endpoint_event *event)
{
	struct meeting *m = s->meeting;
	const struct room_seat_report report = room_seat_report(s->session.relays[0].core, s->call);
	const struct judge_reading reading = {
		.asked_ms = event->measured.asked_ms,
		.answered_ms = host_now_ms(),
		.relay_ms = event->measured.relay_ms,
		.sent = event->measured.sent,
		.received = event->measured.received,
		.passed = event->measured.passed,
		.got = event->measured.got,
	};

	s->unanswered = 0;
	s->answered_at = reading.answered_ms;
	s->present = (unsigned)__builtin_popcount(report.present);
	if (s != m->talking)
		return;
	if (m->told_silence)
		operation_warn(&m->op, REASON(RELAY_ANSWERS_AGAIN));
	m->told_silence = false;
	group_measured(m->group, &reading, report.present, report.layers);
}

void meeting_seat_event(struct seat *s, const struct endpoint_event *event)
{
	const struct meeting *m = s->meeting;

	if (event->type == ENDPOINT_MEASURED)
		measured(s, event);
	else if (event->type == ENDPOINT_DATA && s == m->talking)
		group_receive(m->group, event->data, event->size, host_now_ms());
	else if (event->type == ENDPOINT_DATA)
		s->heard_at = host_now_ms();
	else if (event->type == ENDPOINT_PATH_CHANGED && s == m->talking)
		group_path_changed(m->group);
}

// ---- the operation ----

void meeting_seat_leave(struct meeting *m, int code)
{
	if (m->ending)
		return;
	m->ending = true;
	m->talking = NULL;
	operation_resume(&m->op, code);
}

void meeting_seat_resume(struct operation *op)
{
	children_stop(op);
	operation_finish(op, op->code);
}

// Leaving is the usual end, and no failure.
static void stop(void *stage)
{
	struct meeting *m = stage;

	meeting_seat_leave(m, m->was_seated ? BR_OK : BR_STOPPED);
}

// Keeps one seat for each relay of op.contact, which may change during the meeting.
static void review_seats(void *context)
{
	struct meeting *m = context;
	const struct endpoint_contact *room = &m->op.contact;

	for (size_t i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX && !m->ending; i++) {
		struct seat *s = m->seats[i];
		const bool wanted = i < room->relay_count;
		if (s == NULL && wanted && (i == 0 || host_now_ms() >= m->second_at)) {
			m->seats[i] = meeting_route_start(m, &room->relays[i]);
			if (m->seats[i] == NULL && !m->was_seated)
				meeting_seat_leave(m, operation_fail(&m->op, BR_ERROR,
							      REASON(TOO_MANY_OPERATIONS)));
		} else if (s != NULL && !(wanted && contact_same_relay(s->op.contact.relays,
							    &room->relays[i]))) {
			m->seats[i] = NULL;
			m->talking = m->talking == s ? NULL : m->talking;
			client_stop(&s->op);
		}
	}
}

void meeting_seat_start(struct operation *op)
{
	struct meeting *m = (struct meeting *)op;

	op->stage = m;
	op->stop = stop;
	m->status_at = ENDPOINT_NEVER;
	m->second_at = host_now_ms() + HEAD_START_MS;
	timer_repeat(&op->timer, review_seats, REVIEW_MS);
	review_seats(m);
}

// Adds the owner's other relay to an unsigned card that names one of the owner's two.
static void add_second_relay(struct endpoint_contact *room, const struct endpoint_contact *owner)
{
	const unsigned first = route_own_relay(owner, &room->relays[0]);

	if (room->relay_count == 1 && owner->relay_count == 2 && first != ROUTE_NO_RELAY &&
		!contact_same_relay(&room->relays[0], &owner->relays[!first]))
		room->relays[room->relay_count++] = owner->relays[!first];
}

// Applies the privacy setting of an owner who has signed the room. Any other room gets the
// strictest one, because each contact can name a false owner, or make a room under a new identity.
int meeting_seat_prepare(struct operation *op)
{
	const bool is_signed = ((const struct meeting *)op)->is_signed;
	struct endpoint_contact *room = &op->contact;
	const bool is_ours = memcmp(room->identity_key, op->self.identity_key, GROUP_KEY_SIZE) == 0;
	const bool at_home = route_own_relay(&op->self, &room->relays[0]) != ROUTE_NO_RELAY;
	const struct contacts *contacts;

	if (operation_contacts(op, &contacts) != BR_OK)
		return BR_ERROR;
	const struct contacts_entry *entry = contacts_find_identity(contacts, room->identity_key);
	if (!is_signed && (is_ours || entry != NULL)) {
		const struct endpoint_contact owner =
			is_ours ? op->self : contacts_entry_card(entry);
		add_second_relay(room, &owner);
	}
	op->privacy =
		is_signed ? privacy_of_caller(contacts, room->identity_key) : contacts->strictest;
	op->lan = op->privacy == PRIVACY_DIRECT && operation_may_use_lan(op, contacts, NULL);
	contacts_release(contacts);
	operation_check_loan(op);
	if (is_signed && is_ours && at_home)
		op->privacy = PRIVACY_RELAY;
	if (op->flags & BR_HIDDEN)
		op->privacy = PRIVACY_HIDDEN;
	if (op->privacy == PRIVACY_RELAY && !at_home && room->relay_count == 1 &&
		!room->relays[0].has_key)
		return operation_fail(op, BR_INVALID, REASON(ROOM_NEEDS_KEY));
	return meeting_route_prepare(op);
}
