// SPDX-License-Identifier: BSD-3-Clause
// See relay_stream.h. A web server or a portal answers TLS as well, so a port counts when a SOLICIT
// was answered there.
#include "endpoint/io/relay_stream.h"

#include "endpoint/io/core_io.h"
#include "endpoint/io/relay_names.h"

#include "lib/wire/native.h"

#include <sodium.h>
#include <uv.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	NEXT_MS = 700, // until the next port is tried as well
};

// Few networks let the others out if not the first.
static const struct {
	uint16_t number, patience_ms;
} ports[RELAY_STREAM_PORTS] = {{443, 5000}, {5349, 2000}, {3478, 2000}};

struct attempt {
	struct relay_stream *stream;
	struct connection *connection; // NULL: not begun, or over
	uint64_t begun_at, asked_at, until;
};

struct relay_stream {
	struct core_io *io;
	const struct relay_stream_calls *calls;
	void *context;
	struct endpoint_transport relay;
	struct attempt attempts[RELAY_STREAM_PORTS];
	unsigned begun;
	const struct attempt *open; // NULL: none yet
	bool closed;
	unsigned round_trip_ms;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	struct relay_stream_failure failure;
	uv_timer_t timer;
};

static void end_attempt(struct attempt *attempt)
{
	if (attempt->connection != NULL)
		connection_close(attempt->connection);
	attempt->connection = NULL;
}

static void look(struct relay_stream *stream);

static void give_up(struct attempt *attempt, enum connection_end why, unsigned status)
{
	struct relay_stream *stream = attempt->stream;

	end_attempt(attempt);
	if (why >= stream->failure.why)
		stream->failure = (struct relay_stream_failure){why, status};
	if (stream->open == NULL)
		look(stream);
	else if (stream->open == attempt)
		stream->calls->ended(stream->context, &stream->failure);
}

// ---- what a connection tells ----

static void on_ready(void *context)
{
	struct attempt *attempt = context;
	const struct native_solicit solicit = {.transaction = attempt->stream->transaction};
	uint8_t message[NATIVE_MESSAGE_MAX];

	attempt->asked_at = core_io_now().monotonic_ms;
	connection_send(attempt->connection, message,
		native_solicit_build(message, sizeof(message), &solicit));
}

static void on_receive(void *context, const uint8_t *data, size_t size)
{
	const struct attempt *attempt = context;
	struct relay_stream *stream = attempt->stream;
	struct native_challenge challenge;

	if (stream->open == attempt) {
		stream->calls->receive(stream->context, data, size);
		return;
	}
	if (stream->open != NULL || native_challenge_parse(data, size, &challenge) != 0 ||
		memcmp(challenge.transaction, stream->transaction, NATIVE_TRANSACTION_SIZE) != 0)
		return;
	stream->open = attempt;
	stream->failure = (struct relay_stream_failure){0};
	stream->round_trip_ms = (unsigned)(core_io_now().monotonic_ms - attempt->asked_at);
	uv_timer_stop(&stream->timer);
	for (unsigned i = 0; i < RELAY_STREAM_PORTS; i++)
		if (&stream->attempts[i] != attempt)
			end_attempt(&stream->attempts[i]);
	stream->calls->opened(stream->context);
}

static void on_ended(void *context, enum connection_end why, unsigned status)
{
	give_up(context, why, status);
}

static const struct connection_calls calls = {
	.ready = on_ready,
	.receive = on_receive,
	.ended = on_ended,
};

// ---- which ports are tried ----

static void begin_attempt(struct relay_stream *stream)
{
	struct attempt *attempt = &stream->attempts[stream->begun];
	struct endpoint_transport to = stream->relay;
	char name[ENDPOINT_CONTACT_NAME_MAX + 1];

	*attempt = (struct attempt){.stream = stream, .begun_at = core_io_now().monotonic_ms};
	attempt->until = attempt->begun_at + ports[stream->begun].patience_ms;
	to.port = ports[stream->begun++].number;
	attempt->connection = connection_open(
		stream->io, &to, relay_names_find(&stream->relay, name), &calls, attempt);
}

static void on_timer(uv_timer_t *timer)
{
	struct relay_stream *stream = timer->data;
	const uint64_t now = core_io_now().monotonic_ms;

	for (unsigned i = 0; i < stream->begun && !stream->closed; i++) {
		struct attempt *attempt = &stream->attempts[i];
		if (attempt->connection != NULL && now >= attempt->until)
			give_up(attempt,
				attempt->asked_at != 0                     ? CONNECTION_NO_RELAY
				: connection_by_proxy(attempt->connection) ? CONNECTION_PROXY_SILENT
									   : CONNECTION_SILENT,
				0);
	}
	if (!stream->closed)
		look(stream);
}

