// SPDX-License-Identifier: BSD-3-Clause
// See netcheck_run.h. Where no relay answers, its host is called by TCP: whatever comes back says
// that it is there, and that it is UDP that does not get through. The relay itself is asked by TLS.
//
// The core's times are made for fast lines. If answers come late, a second core asks all again from
// new sockets, on a clock that runs so slowly that the line is a fast one to it.
#include "endpoint/netcheck/netcheck_run.h"

#include "endpoint/io/background.h"
#include "endpoint/io/core_io.h"
#include "endpoint/io/nat64.h"
#include "endpoint/io/relay_stream.h"
#include "endpoint/io/socket_address.h"

#include <uv.h>

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>

enum {
	TCP_AFTER_MS = 350,
	TCP_CALLS = 4,
	HTTPS = 443,
	SILENT_MS = 8000, // for any answer
	SLOW_MS = 450,    // a later answer means a slow line
	QUIET_MS = 500,   // without answers: the line's queue is empty
	FAST_MS = 200,    // what the slowest answer is to take on the slowed clock
	PACE_MAX = 10,
};

struct call {
	struct netcheck_run *run;
	uint8_t family;
	bool open;
	uv_tcp_t tcp;
	uv_connect_t request;
};

struct netcheck_run {
	struct netcheck *core;
	struct netcheck_config config;
	struct core_io *io;
	struct uv_loop_s *loop;
	struct call calls[TCP_CALLS];
	struct relay_stream *stream; // by TLS, as long as it is not known whether it works
	struct netcheck_tls tls;
	uint32_t tls_rtt_ms;
	struct background *lookup; // of a NAT64 prefix
	uint64_t tcp_at;           // ENDPOINT_NEVER: the relay was called
	uint64_t begun_ms, heard_ms;
	unsigned pace; // ms of ours for each of the core's
	bool finished;
	void (*told)(void *context, const struct netcheck_result *result);
	void *context;
};

static uint64_t core_now(const struct netcheck_run *run)
{
	return core_io_now().monotonic_ms / run->pace;
}

static int send_packet(void *context, const struct netcheck_packet *packet)
{
	const struct netcheck_run *run = context;
	return core_io_send(run->io, packet->socket, &packet->destination, packet->data,
		packet->size, packet->ttl);
}

// ---- TCP ----

static void on_connected(uv_connect_t *request, int status)
{
	const struct call *call = request->data;
	struct netcheck_run *run = call->run;
	if (core_io_closing(run->io) || (status != 0 && status != UV_ECONNREFUSED))
		return;
	netcheck_reached_by_tcp(run->core, call->family);
	core_io_deadline(run->io, 0);
}

static void call_by_tcp(struct netcheck_run *run, struct call *call, struct endpoint_transport to)
{
	struct sockaddr_storage address;
	socket_address_make(&to, &address);
	if (uv_tcp_init(run->loop, &call->tcp) != 0)
		return;
	call->run = run;
	call->family = to.family;
	call->open = true;
	call->tcp.data = run;
	call->request.data = call;
	core_io_hold(run->io);
	uv_tcp_connect(&call->request, &call->tcp, (const struct sockaddr *)&address, on_connected);
}

static void end_tls(struct netcheck_run *run)
{
	if (run->stream != NULL)
		relay_stream_close(run->stream);
	run->stream = NULL;
	core_io_deadline(run->io, 0);
}

static void on_tls_opened(void *context)
{
	struct netcheck_run *run = context;

	run->tls = (struct netcheck_tls){
		.reached = NETCHECK_YES,
		.port = relay_stream_port(run->stream),
		.by_proxy = relay_stream_by_proxy(run->stream),
	};
	run->tls_rtt_ms = relay_stream_round_trip(run->stream);
	netcheck_reached_by_tcp(run->core, run->config.relay[0].family);
	end_tls(run);
}

static void on_tls_received(void *context, const uint8_t *data, size_t size)
{
	(void)context, (void)data, (void)size;
}

static void on_tls_ended(void *context, const struct relay_stream_failure *failure)
{
	struct netcheck_run *run = context;

	run->tls = (struct netcheck_tls){.reached = NETCHECK_NO, .failure = *failure};
	end_tls(run);
}

static const struct relay_stream_calls tls_calls = {
	.opened = on_tls_opened,
	.receive = on_tls_received,
	.ended = on_tls_ended,
};

