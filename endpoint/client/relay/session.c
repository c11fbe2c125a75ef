// SPDX-License-Identifier: BSD-3-Clause
// See session.h.
#include "endpoint/client/relay/session.h"
#include "endpoint/io/driver_base.h"

#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/base/pin.h"
#include "endpoint/client/relay/token_file.h"
#include "endpoint/client/relay/registration.h"
#include "endpoint/client/relay/way_words.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// ---- the end ----

static void on_closed(void *context)
{
	const struct session *s = context;

	operation_resume(s->op, s->code);
}

static bool keeps_link(const struct session *s)
{
	return s->shares_link && s->code == BR_OK;
}

static void on_closing(void *context)
{
	struct session *s = context;

	for (size_t i = 0; i < s->relay_count; i++) {
		resolve_again_end(&s->relays[i].again);
		(keeps_link(s) ? link_keep : link_close)(s->relays[i].link);
		s->relays[i].driver = NULL;
		s->relays[i].core = NULL;
	}
	timer_close(&s->closing, on_closed);
	if (s->ended != NULL)
		s->ended(s);
}

static void close_soon(struct session *s)
{
	timer_start(&s->closing, on_closing, 0);
}

void session_finish(struct session *session, int code)
{
	if (session->ending)
		return;
	session->ending = true;
	session->code = code;
	timer_stop(&session->op->timer);
	if (keeps_link(session)) {
		close_soon(session);
		return;
	}
	session->leaving = (unsigned)session->relay_count;
	if (session->leave != NULL && session->leave(session))
		session->leaving++;
	for (size_t i = 0; i < session->relay_count; i++)
		endpoint_withdraw(session->relays[i].core, endpoint_driver_now());
}

void session_left(struct session *session)
{
	if (--session->leaving == 0)
		close_soon(session);
}

static void stop(void *stage)
{
	struct session *s = stage;

	if (s->ending) { // asked twice: at once
		close_soon(s);
		return;
	}
	if (s->interrupted != NULL)
		s->interrupted(s);
	session_finish(s, BR_STOPPED);
}

// ---- events ----

static void on_resolved(
	struct resolve_again *again, const struct endpoint_transport *addresses, size_t count)
{
	struct session_relay *relay = again->context;

	if (relay->core == NULL || relay->session->ending)
		return;
	relay->session->shares_link = false; // the next borrower's gate may forbid these addresses
	endpoint_set_relays(relay->core, addresses, count, endpoint_driver_now());
}

static void on_event(void *context, const struct endpoint_event *event)
{
	struct session_relay *relay = context;
	struct session *s = relay->session;

	if (event->type == ENDPOINT_UNREACHABLE && !s->ending)
		resolve_again(&relay->again);
	if (event->type == ENDPOINT_CONNECTED)
		relay->silence.told = false;
	if (event->type == ENDPOINT_REGISTERED && relay->unpinned != NULL) {
		link_pin(relay->link, event->registered.relay_key);
		pin_learn(s->op, relay->unpinned, event->registered.relay_key);
		relay->unpinned = NULL;
	}
	if (event->type == ENDPOINT_WITHDRAWN && s->ending)
		session_left(s);
	else if (!s->ending)
		s->event(relay, event);
}

// Ends the run if no other relay is left. Returns whether it has.
static bool give_up(struct session_relay *relay)
{
	struct session *session = relay->session;

	relay->hopeless = true;
	for (size_t i = 0; i < session->relay_count; i++)
		if (!session->relays[i].hopeless)
			return false;
	session_finish(session, BR_UNREACHABLE);
	return true;
}

bool session_trouble(struct session_relay *relay, const struct endpoint_event *event, bool patient)
{
	if (event->type == ENDPOINT_UNREACHABLE) {
		char way[WAY_WORDS_SIZE];
		way_words_trouble(
			relay->session->op, &endpoint_driver_base(relay->driver)->way, way);
		if (patient) {
			if (way_words_has_changed(&relay->silence, way))
				operation_warn(relay->session->op,
					REASON(RELAY_SILENT_YET, relay->text, way));
			return false;
		}
		operation_warn(relay->session->op,
			gate_words_network(relay->session->op,
				reason_make(relay->foreign ? REASON_FAR_RELAY_SILENT
							   : REASON_RELAY_SILENT,
					REASON_VALUES(relay->text,
						way[0] != 0 ? way
							    : ": check that the relay is running, "
							      "and that UDP gets there "
							      "and back"))));
		return give_up(relay);
	}
	if (event->type != ENDPOINT_REFUSED)
		return false;
	bool final = refusal_tell(relay->session->op, relay->text, event);
	// The next epoch's address can wait, and so can whoever is patient, where waiting may help.
	bool hopeless = event->refused.reason > ENDPOINT_REFUSED_LAST;
	return final && (!patient || hopeless) && give_up(relay);
}