// Begins what is due, and sets the timer for what comes next.
static void look(struct relay_stream *stream)
{
	const uint64_t now = core_io_now().monotonic_ms;
	uint64_t next = UINT64_MAX;
	bool any = false;

	for (unsigned i = 0; i < stream->begun; i++)
		any = any || stream->attempts[i].connection != NULL;
	if (stream->begun < RELAY_STREAM_PORTS &&
		(!any || now >= stream->attempts[stream->begun - 1].begun_at + NEXT_MS)) {
		begin_attempt(stream);
		any = true;
	}
	if (!any) {
		stream->calls->ended(stream->context, &stream->failure);
		return;
	}
	if (stream->begun < RELAY_STREAM_PORTS)
		next = stream->attempts[stream->begun - 1].begun_at + NEXT_MS;
	for (unsigned i = 0; i < stream->begun; i++)
		if (stream->attempts[i].connection != NULL && stream->attempts[i].until < next)
			next = stream->attempts[i].until;
	uv_timer_start(&stream->timer, on_timer, core_io_timeout(stream->timer.loop, next, 1), 0);
}

// ---- making and closing ----

struct relay_stream *relay_stream_open(struct core_io *io, const struct endpoint_transport *relay,
	const struct relay_stream_calls *told, void *context)
{
	struct relay_stream *stream = calloc(1, sizeof(*stream));

	if (stream == NULL)
		return NULL;
	stream->io = io;
	stream->calls = told;
	stream->context = context;
	stream->relay = *relay;
	randombytes_buf(stream->transaction, sizeof(stream->transaction));
	core_io_hold(io);
	uv_timer_init(core_io_loop(io), &stream->timer); // cannot fail
	stream->timer.data = stream;
	begin_attempt(stream);
	uv_timer_start(&stream->timer, on_timer, NEXT_MS, 0);
	return stream;
}

static void on_closed(uv_handle_t *handle)
{
	struct relay_stream *stream = handle->data;
	struct core_io *io = stream->io;

	free(stream);
	core_io_release(io);
}

void relay_stream_close(struct relay_stream *stream)
{
	if (stream->closed)
		return;
	stream->closed = true;
	for (unsigned i = 0; i < RELAY_STREAM_PORTS; i++)
		end_attempt(&stream->attempts[i]);
	uv_close((uv_handle_t *)&stream->timer, on_closed);
}

void relay_stream_send(struct relay_stream *stream, const void *data, size_t size)
{
	if (stream->open != NULL && stream->open->connection != NULL)
		connection_send(stream->open->connection, data, size);
}

uint16_t relay_stream_port(const struct relay_stream *stream)
{
	return stream->open != NULL ? ports[stream->open - stream->attempts].number : 0;
}

bool relay_stream_by_proxy(const struct relay_stream *stream)
{
	return stream->open != NULL && stream->open->connection != NULL &&
	       connection_by_proxy(stream->open->connection);
}

unsigned relay_stream_round_trip(const struct relay_stream *stream)
{
	return stream->round_trip_ms;
}

bool relay_stream_is_on_same_network(const struct relay_stream *stream)
{
	return stream->open == NULL || stream->open->connection == NULL ||
	       connection_stands(stream->open->connection);
}

const char *relay_stream_words(
	const struct relay_stream_failure *failure, char text[static RELAY_STREAM_WORDS_SIZE])
{
	static const char *const words[CONNECTION_ENDS] = {
		[CONNECTION_SILENT] = "there is no answer by TLS either",
		[CONNECTION_NO_WAY] = "there is no route to it from here",
		[CONNECTION_REFUSED] = "its host refuses TLS",
		[CONNECTION_CLOSED] = "the TLS connection has ended",
		[CONNECTION_NO_TLS] = "port 443 is open, but does not speak TLS",
		[CONNECTION_NO_RELAY] = "the server that answers by TLS is not a relay",
		[CONNECTION_PROXY_SILENT] = "the proxy set in https_proxy does not answer",
		[CONNECTION_PROXY_ABSENT] = "the proxy set in https_proxy cannot be reached",
		[CONNECTION_PROXY_UNKNOWN] = "the host name in https_proxy cannot be found",
		[CONNECTION_PROXY_STRANGE] = "the proxy set in https_proxy does not speak HTTP",
		[CONNECTION_PROXY_CREDENTIALS] =
			"the proxy requires a login: add USER:PASSWORD@ to https_proxy",
		[CONNECTION_PROXY_UNKNOWN_USER] =
			"the proxy refuses the user name or password in https_proxy",
		[CONNECTION_PROXY_KIND] =
			"https_proxy names an unsupported kind of proxy: only http:// works",
		[CONNECTION_PROXY_INVALID] = "https_proxy does not have the form http://HOST:PORT",
	};

	if (failure->why == CONNECTION_PROXY_REFUSED)
		snprintf(text, RELAY_STREAM_WORDS_SIZE,
			"the proxy refuses connections to the relay (%u): ask the proxy's operator "
			"to allow port 443 of the relay",
			failure->status);
	else
		snprintf(text, RELAY_STREAM_WORDS_SIZE, "%s", words[failure->why]);
	return text;
}
