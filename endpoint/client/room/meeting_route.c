// SPDX-License-Identifier: BSD-3-Clause
// See meeting_route.h.
#include "endpoint/client/room/meeting_route.h"

#include "endpoint/client/relay/gate.h"
#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/relay/hiding.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/room/meeting.h"
#include "endpoint/client/base/children.h"
#include "endpoint/core/room_seat.h"
#include "endpoint/io/driver_base.h"

enum {
	TIMEOUT_S = 20,
	AGAIN_MS = 1500, // between two requests on one route
	ROUND_MS = 2000, // between two rounds, at least
	DOUBLINGS_MAX = 5,
	UNANSWERED_MAX = 16,
};

static const struct endpoint_event silence = {.type = ENDPOINT_UNREACHABLE};

static struct endpoint *core_of(const struct seat *s)
{
	return s->session.relays[0].core;
}

static bool by_trunk(const struct seat *s)
{
	return s->route.transport == ROUTE_RELAY && s->route.own != ROUTE_NO_RELAY;
}

// Returns true if the room has no other route, or none that avoids the same own relay.
static bool is_only_route(const struct seat *s)
{
	return s->route.own == ROUTE_NO_RELAY ||
	       (s->op.self.relay_count == 1 && !exposure_allows(s->op.privacy, EXPOSURE_ITS_RELAY));
}

static int no_seat(struct seat *s, struct reason why)
{
	return operation_fail(&s->op, BR_UNREACHABLE,
		REASON_FROM(why, NO_SEAT, s->op.relays[OPERATION_ITS].text));
}

// After a failure, further tries repeat no notice.
static void set_failure(struct seat *s, int code)
{
	s->failure = code;
	s->op.quiet = code != BR_OK;
	meeting_seat_changed(s);
}

// ---- on one route ----

static void enter(struct seat *s)
{
	const struct endpoint_contact *room = &s->op.contact;

	s->route_open = true;
	session_wake(&s->session, ENDPOINT_NEVER);
	endpoint_register(core_of(s), endpoint_driver_now());
	if (room_seat_enter(core_of(s), room->peer.namespace_id,
		    by_trunk(s) ? room->relays[0].key : NULL, &s->call, endpoint_driver_now()) != 0)
		session_finish(&s->session, operation_fail(&s->op, BR_ERROR, REASON(NO_MEMORY)));
}

static void enter_later(struct seat *s)
{
	s->call = 0;
	s->is_taken = false;
	session_wake(&s->session, host_now_ms() + AGAIN_MS);
}

void meeting_route_renew(struct seat *s)
{
	const uint64_t call = s->call;

	enter_later(s);
	(void)endpoint_close(core_of(s), call, endpoint_driver_now());
}

void meeting_route_measure(struct seat *s, uint32_t want, unsigned layer)
{
	s->asked_at = host_now_ms();
	if (++s->unanswered > UNANSWERED_MAX && !is_only_route(s))
		session_finish(&s->session, ROUTE_UNUSABLE);
	else
		room_seat_measure(core_of(s), s->call, want, layer, endpoint_driver_now());
}

void meeting_route_suspect(const struct seat *s)
{
	relay_detour_suspect(endpoint_driver_base(s->session.relays[0].driver)->detour);
}

// why: as for gate_words_note.
static void leave_own_relay(struct seat *s, const struct endpoint_event *why)
{
	gate_words_note(&s->op, s->route.own, why);
	if (why == NULL)
		s->op.not_passed = REASON(TRUNK_SILENT, s->op.relays[s->route.own].text);
	s->lacks_trunk |= s->op.not_passed.code == REASON_NO_TRUNK;
	session_finish(&s->session, ROUTE_UNUSABLE);
}