static void call_if_silent(struct netcheck_run *run)
{
	run->tcp_at = ENDPOINT_NEVER;
	if (netcheck_heard(run->core))
		return;
	run->tls.reached = NETCHECK_NO;
	run->stream = relay_stream_open(run->io, &run->config.relay[0], &tls_calls, run);
	for (unsigned i = 0; i < TCP_CALLS / 2 && i < run->config.address_count; i++) {
		struct endpoint_transport to = run->config.relay[i];
		call_by_tcp(run, &run->calls[2 * i], to);
		to.port = HTTPS; // some networks let nothing else out
		call_by_tcp(run, &run->calls[2 * i + 1], to);
	}
}

// ---- DNS ----

struct prefix {
	struct endpoint_transport address;
	uint8_t length; // 0: none
};

// RFC 7050 3: a resolver that knows of a NAT64 gives this name IPv6 addresses.
static void look_up(void *data)
{
	struct prefix *prefix = data;
	const struct addrinfo hints = {.ai_family = AF_INET6, .ai_socktype = SOCK_DGRAM};
	struct addrinfo *list = NULL;
	if (getaddrinfo("ipv4only.arpa", NULL, &hints, &list) != 0)
		return;
	for (const struct addrinfo *a = list; a != NULL && prefix->length == 0; a = a->ai_next) {
		prefix->address = socket_address_read(a->ai_addr);
		prefix->length = nat64_find(&prefix->address);
	}
	freeaddrinfo(list);
}

static void on_looked_up(void *context, const void *data)
{
	struct netcheck_run *run = context;
	const struct prefix *prefix = data;
	run->lookup = NULL;
	if (prefix->length > 0)
		netcheck_nat64_prefix(run->core, &prefix->address, prefix->length, core_now(run));
	core_io_deadline(run->io, 0);
}

// ---- what the core is told ----

// Each of them has the core look again at once at what follows: the next deadline is now.
static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct netcheck_run *run = context;
	run->heard_ms = core_io_now().monotonic_ms;
	netcheck_receive(run->core, socket, source, data, size, core_now(run));
	core_io_deadline(run->io, 0);
}

static void icmp_error(void *context, unsigned socket, const struct udp_error *error)
{
	const struct netcheck_run *run = context;
	const struct netcheck_error told = {
		.socket = socket,
		.destination = error->destination,
		.from = error->from,
		.expired = error->expired,
		.no_route = error->no_route,
	};
	netcheck_unreachable(run->core, &told, core_now(run));
	core_io_deadline(run->io, 0);
}

static int begin_core(struct netcheck_run *run);

// Tells whether an answer by UDP may still be on its way: neither ICMP nor TCP has come back.
static bool may_be_slow(const struct netcheck_run *run, const struct netcheck_result *result)
{
	const struct netcheck_family *v4 = &result->families[0], *v6 = &result->families[1];

	return (v4->own.family != 0 || v6->own.family != 0) && v4->relay == NETCHECK_UNSEEN &&
	       v6->relay == NETCHECK_UNSEEN && run->tls.reached != NETCHECK_YES;
}

// Asks again on a slower clock, once the line is quiet. Returns the next deadline; 0: it cannot.
static uint64_t slow_down(struct netcheck_run *run, uint64_t now)
{
	const unsigned pace = netcheck_slowest(run->core) / FAST_MS + 1;

	if (now < run->heard_ms + QUIET_MS && now < run->begun_ms + SILENT_MS)
		return run->heard_ms + QUIET_MS;
	end_tls(run);
	run->pace = pace < PACE_MAX ? pace : PACE_MAX;
	return begin_core(run) == 0 ? now : 0;
}

static uint64_t tick(void *context)
{
	struct netcheck_run *run = context;
	struct netcheck_result result;

	if (run->finished)
		return ENDPOINT_NEVER;
	const uint64_t now = core_io_now().monotonic_ms;
	uint64_t next = netcheck_tick(run->core, now / run->pace);
	if (now >= run->tcp_at || (netcheck_done(run->core) && run->tcp_at != ENDPOINT_NEVER))
		call_if_silent(run);
	if (!netcheck_done(run->core))
		return next * run->pace < run->tcp_at ? next * run->pace : run->tcp_at;
	netcheck_result(run->core, &result);
	result.rtt_ms *= run->pace;
	if (!netcheck_heard(run->core) && now < run->begun_ms + SILENT_MS &&
		(run->stream != NULL || may_be_slow(run, &result)))
		return run->begun_ms + SILENT_MS;
	if (run->pace == 1 && netcheck_slowest(run->core) > SLOW_MS &&
		(next = slow_down(run, now)) != 0)
		return next;
	run->finished = true;
	if (result.relay.family == 0) {
		result.tls = run->tls;
		if (run->tls.reached == NETCHECK_YES)
			result.relay = run->config.relay[0];
		result.rtt_ms = run->tls_rtt_ms;
	}
	run->told(run->context, &result);
	return ENDPOINT_NEVER;
}