static void on_way(void *context, const struct relay_way_report *report)
{
	const struct session *s = ((const struct session_relay *)context)->session;
	if (!s->ending)
		way_words_tell(s->op, report);
}

static void on_due(void *context)
{
	const struct operation *op = context;
	struct session *s = op->stage;
	if (!s->ending && s->due != NULL)
		s->due(s);
}

void session_wake(struct session *session, uint64_t at_ms)
{
	if (at_ms == ENDPOINT_NEVER || session->ending) {
		timer_stop(&session->op->timer);
		return;
	}
	timer_start_at(&session->op->timer, on_due, at_ms);
}

// ---- the beginning ----

static void set_up_relay(struct session *session, const struct operation_relay *from)
{
	struct session_relay *relay = &session->relays[session->relay_count];
	struct endpoint_config *config = &relay->config;

	config->relay_count = from->found.address_count;
	config->relay_key_pinned = from->found.has_key;
	memcpy(config->relays, from->found.addresses, sizeof(config->relays));
	memcpy(config->relay_key, from->found.key, ENDPOINT_KEY_SIZE);
	memcpy(relay->text, from->text, sizeof(relay->text));
	relay->session = session;
	relay->foreign = from->foreign;
	relay->unpinned = from->found.has_key ? NULL : pin_find_own(session->op, &from->card);
	relay->again = (struct resolve_again){.loop = session->op->host->loop,
		.relay = from->card,
		.op = session->op,
		.found = on_resolved,
		.context = relay};
}

static bool take_token(void *context, struct endpoint_token *out)
{
	const struct session_relay *relay = context;
	const struct phone_relay at = {.addresses = {relay->config.relays[0]}, .address_count = 1};
	return token_file_take_at(relay->session->op, &at, out);
}

// Returns 0 or a negative errno.
static int open_relay(struct session_relay *relay, const struct identity *identity)
{
	struct session *session = relay->session;
	struct operation *op = session->op;
	struct endpoint_config *config = &relay->config;

	memcpy(config->namespace_id, identity->namespace_id, ENDPOINT_KEY_SIZE);
	memcpy(config->delivery_seed,
		session->as_device && identity->devices.is_further ? identity->devices.seed
								   : identity->delivery_seed,
		ENDPOINT_KEY_SIZE);
	if (session->anonymous)
		randombytes_buf(config->delivery_seed, ENDPOINT_KEY_SIZE);
	config->epoch_seconds = op->settings.epoch_seconds;
	config->open_timeout_ms = session->open_timeout_ms;
	if (op->settings.tokens != NULL) {
		config->token = take_token;
		config->token_context = relay;
	}
	const struct link_user user = {relay, on_event, on_way, config->token};
	if (session->shares_link) {
		config->lease_seconds = LINK_LEASE_S;
		relay->link = link_borrow(op, config, &user);
	}
	const int result = session->shares_link && relay->link != NULL
				   ? 0
				   : link_open(&relay->link, op, config, &user);
	sodium_memzero(config->delivery_seed, sizeof(config->delivery_seed));
	if (result != 0)
		return result;
	relay->driver = link_driver(relay->link);
	relay->core = endpoint_driver_core(relay->driver);
	return 0;
}

bool session_begin(struct session *session, struct operation *op, size_t first, size_t count)
{
	struct identity identity;
	int code = operation_keys(op, &identity);

	session->op = op;
	for (size_t i = first; code == BR_OK && i < first + count; i++) {
		if (op->relays[i].found.address_count == 0) {
			operation_warn(op, REASON(RELAY_UNRESOLVED, op->relays[i].why));
			continue;
		}
		set_up_relay(session, &op->relays[i]);
		const int result = open_relay(&session->relays[session->relay_count], &identity);
		if (result == 0)
			session->relay_count++;
		else
			code = operation_fail(op, BR_ERROR, REASON(NO_SOCKET, strerror(-result)));
	}
	identity_wipe(&identity);
	if (session->relay_count == 0) {
		operation_resume(op, code == BR_OK ? BR_UNREACHABLE : code);
		return false;
	}
	timer_init(&session->closing, op->host, session);
	op->stage = session;
	op->stop = stop;
	return true;
}