static struct reason why_refused(const struct endpoint_event *event)
{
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

// The room's relay would answer the same on each route, so the seat keeps asking on this one.
static void refused(struct seat *s, struct reason why)
{
	const bool is_early = why.code == REASON_ROOM_NEEDS_TOKEN ||
			      (why.code == REASON_ROOM_NOT_STARTED && by_trunk(s));

	s->waits = is_early && (s->meeting->was_seated || host_now_ms() < s->wait_until);
	set_failure(s, s->waits ? BR_OK : no_seat(s, why));
}

static void unanswered(struct seat *s)
{
	struct endpoint_usage usage;

	endpoint_usage(core_of(s), &usage);
	if (by_trunk(s))
		leave_own_relay(s, usage.leases > 0 ? NULL : &silence);
	else
		session_finish(
			&s->session, no_seat(s, usage.leases > 0 ? REASON(ROOM_RELAY_OLD)
								 : REASON(ROOM_RELAY_SILENT)));
}

static void ended(struct seat *s, const struct endpoint_event *event)
{
	const enum endpoint_end why = event->ended.why;
	const bool was_taken = s->is_taken;
	const bool not_passed = by_trunk(s) && why == ENDPOINT_END_REFUSED &&
				(event->ended.reason == ENDPOINT_RELAY_UNKNOWN ||
					event->ended.reason == ENDPOINT_RELAY_SILENT);
	const bool stays = s->route_worked && is_only_route(s);

	enter_later(s);
	if (was_taken || (stays && (not_passed || why == ENDPOINT_END_NO_ANSWER)))
		meeting_seat_changed(s);
	else if (why == ENDPOINT_END_NO_ANSWER)
		unanswered(s);
	else if (not_passed)
		leave_own_relay(s, event);
	else if (by_trunk(s) && why == ENDPOINT_END_DRAINING && s->route_worked && !stays)
		session_finish(&s->session, ROUTE_UNUSABLE); // a new round shows which relay drains
	else
		refused(s, why_refused(event));
}

static void seated(struct seat *s, unsigned number)
{
	s->number = number;
	s->is_taken = s->route_worked = true;
	s->waits = s->op.spent_token = false;
	s->present = s->unanswered = s->costly_rounds = 0;
	s->answered_at = host_now_ms();
	set_failure(s, BR_OK);
}

static void on_event(struct session_relay *relay, const struct endpoint_event *event)
{
	struct seat *s = relay->session->context;

	if (by_trunk(s) && !s->route_worked &&
		(event->type == ENDPOINT_UNREACHABLE || event->type == ENDPOINT_REFUSED ||
			(event->type == ENDPOINT_REACHES && event->reaches.reason != 0))) {
		leave_own_relay(s, event);
		return;
	}
	if (event->type == ENDPOINT_REFUSED && event->refused.reason == ENDPOINT_REFUSED_DRAINING)
		s->lacks_trunk = false; // a draining relay refuses circuits too
	if (event->type == ENDPOINT_CONNECTED && by_trunk(s) && !s->route_open)
		session_wake(&s->session, ENDPOINT_NEVER); // ENDPOINT_REACHES follows
	if (event->type == ENDPOINT_REACHES && !s->route_open)
		enter(s);
	if (session_trouble(relay, event, s->route_worked) || s->call == 0 ||
		event->call != s->call)
		return;
	if (event->type == ENDPOINT_OPENED)
		seated(s, event->data[0]);
	else if (event->type == ENDPOINT_ENDED)
		ended(s, event);
	else
		meeting_seat_event(s, event);
}

static void on_due(struct session *session)
{
	struct seat *s = session->context;

	if (s->route_open)
		enter(s);
	else
		leave_own_relay(s, &silence);
}

static void on_hidden(void *context, enum hidden_event event)
{
	struct seat *s = context;
	char text[HIDING_TEXT_SIZE];

	if (s->session.ending || s->route_worked)
		return;
	const struct hidden *hidden = endpoint_driver_base(s->session.relays[0].driver)->hidden;
	if (event == HIDDEN_EVENT_READY && !s->route_open) {
		(void)hiding_path(&s->op, hidden, text);
		enter(s);
	} else if (event == HIDDEN_EVENT_FAILED) {
		session_finish(&s->session, hiding_failed(&s->op, hidden));
	}
}

static void tell_exposure(struct operation *op)
{
	struct operation_relay *relay = &op->relays[OPERATION_ITS];

	if (relay->foreign && !relay->exposed)
		operation_emit_reason(op, BR_NOTICE, json_pack("{s:s}", "exposed_to", relay->text),
			REASON(ROOM_EXPOSED, relay->text));
	relay->exposed = true;
}

static void looked_up(struct operation *op)
{
	struct seat *s = (struct seat *)op;
	const bool hides = s->route.transport == ROUTE_CIRCUIT;
	const bool is_last = hides || (is_only_route(s) && !s->lacks_trunk);
	const unsigned timeout_s = op->settings.timeout_s > 0 ? op->settings.timeout_s : TIMEOUT_S;
	struct hidden_config config;

	s->session = (struct session){.context = s,
		.anonymous = true,
		.event = on_event,
		.due = on_due,
		.open_timeout_ms = timeout_s * (is_last ? 1000 : 400)};
	if ((hides && !hiding_config(op, &s->route, &config)) ||
		!session_begin(&s->session, op, by_trunk(s) ? s->route.own : OPERATION_ITS, 1))
		return;
	if (by_trunk(s)) {
		// Asks before it registers, which may cost a token.
		endpoint_connect(core_of(s), endpoint_driver_now());
		endpoint_ask_reach(core_of(s), op->contact.relays[0].key, endpoint_driver_now());
		session_wake(&s->session, host_now_ms() + (is_last ? s->session.open_timeout_ms
								   : gate_patience_ms(op)));
	} else if (!hides) {
		tell_exposure(op);
		enter(s);
	} else if (driver_base_hide(endpoint_driver_base(s->session.relays[0].driver), &config,
			   on_hidden, s) != 0) {
		session_finish(&s->session, operation_fail(op, BR_ERROR, REASON(NO_MEMORY)));
	}
}

// ---- from route to route ----

int meeting_route_prepare(struct operation *op)
{
	operation_copy_relays(op->relays + OPERATION_ITS, &op->contact);
	return op->privacy == PRIVACY_HIDDEN ? hiding_prepare(op) : gate_prepare(op);
}

static void try_route(struct seat *s)
{
	const unsigned own = s->route.own != ROUTE_NO_RELAY ? 1u << s->route.own : 0;

	operation_lookup(&s->op, own | (by_trunk(s) ? 0 : 1u << OPERATION_ITS), false, looked_up);
}

static void plan(struct seat *s, enum privacy privacy)
{
	struct operation *op = &s->op;

	op->privacy = privacy;
	op->lan = op->leader->lan && privacy != PRIVACY_HIDDEN;
	op->circuits_until = 0;
	s->lacks_trunk = false;
	s->message = (struct route_message){
		.from = &op->self, .to = &op->contact, .flags = BR_NOW, .privacy = privacy};
	s->route = route_first(&s->message);
	const int code = meeting_route_prepare(op);
	if (code == BR_OK)
		try_route(s);
	else
		operation_resume(op, code);
}

static void start(struct operation *op)
{
	plan((struct seat *)op, op->leader->privacy);
}

// Each round that spends a token doubles the rest, and does so twice while the other seat serves.
static void on_resting(void *context)
{
	struct seat *s = context;
	const bool is_spare = s->meeting->talking != NULL && !s->meeting->told_silence;

	if (++s->rested >= 1u << s->costly_rounds * (is_spare ? 2 : 1))
		start(&s->op);
	else
		timer_start(&s->op.timer, on_resting, ROUND_MS);
}

static void stop_resting(void *stage)
{
	operation_resume(stage, BR_STOPPED);
}

static void rest(struct seat *s, int code)
{
	struct operation *op = &s->op;

	s->costly_rounds += op->spent_token && s->costly_rounds < DOUBLINGS_MAX;
	op->spent_token = false;
	op->stage = op;
	op->stop = stop_resting;
	s->rested = 0;
	timer_start(&op->timer, on_resting, ROUND_MS);
	set_failure(s, code);
}

static void resume(struct operation *op)
{
	struct seat *s = (struct seat *)op;
	const bool worked = s->route_worked, was_trunk = by_trunk(s);

	if (op->stopped) {
		operation_finish(op, BR_STOPPED);
		return;
	}
	s->call = 0;
	s->is_taken = s->route_worked = s->route_open = s->waits = false;
	s->route = route_next(&s->message, s->route, ROUTE_UNUSABLE);
	if (worked) {
		start(op);
	} else if (op->code != ROUTE_UNUSABLE && op->code != BR_UNREACHABLE) {
		rest(s, op->code);
	} else if (s->route.transport != ROUTE_NONE) {
		try_route(s);
	} else if (s->lacks_trunk) {
		operation_warn(op, REASON(ROOM_BY_CIRCUITS));
		plan(s, PRIVACY_HIDDEN);
	} else {
		rest(s, was_trunk ? no_seat(s, gate_words_refusal(op)) : BR_UNREACHABLE);
	}
}

struct seat *meeting_route_start(struct meeting *m, const struct endpoint_contact_relay *relay)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct seat), .start = start, .resume = resume};
	const unsigned timeout_s = m->op.settings.timeout_s;
	struct seat *s = children_create(&m->op, &kind);

	if (s == NULL)
		return NULL;
	s->meeting = m;
	s->wait_until = timeout_s > 0 ? host_now_ms() + 1000ull * timeout_s : ENDPOINT_NEVER;
	s->op.self = m->op.self;
	s->op.contact = m->op.contact;
	s->op.contact.relays[0] = *relay;
	s->op.contact.relay_count = 1;
	operation_copy_relays(s->op.relays, &s->op.self);
	(void)operation_submit(&s->op, BR_OK, NULL);
	return s;
}
