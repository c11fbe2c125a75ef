// SPDX-License-Identifier: BSD-3-Clause
// See unseal.h.
#include "services/unseal.h"

#include "services/control_link.h"
#include "services/store/site.h"

#include <sodium.h>
#include <uv.h>

#include <stdlib.h>
#include <string.h>

struct job {
	struct exchange exchange; // first: `answered` casts it
	uv_work_t work;
	struct sealed_key key; // a copy, because the loop replaces it
	struct hpke_context keys;
	const uint8_t *sealed;
	size_t size;
	uint8_t *plain;
	bool is_open;
	unseal_done done;
	void *context;
};

static void check(struct exchange *exchange, const struct services_head *head)
{
	const struct server *server = exchange->server;
	const struct route *route = route_find(server_routes, head->method, head->path);
	exchange->route = route;
	exchange->path = head->path;
	exchange->range = head->range[0] ? head->range : NULL;
	if (!route->is_forwarded)
		server_refuse(server, exchange, 404, SERVICES_NOT_FOUND, 0);
	else if (exchange->size > route->most)
		server_refuse(server, exchange, 413, SERVICES_WRONG_SIZE, 0);
	else if (route->stream)
		route->stream->begin(server, exchange);
	if (!exchange->status && route->stream)
		route->stream->take(server, exchange, exchange->body, exchange->size);
	if (!exchange->status)
		route->check(server, exchange);
}

static void open_and_check(uv_work_t *work)
{
	enum { OVERHEAD = SEALED_REQUEST_OVERHEAD + SERVICES_HEAD_SIZE };
	struct job *job = work->data;
	struct exchange *exchange = &job->exchange;
	struct services_head head;
	job->is_open =
		sealed_request_open(&job->keys, &job->key, job->sealed, job->size, job->plain) == 0;
	if (!job->is_open)
		return;
	if (job->size == SEALED_GREETING_SIZE) {
		credit_check_node(exchange->server, exchange);
	} else if (job->size < OVERHEAD ||
		   services_head_parse(job->plain, SERVICES_HEAD_SIZE, &head) != 0) {
		server_refuse(exchange->server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	} else {
		exchange->body = job->plain + SERVICES_HEAD_SIZE;
		exchange->size = exchange->length = job->size - OVERHEAD;
		check(exchange, &head);
	}
}

static size_t write_answer(const struct job *job, uint8_t out[static SERVICES_FORWARDED_MAX])
{
	const struct exchange *exchange = &job->exchange;
	uint8_t sealed[sizeof(job->key.certificate) + SEALED_ANSWER_OVERHEAD + SEALED_BODY_MAX],
		pass[SERVICES_CREDIT_SIZE];
	const size_t at = job->size == SEALED_GREETING_SIZE ? sizeof(job->key.certificate) : 0;
	struct services_forwarded answer = {.cost = exchange->cost,
		.pass = pass,
		.tls_key = exchange->server->tls->hash,
		.sealed = sealed};
	credit_make_pass(exchange->server, exchange->source, pass);
	memcpy(sealed, &job->key.certificate, at);
	if (job->is_open && sealed_answer_seal(&job->keys, exchange->status, exchange->answer,
				    exchange->answer_size, sealed + at) == 0)
		answer.size = (uint32_t)(at + SEALED_ANSWER_OVERHEAD + exchange->answer_size);
	return services_forwarded_build(out, SERVICES_FORWARDED_MAX, &answer);
}

static void answered(struct exchange *exchange)
{
	struct job *job = (struct job *)exchange;
	uint8_t *answer = malloc(SERVICES_FORWARDED_MAX);
	if (exchange->transfer || exchange->forward)
		exchange->route->stream->end(exchange);
	job->done(job->context, answer, answer ? write_answer(job, answer) : 0);
	free(exchange->answer);
	free(job->plain);
	sodium_memzero(job, sizeof(*job));
	free(job);
}

static void checked(uv_work_t *work, int status)
{
	struct job *job = work->data;
	struct exchange *exchange = &job->exchange;
	(void)status;
	exchange->answered = answered;
	if (!job->is_open || exchange->status)
		answered(exchange);
	else
		exchange->route->run(exchange->server, exchange);
}

unsigned unseal_begin(struct server *server, uint64_t source, const uint8_t *request, size_t size,
	unseal_done done, void *context)
{
	const struct sealed_key *key = control_link_sealing_key(server->control);
	struct services_forward head;
	if (size < SERVICES_FORWARD_SIZE ||
		services_forward_parse(request, SERVICES_FORWARD_SIZE, &head) != 0 ||
		head.hops == 0)
		return NATIVE_REFUSED_MALFORMED;
	struct job *job = malloc(sizeof(*job));
	uint8_t *plain = malloc(size);
	if (!key || !job || !plain || site_doubts_clock(server->store)) {
		free(job);
		free(plain);
		return NATIVE_REFUSED_BUSY;
	}
	*job = (struct job){.exchange = {.server = server, .source = source, .hops = head.hops},
		.work.data = job,
		.key = *key,
		.sealed = request + SERVICES_FORWARD_SIZE,
		.size = size - SERVICES_FORWARD_SIZE,
		.plain = plain,
		.done = done,
		.context = context};
	server_count(server, SERVICES_COUNT_sealed_requests);
	uv_queue_work(server->loop, &job->work, open_and_check, checked);
	return 0;
}
