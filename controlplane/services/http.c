// SPDX-License-Identifier: BSD-3-Clause
// See http.h.
#include "controlplane/services/http.h"

#include "controlplane/front/page.h"
#include "controlplane/services/acceptor.h"
#include "controlplane/services/desk.h"
#include "controlplane/services/greetings.h"
#include "controlplane/services/server.h"
#include "controlplane/services/shards.h"
#include "controlplane/services/store/site.h"
#include "controlplane/services/test_page.h"
#include "lib/wire/native.h"
#include "lib/wire/services.h"

#include <microhttpd.h>
#include <sodium.h>
#include <uv.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
	SOURCE_CONNECTIONS = 2048, // of one source network
	SOURCES = 1 << 16,
	SILENT_S = 30,
	BODIES_MAX = 256 << 20, // bytes of all requests that are not answered
	SOURCE_BODIES = BODIES_MAX / 4,
	FIRST_ROOM = 4096,
	HEAD_SIZE = 300, // about what an answer's headers and its first packet take
};

struct http {
	struct http_config config;
	struct shards *secure, *tunnels; // with TLS and without
	struct acceptor *acceptor;       // NULL: there is no listener
	uv_async_t wake;
	pthread_mutex_t lock; // of what follows
	struct exchange *first, **last;
	bool draining;
	atomic_size_t bodies;
	_Atomic uint64_t refusals;
	struct greetings *greetings;
	uint8_t key[crypto_shorthash_KEYBYTES];
	struct source {
		atomic_uint connections, bodies;
	} sources[SOURCES]; // networks that share a place share the limits
};

// ---- limits ----

static struct source *place_of(struct http *http, uint64_t source)
{
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, (const uint8_t *)&source, sizeof(source), http->key);
	return &http->sources[hash % SOURCES];
}

static void release_room(struct http *http, struct exchange *exchange, size_t bytes)
{
	atomic_fetch_sub(&http->bodies, bytes);
	atomic_fetch_sub(&place_of(http, exchange->source)->bodies, (unsigned)bytes);
	exchange->room -= bytes;
}

// Counts more memory for a request. Returns false if the relay or the source network has too much.
static bool reserve_room(struct http *http, struct exchange *exchange, size_t bytes)
{
	const size_t all = atomic_fetch_add(&http->bodies, bytes);
	const size_t own =
		atomic_fetch_add(&place_of(http, exchange->source)->bodies, (unsigned)bytes);
	exchange->room += bytes;
	if (all + bytes <= BODIES_MAX && own + bytes <= SOURCE_BODIES)
		return true;
	release_room(http, exchange, bytes);
	http->refusals++;
	return false;
}

// Counts bytes of a body. Returns false if they are late: single bytes must not hold memory for
// ever.
static bool keeps_pace(struct exchange *exchange, size_t size)
{
	const time_t now = time(NULL);
	if (now > exchange->block_time + HTTP_BLOCK_S)
		return false;
	if (exchange->block_size + size >= SERVICES_BLOCK_SIZE)
		exchange->block_time = now;
	exchange->block_size = (exchange->block_size + size) % SERVICES_BLOCK_SIZE;
	return true;
}

// ---- steps that wait for Ceph ----

static void run_step(void *context)
{
	struct exchange *exchange = context;
	void (*step)(struct exchange *) = exchange->step;
	exchange->step = NULL;
	step(exchange);
}

static void step_done(void *context, int result)
{
	struct exchange *exchange = context;
	exchange->step = NULL;
	if (result != 0 && !exchange->status)
		server_refuse_store(exchange->server, exchange, result);
	else if (result != 0)
		exchange->read = NULL; // the answer has begun, so the connection ends
	shards_resume(exchange->connection);
}

void exchange_defer(struct exchange *exchange, void (*step)(struct exchange *exchange))
{
	if (exchange->connection && site_has(exchange->server->store))
		exchange->step = step;
	else
		step(exchange);
}