static const struct core_io_calls calls = {
	.receive = receive,
	.icmp_error = icmp_error,
	.tick = tick,
};

// ---- making and closing ----

// What a family's sockets send from: towards the relay, or to what a NAT64 would make of it.
static struct endpoint_transport find_own(const struct netcheck_config *config, uint8_t family)
{
	static const struct endpoint_transport nat64 = {6, {0, 0x64, 0xff, 0x9b}, 0};
	const struct endpoint_transport none = {0};
	for (size_t i = 0; i < config->address_count; i++)
		if (config->relay[i].family == family)
			return socket_address_source(&config->relay[i]);
	if (family == 4)
		return none;
	struct endpoint_transport to = nat64_address(&nat64, 96, &config->relay[0]);
	return socket_address_source(&to);
}

static int open_family(struct netcheck_run *run, unsigned family)
{
	struct endpoint_transport *own = &run->config.own[family];
	*own = find_own(&run->config, family == 0 ? 4 : 6);
	const struct udp_socket_options options = {.family = own->family, .probing = true};
	for (unsigned i = 0; i < NETCHECK_FAMILY_SOCKETS && own->family != 0; i++) {
		int number = core_io_open(
			run->io, (int)(family * NETCHECK_FAMILY_SOCKETS + i), &options);
		if (number < 0)
			return number;
		if (i == NETCHECK_MAPPING)
			own->port = core_io_port(run->io, (unsigned)number);
	}
	return 0;
}

// Puts a new core with new sockets in the place of what there is. Returns 0 or a negative errno.
static int begin_core(struct netcheck_run *run)
{
	const struct netcheck_output output = {run, send_packet};
	const struct prefix none = {0};
	struct netcheck *core;

	for (unsigned i = 0; run->core != NULL && i < NETCHECK_SOCKETS; i++)
		if (run->config.own[i / NETCHECK_FAMILY_SOCKETS].family != 0)
			core_io_close_socket(run->io, i);
	int result = open_family(run, 0);
	if (result == 0)
		result = open_family(run, 1);
	if (result == 0)
		result = netcheck_create(&core, &run->config, &output);
	if (result != 0)
		return result;
	netcheck_free(run->core);
	run->core = core;
	if (run->config.own[1].family != 0 && run->lookup == NULL)
		run->lookup = background_start(
			run->loop, &none, sizeof(none), look_up, on_looked_up, run);
	return 0;
}

int netcheck_run_start(struct netcheck_run **out, struct uv_loop_s *loop,
	const struct netcheck_config *config,
	void (*told)(void *context, const struct netcheck_result *result), void *context)
{
	*out = NULL;
	struct netcheck_run *run = calloc(1, sizeof(*run));
	if (run == NULL)
		return -ENOMEM;
	run->io = core_io_create(loop, &calls, run);
	if (run->io == NULL) {
		free(run);
		return -ENOMEM;
	}
	run->told = told;
	run->context = context;
	run->loop = loop;
	run->config = *config;
	run->config.random = NULL;
	run->tcp_at = core_io_now().monotonic_ms + TCP_AFTER_MS;
	run->begun_ms = core_io_now().monotonic_ms;
	run->pace = 1;
	const int result = config->address_count == 0 ? -EINVAL : begin_core(run);
	if (result != 0) {
		netcheck_run_close(run);
		return result;
	}
	core_io_deadline(run->io, 0);
	*out = run;
	return 0;
}

static void on_closed(void *context)
{
	struct netcheck_run *run = context;
	netcheck_free(run->core);
	free(run);
}

static void on_call_closed(uv_handle_t *handle)
{
	core_io_release(((struct netcheck_run *)handle->data)->io);
}

void netcheck_run_close(struct netcheck_run *run)
{
	if (run->lookup != NULL)
		background_abandon(run->lookup);
	if (run->stream != NULL)
		relay_stream_close(run->stream);
	core_io_close(run->io, on_closed);
	for (unsigned i = 0; i < TCP_CALLS; i++)
		if (run->calls[i].open)
			uv_close((uv_handle_t *)&run->calls[i].tcp, on_call_closed);
}
