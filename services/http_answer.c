// SPDX-License-Identifier: BSD-3-Clause
// Sends the answer to a request at the pacer's rate, and runs the steps that it waits for.
#include "services/http_private.h"

#include "services/control_link.h"
#include "services/server.h"
#include "services/shards.h"
#include "services/store/site.h"
#include "lib/wire/native.h"
#include "lib/wire/services.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HEAD_SIZE = 300 }; // about what an answer's headers and its first packet take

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
	if (exchange->connection && site_store_is_ceph(exchange->server->store))
		exchange->step = step;
	else
		step(exchange);
}

bool exchange_start_step(struct exchange *exchange)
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

struct pacer_flow http_answer_flow(struct MHD_Connection *connection)
{
	return (struct pacer_flow){
		.pause = pause_answer, .resume = resume_answer, .context = connection};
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
	struct pacer *pacer = control_link_pacer(exchange->server->control);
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
	room = pacer_allow(control_link_pacer(exchange->server->control), &exchange->flow,
		left < room ? left : room);
	if (room == 0)
		return 0;
	const ssize_t size =
		exchange->read ? exchange->read(exchange, at, (uint8_t *)out, room) : -1;
	if (size == 0 && exchange_start_step(exchange))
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

const struct route http_preflight = {.method = "OPTIONS", .path = "/v1/", .check = check_preflight};

static void add_address(
	struct MHD_Response *response, const char *name, const struct net_address *address)
{
	char text[INET6_ADDRSTRLEN];
	if (address->family && inet_ntop(address->family == NET_IPV6 ? AF_INET6 : AF_INET,
				       address->bytes, text, sizeof(text)))
		MHD_add_response_header(response, name, text);
}

// Names the site's entrance in the client's address family, which the source's first byte tells.
static void name_entrance(const struct exchange *exchange, struct MHD_Response *response)
{
	const bool is_ipv6 = *(const uint8_t *)&exchange->source == 6;
	if (!exchange->server->entrances[is_ipv6].family)
		return;
	add_address(response, SERVICES_ENTRANCE_HEADER, &exchange->server->entrances[is_ipv6]);
	add_address(response, SERVICES_MACHINE_HEADER, &exchange->server->own[is_ipv6]);
	MHD_add_response_header(
		response, "Access-Control-Expose-Headers", SERVICES_ENTRANCE_HEADER);
}

static enum MHD_Result respond(struct exchange *exchange)
{
	char seconds[16];
	struct MHD_Response *response = make_response(exchange);
	if (!response)
		return MHD_NO;
	MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/octet-stream");
	MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	if (!http_has_tls(exchange->connection))
		allow_origins(response, exchange->route == &http_preflight);
	if (exchange->route && exchange->route->check == credit_check_node)
		name_entrance(exchange, response);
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

enum MHD_Result exchange_respond(struct exchange *exchange)
{
	return pace_head(exchange) ? respond(exchange) : MHD_YES;
}

enum MHD_Result exchange_refuse_early(struct exchange *exchange)
{
	pacer_charge(control_link_pacer(exchange->server->control), HEAD_SIZE);
	return respond(exchange);
}