// Starts the step that a route has deferred. Returns true if the connection waits for it.
static bool start_step(struct exchange *exchange)
{
	if (!exchange->step)
		return false;
	MHD_suspend_connection(exchange->connection);
	const int result = site_defer(exchange->server->store, run_step, step_done, exchange);
	if (result != 0)
		step_done(exchange, result);
	return true;
}

// ---- answering ----

void exchange_answer(struct exchange *exchange, unsigned status, uint8_t *bytes, size_t size)
{
	exchange->answer = bytes;
	exchange->answer_size = size;
	exchange->status = status;
	if (exchange->answered)
		exchange->answered(exchange);
	else if (exchange->on_loop)
		shards_resume(exchange->connection); // and may be gone at once
}

const char *exchange_header(const struct exchange *exchange, const char *name)
{
	if (!exchange->connection)
		return strcmp(name, MHD_HTTP_HEADER_CONTENT_RANGE) == 0 ? exchange->range : NULL;
	return MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND, name);
}

// What the HTTP server itself refuses.
static void give_reason(struct exchange *exchange)
{
	const struct services_error error = {
		.reason = exchange->status == MHD_HTTP_NOT_FOUND ? SERVICES_NOT_FOUND
			  : exchange->status == MHD_HTTP_CONTENT_TOO_LARGE
				  ? SERVICES_WRONG_SIZE
				  : (uint16_t)NATIVE_REFUSED_DRAINING,
	};
	exchange->answer = malloc(SERVICES_ERROR_SIZE);
	if (exchange->answer)
		exchange->answer_size =
			services_error_build(exchange->answer, SERVICES_ERROR_SIZE, &error);
}

static void pause_answer(void *connection)
{
	MHD_suspend_connection(connection);
}

static void resume_answer(void *connection)
{
	shards_resume(connection);
}

static ssize_t read_buffer(struct exchange *exchange, size_t at, uint8_t *out, size_t room)
{
	memcpy(out, exchange->answer + at, room);
	return (ssize_t)room;
}

// Charges the head and a small body. A larger body is charged as it is read. Returns false if the
// connection waits.
static bool pace_head(struct exchange *exchange)
{
	struct pacer *pacer = desk_pacer(exchange->server->desk);
	if (pacer->rate != 0 && exchange->answer && HEAD_SIZE + exchange->answer_size > PACER_LEAST)
		exchange->read = read_buffer;
	const size_t size = HEAD_SIZE + (exchange->read ? 0 : exchange->answer_size);
	if (pacer_allow(pacer, &exchange->flow, size) == 0)
		return false;
	pacer_use(&exchange->flow, size);
	return true;
}

static ssize_t read_answer(void *context, uint64_t at, char *out, size_t room)
{
	struct exchange *exchange = context;
	const size_t left = exchange->answer_size - at;
	room = pacer_allow(
		desk_pacer(exchange->server->desk), &exchange->flow, left < room ? left : room);
	if (room == 0)
		return 0;
	const ssize_t size =
		exchange->read ? exchange->read(exchange, at, (uint8_t *)out, room) : -1;
	if (size == 0 && start_step(exchange))
		return 0;
	if (size <= 0)
		return MHD_CONTENT_READER_END_WITH_ERROR;
	pacer_use(&exchange->flow, (size_t)size);
	return size;
}

static struct MHD_Response *make_response(struct exchange *exchange)
{
	if (exchange->read)
		return MHD_create_response_from_callback(
			exchange->answer_size, SERVICES_BLOCK_SIZE, read_answer, exchange, NULL);
	if (!exchange->answer && exchange->status >= MHD_HTTP_BAD_REQUEST)
		give_reason(exchange);
	struct MHD_Response *response = MHD_create_response_from_buffer(
		exchange->answer_size, exchange->answer, MHD_RESPMEM_MUST_FREE);
	if (response)
		exchange->answer = NULL;
	return response;
}

