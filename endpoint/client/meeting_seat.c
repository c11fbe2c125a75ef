// SPDX-License-Identifier: BSD-3-Clause
// Keeps a meeting's seat at the room's relay, and chooses the route. See meeting.h.
#include "endpoint/client/gate.h"
#include "endpoint/client/gate_words.h"
#include "endpoint/client/hiding.h"
#include "endpoint/client/meeting.h"
#include "endpoint/client/private.h"
#include "endpoint/core/room_seat.h"
#include "endpoint/io/driver_base.h"

#include <string.h>

enum { TIMEOUT_S = 20, AGAIN_MS = 1000, SILENT_MS = 4000 };

static struct endpoint *core_of(const struct meeting *m)
{
	return m->session.relays[0].core;
}

static void fail(struct meeting *m, int code, struct reason why)
{
	session_finish(&m->session, operation_fail(&m->op, code, why));
}

// ---- from the group ----

void meeting_seat_send(void *context, const uint8_t *data, size_t size)
{
	const struct meeting *m = context;
	(void)endpoint_send(core_of(m), m->call, data, size, endpoint_driver_now());
}

void meeting_seat_measure(void *context, uint32_t want, unsigned layer)
{
	const struct meeting *m = context;
	room_seat_measure(core_of(m), m->call, want, layer, endpoint_driver_now());
}

// ---- the clock ----

static void enter(struct meeting *m)
{
	m->enter_at = ENDPOINT_NEVER;
	endpoint_register(core_of(m), endpoint_driver_now());
	if (room_seat_enter(core_of(m), m->op.contact.peer.namespace_id, NULL, &m->call,
		    endpoint_driver_now()) != 0)
		fail(m, BR_ERROR, REASON(NO_MEMORY));
}

void meeting_seat_tick(struct meeting *m, uint64_t now)
{
	if (m->status_at != ENDPOINT_NEVER && m->answered_at != ENDPOINT_NEVER &&
		now >= m->answered_at + SILENT_MS) {
		m->answered_at = ENDPOINT_NEVER;
		operation_warn(&m->op, REASON(ROOM_SILENT_YET));
	}
	if (now >= m->enter_at)
		enter(m);
}

// ---- from the relay ----

static void seated(struct meeting *m, unsigned seat)
{
	const uint64_t now = host_now_ms();

	group_seat(m->group, seat, m->op.privacy == PRIVACY_HIDDEN, now);
	m->status_at = now + MEETING_STATUS_MS;
	m->answered_at = now;
	if (!m->was_seated)
		meeting_begin(m, now);
	meeting_tell(m, "entered", "you are in the room");
}

static struct reason why_no_seat(const struct meeting *m, const struct endpoint_event *event)
{
	struct endpoint_usage usage;

	endpoint_usage(core_of(m), &usage);
	if (event->ended.why == ENDPOINT_END_NO_ANSWER)
		return usage.leases > 0 ? REASON(ROOM_RELAY_OLD) : REASON(ROOM_RELAY_SILENT);
	if (event->ended.why != ENDPOINT_END_REFUSED)
		return REASON(RELAY_REFUSES, endpoint_end_text(event->ended.why));
	if (event->ended.reason == NATIVE_REFUSED_ROOM_FULL)
		return REASON(ROOM_FULL);
	if (event->ended.reason == NATIVE_REFUSED_TOKEN_WANTED)
		return REASON(ROOM_NEEDS_TOKEN);
	if (event->ended.reason == NATIVE_REFUSED_SEATS)
		return REASON(TOO_MANY_SEATS);
	if (event->ended.reason == NATIVE_REFUSED_NO_ROOMS)
		return REASON(ROOM_NOT_STARTED);
	return gate_words_refused((enum endpoint_refusal)event->ended.reason);
}

static void unseated(struct meeting *m, const struct endpoint_event *event)
{
	if (!m->was_seated) {
		m->refused = event->ended.why != ENDPOINT_END_NO_ANSWER;
		session_finish(&m->session, operation_fail(&m->op, BR_UNREACHABLE,
						    REASON_FROM(why_no_seat(m, event), NO_SEAT,
							    m->session.relays[0].text)));
		return;
	}
	if (m->status_at != ENDPOINT_NEVER)
		meeting_tell(m, "interrupted",
			"the relay has dropped you from the room; entering again");
	group_unseat(m->group);
	m->call = 0;
	m->status_at = ENDPOINT_NEVER;
	m->enter_at = host_now_ms() + AGAIN_MS;
}

static void measured(struct meeting *m, const struct endpoint_event *event)
{
	const struct room_seat_news news = room_seat_news(core_of(m), m->call);
	const struct judge_reading reading = {
		.asked_ms = event->measured.asked_ms,
		.answered_ms = host_now_ms(),
		.relay_ms = event->measured.relay_ms,
		.sent = event->measured.sent,
		.received = event->measured.received,
		.passed = event->measured.passed,
		.got = event->measured.got,
	};

	if (m->answered_at == ENDPOINT_NEVER)
		operation_warn(&m->op, REASON(RELAY_ANSWERS_AGAIN));
	m->answered_at = reading.answered_ms;
	group_measured(m->group, &reading, news.present, news.layers);
}

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct meeting *m = relay->session->context;

	// A draining relay refuses circuits too.
	m->refused |= event->type == ENDPOINT_REFUSED &&
		      event->refused.reason == ENDPOINT_REFUSED_DRAINING;
	if (session_trouble(relay, event, m->was_seated) || event->call != m->call)
		return;
	switch (event->type) {
	case ENDPOINT_OPENED:
		seated(m, event->data[0]);
		break;
	case ENDPOINT_DATA:
		group_receive(m->group, event->data, event->size, host_now_ms());
		break;
	case ENDPOINT_MEASURED:
		measured(m, event);
		break;
	case ENDPOINT_PATH_CHANGED:
		group_path_changed(m->group);
		break;
	case ENDPOINT_ENDED:
		unseated(m, event);
		break;
	default:
		break;
	}
}

