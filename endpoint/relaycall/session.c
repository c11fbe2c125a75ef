// SPDX-License-Identifier: BSD-3-Clause
// See session.h.
#include "endpoint/relaycall/session.h"

#include "endpoint/io/relay_names.h"
#include "endpoint/relaycall/purse.h"
#include "endpoint/relaycall/refusal.h"
#include "endpoint/relaycall/resolve_patiently.h"
#include "endpoint/relaycall/way_words.h"
#include "endpoint/transfer.h"
#include "lib/log/log.h"

#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FAIL_TEXT_SIZE = 2048 };

int relaycall_fail(int code, const char *format, ...)
{
	char text[FAIL_TEXT_SIZE];
	va_list list;

	va_start(list, format);
	vsnprintf(text, sizeof(text), format, list);
	va_end(list);
	endpoint_printable(text, true);
	log_say("relaycall", LOG_ERR, "%s", text);
	return code;
}

struct endpoint_time session_now(void)
{
	return endpoint_driver_now();
}

const char *session_transport_text(
	const struct endpoint_transport *transport, char *text, size_t size)
{
	struct endpoint_contact_address address = {.transport = *transport};
	(void)relay_names_behind(transport, &address);
	return endpoint_contact_address_format(&address, text, size);
}

void session_print_json(struct json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT);
	char *shown = text != NULL ? strdup(text) : NULL;

	// JSON escapes no control characters above ASCII and no marks of direction by itself.
	if (shown != NULL)
		endpoint_printable(shown, false);
	if (shown != NULL && strcmp(shown, text) == 0)
		fputs(text, stdout);
	else
		json_dumpf(object, stdout, JSON_COMPACT | JSON_ENSURE_ASCII);
	free(shown);
	free(text);
	json_decref(object);
	fputc('\n', stdout);
	fflush(stdout);
}

// ---- the end ----

// The second time the loop has nothing left but what is closed here.
static void on_closing(uv_timer_t *timer)
{
	struct session *s = timer->data;

	for (size_t i = 0; i < s->relay_count; i++) {
		resolve_again_end(&s->relays[i].again);
		endpoint_driver_close(s->relays[i].driver, NULL, NULL);
		s->relays[i].driver = NULL;
		s->relays[i].core = NULL;
	}
	for (size_t i = 0; i < 3; i++)
		uv_close((uv_handle_t *)&s->signals[i], NULL);
	uv_close((uv_handle_t *)&s->timer, NULL);
	uv_close((uv_handle_t *)&s->closing, NULL);
	if (s->ended != NULL)
		s->ended(s);
}

static void close_soon(struct session *s)
{
	uv_timer_start(&s->closing, on_closing, 0, 0);
}

void session_finish(struct session *session, int code)
{
	if (session->ending)
		return;
	session->ending = true;
	session->code = code;
	uv_timer_stop(&session->timer);
	session->leaving = (unsigned)session->relay_count;
	if (session->leave != NULL && session->leave(session))
		session->leaving++;
	for (size_t i = 0; i < session->relay_count; i++)
		endpoint_withdraw(session->relays[i].core, session_now());
}

void session_left(struct session *session)
{
	if (--session->leaving == 0)
		close_soon(session);
}

static void on_signal(uv_signal_t *handle, int number)
{
	struct session *s = handle->data;

	(void)number;
	if (s->ending) { // asked twice: at once
		if (!uv_is_closing((uv_handle_t *)&s->closing))
			close_soon(s);
		return;
	}
	if (s->interrupted != NULL)
		s->interrupted(s);
	session_finish(s, RELAYCALL_INTERRUPTED);
}

// ---- events ----

static void on_resolved(
	struct resolve_again *again, const struct endpoint_transport *addresses, size_t count)
{
	struct session_relay *relay = again->context;

	if (relay->core != NULL && !relay->session->ending)
		endpoint_set_relays(relay->core, addresses, count, session_now());
}

static void on_event(void *context, const struct endpoint_event *event)
{
	struct session_relay *relay = context;
	struct session *s = relay->session;

	if (event->type == ENDPOINT_UNREACHABLE && !s->ending)
		resolve_again(&relay->again);
	if (event->type == ENDPOINT_CONNECTED)
		relay->silence.told = false;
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
	session_finish(session, RELAYCALL_UNREACHABLE);
	return true;
}

bool session_trouble(struct session_relay *relay, const struct endpoint_event *event, bool patient)
{
	if (event->type == ENDPOINT_UNREACHABLE) {
		char way[WAY_WORDS_SIZE];
		way_words_trouble(endpoint_driver_way(relay->driver), way);
		if (patient) {
			if (way_words_is_news(&relay->silence, way))
				relaycall_fail(0, "no answer from relay %s%s; trying on",
					relay->text, way);
			return false;
		}
		relaycall_fail(0,
			way[0] != 0 ? "no answer from relay %s%s"
				    : "no answer from relay %s%s: does it run, and does UDP get "
				      "there and back?",
			relay->text, way);
		return give_up(relay);
	}
	if (event->type != ENDPOINT_REFUSED)
		return false;
	bool final = refusal_tell(relay->text, event);
	// The next epoch's address can wait, and so can whoever is patient, where waiting may help.
	bool hopeless = event->refused.reason > ENDPOINT_REFUSED_LAST;
	return final && (!patient || hopeless) && give_up(relay);
}