static bool has_tls(struct MHD_Connection *connection)
{
	return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION) != NULL;
}

// Admits pages of any origin. No request has ambient authority, such as a cookie of the browser.
static void allow_origins(struct MHD_Response *response, bool is_preflight)
{
	MHD_add_response_header(response, "Access-Control-Allow-Origin", "*");
	if (!is_preflight)
		return;
	MHD_add_response_header(response, "Access-Control-Allow-Methods", "GET, POST, PUT, DELETE");
	MHD_add_response_header(
		response, "Access-Control-Allow-Headers", "Content-Range, Content-Type, Range");
	MHD_add_response_header(response, "Access-Control-Max-Age", "7200");
}

static void check_preflight(const struct server *server, struct exchange *exchange)
{
	(void)server;
	exchange_answer(exchange, MHD_HTTP_NO_CONTENT, NULL, 0);
}

static const struct route preflight = {
	.method = "OPTIONS", .path = "/v1/", .check = check_preflight};

static enum MHD_Result respond(struct exchange *exchange)
{
	char seconds[16];
	struct MHD_Response *response = make_response(exchange);
	if (!response)
		return MHD_NO;
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/octet-stream");
	MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	if (!has_tls(exchange->connection))
		allow_origins(response, exchange->route == &preflight);
	if (exchange->content_range[0])
		MHD_add_response_header(
			response, MHD_HTTP_HEADER_CONTENT_RANGE, exchange->content_range);
	if (exchange->retry_ms) {
		snprintf(seconds, sizeof(seconds), "%u", (exchange->retry_ms + 999) / 1000);
		MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, seconds);
	}
	enum MHD_Result result =
		MHD_queue_response(exchange->connection, exchange->status, response);
	MHD_destroy_response(response);
	return result;
}

// Refuses a request before its body has come, without a wait for the pacer.
static enum MHD_Result refuse_early(struct exchange *exchange)
{
	pacer_charge(desk_pacer(exchange->server->desk), HEAD_SIZE);
	return respond(exchange);
}

static void ended(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_RequestTerminationCode code)
{
	struct http *http = context;
	struct exchange *exchange = *own;
	(void)connection, (void)code;
	if (!exchange)
		return;
	if (exchange->transfer || exchange->forward)
		exchange->route->stream->end(exchange);
	release_room(http, exchange, exchange->room);
	free(exchange->body);
	free(exchange->answer);
	free(exchange);
	*own = NULL;
}

// ---- asking ----

static uint64_t source_of(const struct sockaddr *address)
{
	uint8_t bytes[8] = {0};
	uint64_t source;
	if (address && address->sa_family == AF_INET) {
		bytes[0] = 4;
		memcpy(bytes + 1, &((const struct sockaddr_in *)address)->sin_addr, 3);
	} else if (address && address->sa_family == AF_INET6) {
		const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;
		const bool mapped = IN6_IS_ADDR_V4MAPPED(six);
		bytes[0] = mapped ? 4 : 6;
		memcpy(bytes + 1, six->s6_addr + (mapped ? 12 : 0), mapped ? 3 : 7);
	}
	memcpy(&source, bytes, sizeof(source));
	return source;
}

static const struct sockaddr *address_of(struct MHD_Connection *connection)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	return info ? info->client_addr : NULL;
}

static bool is_for(const struct route *route, const char *method, const char *path)
{
	const size_t size = strlen(route->path);
	return strcmp(route->method, method) == 0 &&
	       (route->path[size - 1] == '/' ? strncmp(route->path, path, size)
					     : strcmp(route->path, path)) == 0;
}

const struct route *route_find(const struct route *routes, const char *method, const char *path)
{
	const struct route *route = routes;
	while (route->method && !is_for(route, method, path))
		route++;
	return route;
}

