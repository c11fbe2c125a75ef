// SPDX-License-Identifier: BSD-3-Clause
// See relay_detour.h. Only the native protocol has a way by TLS, and only relays are sent its first
// bytes. fallback.h decides for each of their addresses.
#include "endpoint/io/relay_detour.h"

#include "endpoint/core/transport.h"
#include "endpoint/io/core_io.h"
#include "endpoint/stream/fallback.h"

#include "lib/wire/cell.h"
#include "lib/wire/native.h"

#include <sodium.h>
#include <uv.h>

#include <stdlib.h>
#include <string.h>

enum {
	RELAYS_MAX = 16,       // addresses at a time; others have UDP alone
	TRANSACTION_MS = 3000, // of probes: an observer should not know them from before a move
};

struct reached {
	struct relay_detour *detour;
	bool used;
	bool heard;     // ever, by UDP or TLS
	bool suspected; // by a call, and not yet cleared or reported
	bool lost;      // that was reported
	struct endpoint_transport relay;
	unsigned socket; // of the core, that it sends there from
	struct fallback fallback;
	struct relay_stream *stream; // NULL: none
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	uint64_t drawn_at;
};

struct relay_detour {
	struct core_io *io;
	void (*told)(void *context, const struct relay_way_report *report);
	void *context;
	struct reached reached[RELAYS_MAX];
	uint64_t due; // of the timer
	uv_timer_t timer;
	bool ended;
};

static struct reached *find(struct relay_detour *detour, const struct endpoint_transport *relay)
{
	for (unsigned i = 0; i < RELAYS_MAX; i++)
		if (detour->reached[i].used && transport_same(&detour->reached[i].relay, relay))
			return &detour->reached[i];
	return NULL;
}

// ---- what is to be done ----

void relay_way_keep(struct relay_way_report *last, const struct relay_way_report *report)
{
	const bool tells_less =
		report->way == RELAY_WAY_NONE && report->failure.why == CONNECTION_NO_WAY &&
		last->way == RELAY_WAY_NONE && last->failure.why != CONNECTION_NO_WAY &&
		!transport_same(&last->relay, &report->relay);

	if (!tells_less)
		*last = *report;
}

static void tell(struct reached *r, enum relay_way way, const struct relay_stream_failure *failure)
{
	const struct relay_way_report report = {
		.way = way,
		.relay = r->relay,
		.port = way == RELAY_WAY_TLS ? relay_stream_port(r->stream) : 0,
		.by_proxy = way == RELAY_WAY_TLS && relay_stream_by_proxy(r->stream),
		.in_call = way == RELAY_WAY_NONE && r->suspected && !r->lost,
		.failure = failure != NULL ? *failure : (struct relay_stream_failure){0},
	};
	r->lost = way == RELAY_WAY_NONE && (r->lost || r->suspected);
	r->suspected = false;
	r->detour->told(r->detour->context, &report);
}

static void probe(struct reached *r)
{
	const struct native_solicit solicit = {.transaction = r->transaction};
	uint8_t message[NATIVE_MESSAGE_MAX];

	if (r->drawn_at == 0 || core_io_now().monotonic_ms - r->drawn_at > TRANSACTION_MS) {
		r->drawn_at = core_io_now().monotonic_ms;
		randombytes_buf(r->transaction, sizeof(r->transaction));
	}
	(void)core_io_send_udp(r->detour->io, r->socket, &r->relay, message,
		native_solicit_build(message, sizeof(message), &solicit), 0);
}

static void shut(struct reached *r)
{
	if (r->stream != NULL)
		relay_stream_close(r->stream);
	r->stream = NULL;
}

static void settle(struct relay_detour *detour);
static const struct relay_stream_calls calls;

static void act(struct reached *r)
{
	const unsigned orders = fallback_take_actions(&r->fallback);

	if ((orders & FALLBACK_SHUT) != 0)
		shut(r);
	if ((orders & FALLBACK_PROBE) != 0)
		probe(r);
	if ((orders & FALLBACK_OPEN) != 0) {
		shut(r);
		r->stream = relay_stream_open(r->detour->io, &r->relay, &calls, r);
		if (r->stream == NULL)
			fallback_ended(&r->fallback, core_io_now().monotonic_ms);
	}
	settle(r->detour);
	// At last, because the core sends at once.
	if ((orders & FALLBACK_MOVED) != 0)
		tell(r, fallback_by_stream(&r->fallback) ? RELAY_WAY_TLS : RELAY_WAY_UDP, NULL);
}

static void on_timer(uv_timer_t *timer)
{
	struct relay_detour *detour = timer->data;
	const uint64_t now = core_io_now().monotonic_ms;

	detour->due = ENDPOINT_NEVER;
	for (unsigned i = 0; i < RELAYS_MAX && !detour->ended; i++) {
		struct reached *r = &detour->reached[i];
		if (!r->used || fallback_deadline(&r->fallback) > now)
			continue;
		fallback_tick(&r->fallback, now);
		act(r);
	}
	settle(detour);
}