static void on_way(void *context, const struct relay_way_news *news)
{
	const struct session *s = context;
	if (!s->ending)
		way_words_tell(news);
}

static void on_due(uv_timer_t *timer)
{
	struct session *s = timer->data;
	if (!s->ending && s->due != NULL)
		s->due(s);
}

void session_wake(struct session *session, uint64_t at_ms)
{
	uint64_t now = session_now().monotonic_ms;

	if (at_ms == ENDPOINT_NEVER || session->ending) {
		uv_timer_stop(&session->timer);
		return;
	}
	uv_update_time(&session->loop);
	uv_timer_start(&session->timer, on_due, at_ms > now ? at_ms - now : 0, 0);
}

// ---- the beginning ----

void session_catch(uv_loop_t *loop, uv_signal_t handles[3], uv_signal_cb caught, void *data)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
	struct sigaction before;

	for (size_t i = 0; i < 3; i++) {
		uv_signal_init(loop, &handles[i]);
		handles[i].data = data;
		if (numbers[i] != SIGHUP || sigaction(SIGHUP, NULL, &before) != 0 ||
			before.sa_handler != SIG_IGN)
			uv_signal_start(&handles[i], caught, numbers[i]);
	}
}

// Notes the relays that are found. An exit code.
static int find_relays(
	struct session *session, const struct endpoint_contact_relay *relays, size_t count)
{
	char error[ENDPOINT_RESOLVE_WHY_SIZE] = "";

	if (session->patient && count > 1)
		resolve_wait_for_any(relays, count);
	for (size_t i = 0; i < count; i++) {
		struct session_relay *relay = &session->relays[session->relay_count];
		struct endpoint_config *config = &relay->config;
		const bool waits = session->patient && count == 1;
		config->relay_count = waits ? resolve_patiently(&relays[i], config->relays)
					    : endpoint_resolve(&relays[i], config->relays, error);
		if (config->relay_count == 0) {
			relaycall_fail(0, "the relay's address cannot be found: %s", error);
			continue;
		}
		config->relay_key_pinned = relays[i].has_key;
		memcpy(config->relay_key, relays[i].key, ENDPOINT_KEY_SIZE);
		endpoint_contact_address_format(
			&relays[i].addresses[0], relay->text, sizeof(relay->text));
		relay->session = session;
		relay->again = (struct resolve_again){.loop = &session->loop,
			.relay = relays[i],
			.found = on_resolved,
			.context = relay};
		session->relay_count++;
	}
	return session->relay_count > 0 ? RELAYCALL_OK : RELAYCALL_UNREACHABLE;
}

// Returns 0 or a negative errno.
static int open_relay(struct session_relay *relay, const struct identity *identity)
{
	struct session *session = relay->session;
	const struct relaycall_options *options = session->options;
	struct endpoint_config *config = &relay->config;

	memcpy(config->namespace_id, identity->namespace_id, ENDPOINT_KEY_SIZE);
	memcpy(config->delivery_seed, identity->delivery_seed, ENDPOINT_KEY_SIZE);
	config->epoch_seconds = options->epoch_seconds;
	config->open_timeout_ms = session->open_timeout_ms;
	if (options->tokens != NULL) {
		config->token = purse_take;
		config->token_context = (void *)(uintptr_t)options->tokens;
	}
	const int result =
		endpoint_driver_create(&relay->driver, &session->loop, config, on_event, relay);
	sodium_memzero(config->delivery_seed, sizeof(config->delivery_seed));
	if (result != 0)
		return result;
	relay->core = endpoint_driver_core(relay->driver);
	endpoint_driver_on_way(relay->driver, on_way, session);
	return 0;
}

int session_begin(struct session *session, const struct relaycall_options *options,
	const struct identity *identity, const struct endpoint_contact_relay *relays, size_t count)
{
	session->options = options;
	const int code = find_relays(session, relays, count);
	if (code != RELAYCALL_OK)
		return code;
	int result = uv_loop_init(&session->loop);
	for (size_t i = 0; result == 0 && i < session->relay_count; i++)
		result = open_relay(&session->relays[i], identity);
	if (result != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "cannot open a socket: %s", strerror(-result));
	uv_timer_init(&session->loop, &session->timer);
	uv_timer_init(&session->loop, &session->closing);
	session->timer.data = session->closing.data = session;
	session_catch(&session->loop, session->signals, on_signal, session);
	signal(SIGPIPE, SIG_IGN);
	return RELAYCALL_OK;
}

int session_run(struct session *session)
{
	uv_run(&session->loop, UV_RUN_DEFAULT);
	uv_loop_close(&session->loop);
	return session->code;
}
