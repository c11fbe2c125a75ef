// SPDX-License-Identifier: BSD-3-Clause
// Reads a request: finds its route, collects or streams its body, and runs the route's check.
#include "services/http_private.h"

#include "edge/page.h"
#include "services/control_link.h"
#include "services/server.h"
#include "services/store/site.h"
#include "services/test_page.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FIRST_ROOM = 4096 };

const char *exchange_header(const struct exchange *exchange, const char *name)
{
	if (!exchange->connection)
		return strcmp(name, MHD_HTTP_HEADER_CONTENT_RANGE) == 0 ? exchange->range : NULL;
	return MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND, name);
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
	if (!has_waited && !http_reserve_room(http, exchange, stream->room))
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	else if (!has_waited && stream->begin)
		stream->begin(exchange->server, exchange);
	exchange->waits_to_begin = exchange->step != NULL;
	if (exchange_start_step(exchange))
		return MHD_YES;
	// A client that does not ask first sends its body anyway. If the connection were closed
	// meanwhile, it might not see the answer.
	return exchange->status && exchange_header(exchange, MHD_HTTP_HEADER_EXPECT)
		       ? exchange_refuse_early(exchange)
		       : MHD_YES;
}

static enum MHD_Result begin(struct http *http, struct MHD_Connection *connection, const char *path,
	const char *method, void **own)
{
	const struct route *route = is_for(&http_preflight, method, path)
					    ? &http_preflight
					    : route_find(http_settings(http)->routes, method, path);
	const char *length = MHD_lookup_connection_value(
		connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_LENGTH);
	struct exchange *exchange = calloc(1, sizeof(*exchange));
	if (!exchange)
		return MHD_NO;
	exchange->server = http_settings(http)->server;
	exchange->connection = connection;
	exchange->flow = http_answer_flow(connection);
	exchange->route = route;
	exchange->source = http_connection_source(connection);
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
	return exchange->status ? exchange_refuse_early(exchange) : MHD_YES;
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

static void collect(struct http *http, struct exchange *exchange, const char *data, size_t size)
{
	if (exchange->size + size > exchange->room) {
		size_t room = exchange->room ? exchange->room : FIRST_ROOM;
		while (room < exchange->size + size)
			room *= 2;
		uint8_t *body = http_reserve_room(http, exchange, room - exchange->room)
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
	} else if (stream->keeps_body && !http_reserve_room(http, exchange, size)) {
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	} else {
		exchange->size += size;
		stream->take(exchange->server, exchange, (const uint8_t *)data, size);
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
		if (exchange_start_step(exchange))
			break;
	}
	return MHD_YES;
}

enum MHD_Result http_request_handle(void *context, struct MHD_Connection *connection,
	const char *path, const char *method, const char *version, const char *data, size_t *size,
	void **own)
{
	struct http *http = context;
	struct exchange *exchange = *own;
	(void)version;
	if (!exchange && test_page_is_requested(method, path) &&
		pacer_try_charge(control_link_pacer(http_settings(http)->server->control),
			front_page_length))
		return test_page_send(connection) ? MHD_YES : MHD_NO;
	if (!exchange)
		return begin(http, connection, path, method, own);
	if (exchange->waits_to_begin)
		return begin_stream(http, exchange);
	if (*size > 0)
		return take_body(http, exchange, data, size);
	if (!exchange->status)
		exchange->route->check(exchange->server, exchange);
	if (exchange_start_step(exchange))
		return MHD_YES;
	if (!exchange->status && http_hand_over(http, exchange))
		return MHD_YES;
	if (!exchange->status)
		exchange->status = MHD_HTTP_SERVICE_UNAVAILABLE;
	return exchange_respond(exchange);
}

void http_request_end(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_RequestTerminationCode code)
{
	struct http *http = context;
	struct exchange *exchange = *own;
	(void)connection, (void)code;
	if (!exchange)
		return;
	if (exchange->transfer || exchange->forward)
		exchange->route->stream->end(exchange);
	http_release_room(http, exchange, exchange->room);
	free(exchange->body);
	free(exchange->answer);
	free(exchange);
	*own = NULL;
}