static void on_hidden(void *context, enum hidden_event event)
{
	struct meeting *m = context;
	char text[HIDING_TEXT_SIZE];

	if (m->session.ending || m->was_seated)
		return;
	const struct hidden *hidden = endpoint_driver_base(m->session.relays[0].driver)->hidden;
	if (event == HIDDEN_EVENT_READY && m->call == 0) {
		(void)hiding_path(&m->op, hidden, text);
		enter(m);
	} else if (event == HIDDEN_EVENT_FAILED) {
		(void)hiding_failed(&m->op, hidden);
		session_finish(&m->session, BR_UNREACHABLE);
	}
}

// Leaving is the usual end, and no failure.
static void on_interrupted(struct session *session)
{
	if (((const struct meeting *)session->context)->was_seated)
		session_finish(session, BR_OK);
}

// ---- the operation ----

static void tell_exposure(struct operation *op)
{
	const char *relay = op->relays[OPERATION_ITS].text;

	operation_emit_reason(op, BR_NOTICE, json_pack("{s:s}", "exposed_to", relay),
		REASON(ROOM_EXPOSED, relay));
}

// Returns true if circuits are left to try for another's relay.
static bool may_hide(const struct meeting *m)
{
	const struct operation *op = &m->op;

	return op->privacy != PRIVACY_HIDDEN && op->relays[OPERATION_ITS].foreign &&
	       op->contact.relays[0].has_key && op->self.relay_count > 0;
}

static void looked_up(struct operation *op)
{
	struct meeting *m = (struct meeting *)op;
	const bool hides = op->privacy == PRIVACY_HIDDEN;
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;
	const struct route route = {
		.own = m->first_hop, .has_other = m->first_hop + 1 < op->self.relay_count};
	struct hidden_config config;

	m->session = (struct session){.context = m,
		.anonymous = true,
		.event = on_event,
		.interrupted = on_interrupted,
		.open_timeout_ms = timeout_s * (may_hide(m) ? 400 : 1000)};
	if ((hides && !hiding_config(op, &route, &config)) ||
		!session_begin(&m->session, op, OPERATION_ITS, 1))
		return;
	if (!hides && op->relays[OPERATION_ITS].foreign)
		tell_exposure(op);
	if (!hides)
		enter(m);
	else if (driver_base_hide(endpoint_driver_base(m->session.relays[0].driver), &config,
			 on_hidden, m) != 0)
		fail(m, BR_ERROR, REASON(NO_MEMORY));
}

void meeting_seat_start(struct operation *op)
{
	const unsigned own = op->privacy == PRIVACY_HIDDEN ? OPERATION_OWN_SET : 0;
	operation_lookup(op, 1u << OPERATION_ITS | own, false, looked_up);
}

// Circuits also reach a relay behind a NAT, in the other address family, or with tokens of its own.
void meeting_seat_resume(struct operation *op)
{
	struct meeting *m = (struct meeting *)op;
	const int code = op->code == ROUTE_UNUSABLE ? BR_UNREACHABLE : op->code;
	const bool again = code == BR_UNREACHABLE && !op->stopped && !m->was_seated && !m->refused;

	m->call = 0;
	if (again && may_hide(m) && hiding_prepare(op) == BR_OK) {
		op->privacy = PRIVACY_HIDDEN;
		operation_warn(op, REASON(ROOM_BY_CIRCUITS));
		meeting_seat_start(op);
	} else if (again && op->privacy == PRIVACY_HIDDEN &&
		   ++m->first_hop < op->self.relay_count) {
		meeting_seat_start(op);
	} else {
		operation_finish(op, code);
	}
}

// Applies the owner's privacy setting to the room's relay. An unknown owner gets the strictest one,
// because each contact can make a room under a new identity.
int meeting_seat_prepare(struct operation *op)
{
	struct operation_relay *relay = &op->relays[OPERATION_ITS];
	const struct contacts *contacts;

	relay->card = op->contact.relays[0];
	endpoint_contact_address_format(
		&relay->card.addresses[0], relay->text, sizeof(relay->text));
	if (operation_contacts(op, &contacts) != BR_OK)
		return BR_ERROR;
	op->privacy = privacy_of_caller(contacts, op->contact.identity_key);
	const bool at_home = route_own_relay(&op->self, &relay->card) != ROUTE_NO_RELAY;
	// A loan leads only to an own relay.
	op->lan = at_home && op->privacy == PRIVACY_DIRECT &&
		  operation_may_use_lan(op, contacts, NULL);
	contacts_release(contacts);
	if (at_home)
		operation_check_loan(op);
	if (at_home && memcmp(op->contact.identity_key, op->self.identity_key, GROUP_KEY_SIZE) == 0)
		op->privacy = PRIVACY_RELAY;
	const bool allowed = at_home || exposure_allows(op->privacy, EXPOSURE_ITS_RELAY);
	if ((op->flags & BR_HIDDEN) || (!allowed && relay->card.has_key))
		op->privacy = PRIVACY_HIDDEN;
	if (op->privacy == PRIVACY_HIDDEN)
		return hiding_prepare(op);
	if (!allowed)
		return operation_fail(op, BR_INVALID, REASON(ROOM_NEEDS_KEY));
	return gate_prepare(op);
}