// The timer is for the first of all deadlines. A later one is found when it has come.
static void settle(struct relay_detour *detour)
{
	uint64_t due = ENDPOINT_NEVER;

	for (unsigned i = 0; i < RELAYS_MAX; i++)
		if (detour->reached[i].used &&
			fallback_deadline(&detour->reached[i].fallback) < due)
			due = fallback_deadline(&detour->reached[i].fallback);
	if (detour->ended || due >= detour->due)
		return;
	detour->due = due;
	uv_timer_start(&detour->timer, on_timer, core_io_timeout(detour->timer.loop, due, 1), 0);
}

// ---- the stream ----

static void on_opened(void *context)
{
	struct reached *r = context;
	r->heard = true;
	fallback_opened(&r->fallback, core_io_now().monotonic_ms);
	act(r);
}

static void on_receive(void *context, const uint8_t *data, size_t size)
{
	const struct reached *r = context;
	core_io_deliver(r->detour->io, r->socket, &r->relay, data, size);
}

static void on_ended(void *context, const struct relay_stream_failure *failure)
{
	struct reached *r = context;
	const struct relay_stream_failure why = *failure;

	shut(r);
	fallback_ended(&r->fallback, core_io_now().monotonic_ms);
	act(r);
	tell(r, RELAY_WAY_NONE, &why);
}

static const struct relay_stream_calls calls = {
	.opened = on_opened,
	.receive = on_receive,
	.ended = on_ended,
};

// ---- the core's datagrams ----

static struct reached *make(struct relay_detour *detour, const struct endpoint_transport *relay)
{
	const uint64_t now = core_io_now().monotonic_ms;

	for (unsigned i = 0; i < RELAYS_MAX; i++) {
		struct reached *r = &detour->reached[i];
		if (r->used && !fallback_idle(&r->fallback, now))
			continue;
		*r = (struct reached){.detour = detour, .used = true, .relay = *relay};
		fallback_begin(&r->fallback, now);
		return r;
	}
	return NULL;
}

static bool on_send(void *context, unsigned socket, const struct endpoint_transport *destination,
	const void *data, size_t size)
{
	struct relay_detour *detour = context;
	const uint8_t first = size > 0 ? *(const uint8_t *)data : 0;

	if (first < NATIVE_FIRST_CONTROL || first > CELL_FIRST)
		return false;
	struct reached *r = find(detour, destination);
	if (r == NULL)
		r = make(detour, destination);
	if (r == NULL)
		return false;
	r->socket = socket;
	fallback_sent(&r->fallback, core_io_now().monotonic_ms);
	settle(detour);
	if (!fallback_by_stream(&r->fallback))
		return false;
	relay_stream_send(r->stream, data, size);
	return true;
}

static bool on_come(
	void *context, const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	struct reached *r = find(context, source);
	struct native_challenge challenge;

	if (r == NULL)
		return false;
	r->heard = true;
	fallback_heard(&r->fallback);
	if (r->drawn_at == 0 || native_challenge_parse(data, size, &challenge) != 0 ||
		memcmp(challenge.transaction, r->transaction, sizeof(r->transaction)) != 0)
		return false;
	r->suspected = false;
	fallback_answered(&r->fallback, core_io_now().monotonic_ms);
	act(r);
	if (r->lost)
		tell(r, RELAY_WAY_UDP, NULL);
	return true;
}

static void on_network(void *context)
{
	struct relay_detour *detour = context;

	for (unsigned i = 0; i < RELAYS_MAX; i++) {
		struct reached *r = &detour->reached[i];
		if (!r->used)
			continue;
		r->drawn_at = 0;
		fallback_network_changed(&r->fallback,
			r->stream != NULL && !relay_stream_is_on_same_network(r->stream),
			core_io_now().monotonic_ms);
		act(r);
	}
}

void relay_detour_suspect(struct relay_detour *detour)
{
	if (detour == NULL)
		return;
	for (unsigned i = 0; i < RELAYS_MAX; i++) {
		struct reached *r = &detour->reached[i];
		if (r->heard && fallback_start_probing(&r->fallback, core_io_now().monotonic_ms))
			r->suspected = true;
	}
	settle(detour);
}

static const struct core_io_detour beneath = {
	.send = on_send,
	.receive = on_come,
	.network_changed = on_network,
};

// ---- making and closing ----

struct relay_detour *relay_detour_begin(struct core_io *io,
	void (*told)(void *context, const struct relay_way_report *report), void *context)
{
	struct relay_detour *detour = calloc(1, sizeof(*detour));

	if (detour == NULL)
		return NULL;
	detour->io = io;
	detour->told = told;
	detour->context = context;
	detour->due = ENDPOINT_NEVER;
	core_io_hold(io);
	uv_timer_init(core_io_loop(io), &detour->timer); // cannot fail
	detour->timer.data = detour;
	core_io_set_detour(io, &beneath, detour);
	return detour;
}

static void on_closed(uv_handle_t *handle)
{
	struct relay_detour *detour = handle->data;
	struct core_io *io = detour->io;

	free(detour);
	core_io_release(io);
}

void relay_detour_end(struct relay_detour *detour)
{
	if (detour == NULL)
		return;
	detour->ended = true;
	core_io_set_detour(detour->io, NULL, NULL);
	for (unsigned i = 0; i < RELAYS_MAX; i++)
		shut(&detour->reached[i]);
	uv_close((uv_handle_t *)&detour->timer, on_closed);
}