// Runs again when the connection has waited for the route's first step.
static enum MHD_Result begin_stream(struct http *http, struct exchange *exchange)
{
	const struct route_stream *stream = exchange->route->stream;
	const bool has_waited = exchange->waits_to_begin;
	if (!has_waited && !reserve_room(http, exchange, stream->room))
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	else if (!has_waited && stream->begin)
		stream->begin(http->config.server, exchange);
	exchange->waits_to_begin = exchange->step != NULL;
	if (start_step(exchange))
		return MHD_YES;
	// A client that does not ask first sends its body anyway. If the connection were closed
	// meanwhile, it might not see the answer.
	return exchange->status && exchange_header(exchange, MHD_HTTP_HEADER_EXPECT)
		       ? refuse_early(exchange)
		       : MHD_YES;
}

static enum MHD_Result begin(struct http *http, struct MHD_Connection *connection, const char *path,
	const char *method, void **own)
{
	const struct route *route = is_for(&preflight, method, path)
					    ? &preflight
					    : route_find(http->config.routes, method, path);
	const char *length = MHD_lookup_connection_value(
		connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_LENGTH);
	struct exchange *exchange = calloc(1, sizeof(*exchange));
	if (!exchange)
		return MHD_NO;
	exchange->server = http->config.server;
	exchange->connection = connection;
	exchange->flow = (struct pacer_flow){
		.pause = pause_answer, .resume = resume_answer, .context = connection};
	exchange->route = route;
	exchange->source = source_of(address_of(connection));
	exchange->path = path;
	exchange->length = length ? strtoull(length, NULL, 10) : 0;
	exchange->block_time = time(NULL);
	exchange->body = malloc(1); // of an empty body
	*own = exchange;
	if (!exchange->body)
		return MHD_NO;
	if (!route->method)
		exchange->status = test_page_is_requested(method, path)
					   ? MHD_HTTP_SERVICE_UNAVAILABLE
					   : MHD_HTTP_NOT_FOUND;
	else if (exchange->length > route->most)
		exchange->status = MHD_HTTP_CONTENT_TOO_LARGE;
	else if (site_doubts_clock(exchange->server->store))
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	else if (route->stream)
		return begin_stream(http, exchange);
	// The body of what is refused is not waited for.
	return exchange->status ? refuse_early(exchange) : MHD_YES;
}

static void collect(struct http *http, struct exchange *exchange, const char *data, size_t size)
{
	if (exchange->size + size > exchange->room) {
		size_t room = exchange->room ? exchange->room : FIRST_ROOM;
		while (room < exchange->size + size)
			room *= 2;
		uint8_t *body = reserve_room(http, exchange, room - exchange->room)
					? realloc(exchange->body, room)
					: NULL;
		if (!body) {
			exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
			return;
		}
		exchange->body = body;
	}
	memcpy(exchange->body + exchange->size, data, size);
	exchange->size += size;
}

static void take(struct http *http, struct exchange *exchange, const char *data, size_t size)
{
	const struct route_stream *stream = exchange->route->stream;
	if (exchange->status)
		return;
	if (size > exchange->route->most - exchange->size) {
		exchange->status = MHD_HTTP_CONTENT_TOO_LARGE;
	} else if (!stream) {
		collect(http, exchange, data, size);
	} else if (stream->keeps_body && !reserve_room(http, exchange, size)) {
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	} else {
		exchange->size += size;
		stream->take(http->config.server, exchange, (const uint8_t *)data, size);
	}
}

// Passes the bytes on block by block, and leaves in *size those that wait for a step.
static enum MHD_Result take_body(
	struct http *http, struct exchange *exchange, const char *data, size_t *size)
{
	while (*size > 0) {
		const size_t room = SERVICES_BLOCK_SIZE - exchange->size % SERVICES_BLOCK_SIZE;
		const size_t part = *size < room ? *size : room;
		if (!keeps_pace(exchange, part))
			return MHD_NO;
		take(http, exchange, data, part);
		data += part;
		*size -= part;
		if (start_step(exchange))
			break;
	}
	return MHD_YES;
}

// Hands it to the loop. False: nothing is taken any more.
static bool hand_over(struct http *http, struct exchange *exchange)
{
	pthread_mutex_lock(&http->lock);
	const bool taken = !http->draining;
	if (taken) {
		exchange->on_loop = true;
		MHD_suspend_connection(exchange->connection);
		*http->last = exchange;
		http->last = &exchange->next;
	}
	pthread_mutex_unlock(&http->lock);
	if (taken)
		uv_async_send(&http->wake);
	return taken;
}

static enum MHD_Result handle(void *context, struct MHD_Connection *connection, const char *path,
	const char *method, const char *version, const char *data, size_t *size, void **own)
{
	struct http *http = context;
	struct exchange *exchange = *own;
	(void)version;
	if (!exchange && test_page_is_requested(method, path) &&
		pacer_take(desk_pacer(http->config.server->desk), front_page_length))
		return test_page_send(connection) ? MHD_YES : MHD_NO;
	if (!exchange)
		return begin(http, connection, path, method, own);
	if (exchange->waits_to_begin)
		return begin_stream(http, exchange);
	if (*size > 0)
		return take_body(http, exchange, data, size);
	if (!exchange->status)
		exchange->route->check(http->config.server, exchange);
	if (start_step(exchange))
		return MHD_YES;
	if (!exchange->status && hand_over(http, exchange))
		return MHD_YES;
	if (!exchange->status)
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	return pace_head(exchange) ? respond(exchange) : MHD_YES;
}

// ---- connections ----

// One network cannot keep out the others.
static enum MHD_Result admits(void *context, const struct sockaddr *address, socklen_t size)
{
	struct http *http = context;
	(void)size;
	if (place_of(http, source_of(address))->connections < SOURCE_CONNECTIONS)
		return MHD_YES;
	http->refusals++;
	return MHD_NO;
}

struct visitor {
	atomic_uint *place;
	bool has_tls;
	struct greeting greeting;
};

static void count(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_ConnectionNotificationCode what)
{
	struct http *http = context;
	struct visitor *visitor = *own;
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		*own = visitor = malloc(sizeof(*visitor));
		if (!visitor) {
			shutdown(MHD_get_connection_info(
					 connection, MHD_CONNECTION_INFO_CONNECTION_FD)
					 ->connect_fd,
				SHUT_RDWR);
			return;
		}
		visitor->place = &place_of(http, source_of(address_of(connection)))->connections;
		atomic_fetch_add(visitor->place, 1);
		visitor->has_tls = has_tls(connection);
		if (visitor->has_tls)
			greeting_begin(http->greetings, &visitor->greeting, connection);
	} else if (visitor) {
		if (visitor->has_tls)
			greeting_end(&visitor->greeting);
		atomic_fetch_sub(visitor->place, 1);
		free(visitor);
		*own = NULL;
	}
}

// ---- the loop's side ----

static struct exchange *take_queue(struct http *http, bool drain)
{
	pthread_mutex_lock(&http->lock);
	struct exchange *first = http->first;
	http->first = NULL;
	http->last = &http->first;
	http->draining |= drain;
	pthread_mutex_unlock(&http->lock);
	return first;
}

static void on_wake(uv_async_t *wake)
{
	struct http *http = wake->data;
	for (struct exchange *next, *one = take_queue(http, false); one; one = next) {
		next = one->next;
		one->route->run(http->config.server, one);
	}
}

unsigned http_connections(const struct http *http)
{
	return shards_count(http->secure) + shards_count(http->tunnels);
}

uint64_t http_refusals(const struct http *http)
{
	return http->refusals;
}

void http_drain(struct http *http)
{
	pacer_bypass(desk_pacer(http->config.server->desk), true);
	for (struct exchange *next, *one = take_queue(http, true); one; one = next) {
		next = one->next;
		exchange_answer(one, MHD_HTTP_SERVICE_UNAVAILABLE, NULL, 0);
	}
}

// ---- life ----

static int open_shards(struct http *http, bool tls, struct shards **out)
{
	const struct shards_config config = {
		.certificate = tls ? http->config.certificate : NULL,
		.key = tls ? http->config.key : NULL,
		.silent_s = SILENT_S,
		.admits = admits,
		.notify = count,
		.handle = handle,
		.ended = ended,
		.context = http,
	};
	return shards_open(&config, out);
}

static void on_accepted(void *http, int fd)
{
	http_add(http, fd, &(struct net_address){0}, false);
}

static socklen_t socket_address(const struct net_endpoint *place, struct sockaddr_storage *out)
{
	struct sockaddr_in *four = (struct sockaddr_in *)out;
	struct sockaddr_in6 *six = (struct sockaddr_in6 *)out;
	*out = (struct sockaddr_storage){0};
	if (place->address.family == NET_IPV4) {
		four->sin_family = AF_INET;
		four->sin_port = htons(place->port);
		memcpy(&four->sin_addr, place->address.bytes, 4);
		return sizeof(*four);
	}
	six->sin6_family = AF_INET6;
	six->sin6_port = htons(place->port);
	memcpy(&six->sin6_addr, place->address.bytes, 16);
	return sizeof(*six);
}

uint64_t http_source(const struct net_address *address)
{
	struct sockaddr_storage storage;
	socket_address(&(struct net_endpoint){.address = *address}, &storage);
	return source_of((const struct sockaddr *)&storage);
}

int http_open(const struct http_config *config, struct http **out)
{
	struct sockaddr_storage address;
	struct http *http = calloc(1, sizeof(*http));
	if (!http)
		return -ENOMEM;
	http->config = *config;
	http->last = &http->first;
	pthread_mutex_init(&http->lock, NULL);
	randombytes_buf(http->key, sizeof(http->key));
	uv_async_init(config->loop, &http->wake, on_wake);
	http->wake.data = http;
	socket_address(&config->listen, &address);
	int result = greetings_open(
		config->loop, desk_pacer(config->server->desk), SILENT_S, &http->greetings);
	if (result == 0)
		result = open_shards(http, true, &http->secure);
	if (result == 0)
		result = open_shards(http, false, &http->tunnels);
	if (result == 0 && config->listen.port)
		result = acceptor_open(config->loop, &address, on_accepted, http, &http->acceptor);
	if (result != 0) {
		http_close(http);
		return result;
	}
	*out = http;
	return 0;
}

void http_add(struct http *http, int fd, const struct net_address *client, bool is_tunnel)
{
	struct net_endpoint named = {.address = *client};
	struct sockaddr_storage address;
	socklen_t size = client->family ? socket_address(&named, &address) : sizeof(address);
	const int on = 1;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (!client->family && getpeername(fd, (struct sockaddr *)&address, &size) != 0)
		close(fd);
	else if (shards_add(is_tunnel ? http->tunnels : http->secure, fd, &address, size) != 0)
		http->refusals++;
	sodium_memzero(&address, sizeof(address));
	sodium_memzero(&named, sizeof(named));
}

static void on_closed(uv_handle_t *handle)
{
	struct http *http = handle->data;
	pthread_mutex_destroy(&http->lock);
	free(http);
}

void http_close(struct http *http)
{
	if (http->greetings)
		greetings_let_go(http->greetings);
	acceptor_close(http->acceptor);
	shards_close(http->secure);
	shards_close(http->tunnels);
	if (http->greetings)
		greetings_close(http->greetings);
	pacer_bypass(desk_pacer(http->config.server->desk), false);
	uv_close((uv_handle_t *)&http->wake, on_closed);
}
