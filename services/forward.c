// SPDX-License-Identifier: BSD-3-Clause
// POST /v1/forward: passes a sealed request on to another relay, and returns the sealed answer. A
// small one goes as FORWARD messages through the trunk. A large one goes by TCP while it still
// arrives, so that both links work at once, and through the trunk if TCP fails. An HTTPS route
// takes both.
//
// A thread of the HTTP server appends the body and posts its progress to the loop. The loop does
// all else, and frees a forward after its exchange has ended.
#include "services/server.h"

#include "services/bulk.h"
#include "services/control_link.h"
#include "services/forward_flow.h"

#include <sys/queue.h>

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum {
	LARGE = SERVICES_BLOCK_SIZE + 1024, // the smallest piece of a file takes the trunk
	STRIDE = 128 << 10,                 // bytes between two posts of progress
	SLOW = 2 << 20, // TCP that cannot move less than this in time is of no use
	TICK_MS = 20,
	PATIENCE_MS = 24000, // after the last byte; a client waits for 30 s
	HOP_MS = 3000,       // a middle relay gives up earlier
	ROUTE_MS = 3500,     // for a small request; a site's store gives up after 2 s
	BUSY_MS = 60000,
	CHAINS = 1 << 14,
};

struct forward {
	uint8_t *bytes;
	size_t size;
	// The HTTP server's.
	size_t filled;
	uint32_t posted_s;
	// Under the lock.
	STAILQ_ENTRY(forward) posted;
	size_t posted_size;
	bool is_posted, has_ended;
	// The loop's.
	LIST_ENTRY(forward) entry, chained;
	uint8_t relay[SERVICES_RELAY_ID_SIZE];
	struct exchange outcome;  // without a connection: is charged, and holds an early answer
	struct exchange *waiting; // NULL: the body is not whole yet
	uint64_t until_ms, https_route_until_ms;
	bool is_active, by_trunk, may_take_https_route;
	struct bulk_request bulk;
	struct forward_flow flow;
};

struct forwards {
	pthread_mutex_t lock;
	STAILQ_HEAD(posts, forward) posts;
	uv_async_t wake;
	uv_timer_t timer;
	LIST_HEAD(actives, forward) active;
	struct actives chains[CHAINS]; // those in a trunk, by their random transaction ids
	struct bulk *bulk;
	bool drains;
	unsigned closed; // handles
};

// ---- on a thread of the HTTP server ----

static void post(struct forward *forward, bool has_ended)
{
	struct forwards *all = forward->outcome.server->forwards;
	pthread_mutex_lock(&all->lock);
	forward->posted_size = forward->filled;
	forward->has_ended = has_ended;
	if (!forward->is_posted)
		STAILQ_INSERT_TAIL(&all->posts, forward, posted);
	forward->is_posted = true;
	pthread_mutex_unlock(&all->lock);
	uv_async_send(&all->wake);
}

static void begin(const struct server *server, struct exchange *exchange)
{
	if (exchange->length < SERVICES_FORWARD_SIZE + SEALED_GREETING_SIZE ||
		exchange->hops >= SERVICES_HOPS_MAX) {
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
		return;
	}
	struct forward *forward = calloc(1, sizeof(*forward));
	uint8_t *bytes = forward ? malloc(exchange->length) : NULL;
	if (!bytes) {
		free(forward);
		exchange_answer(exchange, 503, NULL, 0);
		return;
	}
	forward->bytes = bytes;
	forward->size = exchange->length;
	forward->outcome = (struct exchange){
		.server = exchange->server, .source = exchange->source, .hops = exchange->hops};
	exchange->forward = forward;
}

static void take(
	const struct server *server, struct exchange *exchange, const uint8_t *data, size_t size)
{
	struct forward *forward = exchange->forward;
	const size_t before = forward->filled;
	if (size > forward->size - before) {
		server_refuse(server, exchange, 413, SERVICES_WRONG_SIZE, 0);
		return;
	}
	memcpy(forward->bytes + before, data, size);
	forward->filled += size;
	// The target ends a connection that is silent for long, so a slow client's bytes go on each
	// second.
	const uint32_t now = server_time();
	if (forward->size > LARGE && forward->filled >= SERVICES_FORWARD_SIZE &&
		(before / STRIDE != forward->filled / STRIDE || now != forward->posted_s)) {
		forward->posted_s = now;
		post(forward, false);
	}
}

static void end(struct exchange *exchange)
{
	post(exchange->forward, true);
	exchange->forward = NULL;
}

const struct route_stream forward_stream = {.room = sizeof(struct forward),
	.keeps_body = true,
	.begin = begin,
	.take = take,
	.end = end};

void forward_check(const struct server *server, struct exchange *exchange)
{
	if (exchange->forward->filled != exchange->forward->size)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
}

// ---- the outcome ----

// Stops sending, and gives the outcome to the client if it waits.
static void finish(struct forward *forward)
{
	struct exchange *outcome = &forward->outcome, *waiting = forward->waiting;
	const struct server *server = outcome->server;
	uint8_t *answer = outcome->answer;
	if (forward->by_trunk) {
		LIST_REMOVE(forward, chained);
		control_link_send_forward(server->control, forward->relay,
			&(struct trunk_forward){
				.transaction = forward->flow.transaction, .kind = FORWARD_END});
	}
	if (forward->is_active)
		LIST_REMOVE(forward, entry);
	forward->is_active = forward->by_trunk = false;
	bulk_end(server->forwards->bulk, &forward->bulk);
	if (!waiting)
		return;
	forward->waiting = NULL;
	outcome->answer = NULL;
	waiting->retry_ms = outcome->retry_ms;
	waiting->cost = outcome->cost;
	exchange_answer(waiting, outcome->status, answer, outcome->answer_size);
}

static void fail(struct forward *forward, unsigned status, unsigned reason)
{
	server_count(forward->outcome.server, SERVICES_COUNT_forwards_failed);
	// A target must not make us attach our node body.
	server_refuse(forward->outcome.server, &forward->outcome, status,
		reason == SERVICES_CREDIT_WANTED ? NATIVE_REFUSED_MALFORMED : reason, 0);
	finish(forward);
}

// Takes the target's answer. from: NULL if it has come by TCP.
static void take_answer(struct forward *forward, const struct forward_sender *from,
	const uint8_t *bytes, size_t size)
{
	struct server *server = forward->outcome.server;
	struct services_forwarded answer;
	if (services_forwarded_parse(bytes, size, &answer) != 0) {
		fail(forward, 502, NATIVE_REFUSED_MALFORMED);
		return;
	}
	if (from) {
		bulk_learn(server->forwards->bulk, from, &answer);
		https_routes_learn(server->https_routes, from, &answer);
	} else {
		server_count(server, SERVICES_COUNT_forwarded_by_tcp);
	}
	if (answer.size == 0) {
		fail(forward, 502, SERVICES_CONFLICT);
		return;
	}
	(void)credit_charge_target(server, forward->outcome.source, forward->relay, answer.cost);
	uint8_t *body = malloc(answer.size);
	if (body)
		memcpy(body, answer.sealed, answer.size);
	server_count(server, SERVICES_COUNT_forwarded);
	exchange_answer(&forward->outcome, body ? 200 : 503, body, body ? answer.size : 0);
	finish(forward);
}

// ---- sending ----

static struct actives *chain_of(const struct server *server, const uint8_t *transaction)
{
	return &server->forwards->chains[(transaction[0] << 8 | transaction[1]) % CHAINS];
}

// Sends the FORWARD messages that are due, once the body is whole and TCP does not carry it.
static void send_pieces(struct forward *forward)
{
	const struct server *server = forward->outcome.server;
	const uint64_t now_ms = uv_now(server->loop);
	struct trunk_forward piece;
	if (!forward->waiting || forward->bulk.curl)
		return;
	if (!forward->by_trunk) {
		forward_flow_begin(&forward->flow, forward->bytes, forward->size, now_ms);
		struct actives *chain = chain_of(server, forward->flow.transaction);
		LIST_INSERT_HEAD(chain, forward, chained);
	}
	forward->by_trunk = true;
	while (forward_flow_next(&forward->flow, now_ms, &piece))
		control_link_send_forward(server->control, forward->relay, &piece);
	if (forward->flow.reason != 0)
		fail(forward, 502, forward->flow.reason);
}

void forward_take_piece(struct server *server, const struct forward_sender *from,
	const struct trunk_forward *message)
{
	struct forward *forward;
	for (forward = LIST_FIRST(chain_of(server, message->transaction)); forward;
		forward = LIST_NEXT(forward, chained)) {
		struct forward_flow *flow = &forward->flow;
		if (memcmp(flow->transaction, message->transaction, sizeof(flow->transaction)) !=
				0 ||
			memcmp(forward->relay, from->relay, sizeof(forward->relay)) != 0)
			continue;
		forward_flow_take(flow, message, uv_now(server->loop));
		if (forward_assembly_is_whole(&flow->answer))
			take_answer(forward, from, flow->answer.bytes, flow->answer.total);
		else
			send_pieces(forward);
		return;
	}
	https_routes_take_forward(server->https_routes, from, message);
}

static void on_bulk_done(void *context, const uint8_t *answer, size_t size)
{
	struct forward *forward = context;
	if (size > 0) {
		take_answer(forward, NULL, answer, size);
		return;
	}
	// A large request can fail because its client is slow.
	if (forward->bulk.by_https_route && (forward->size <= LARGE || forward->bulk.is_refused))
		https_routes_fail(forward->outcome.server->https_routes, forward->relay);
	send_pieces(forward);
}

static void on_timer(uv_timer_t *timer)
{
	const struct forwards *all = timer->data;
	for (struct forward *next, *one = LIST_FIRST(&all->active); one; one = next) {
		next = LIST_NEXT(one, entry);
		const bool is_late = one->waiting && uv_now(timer->loop) >= one->until_ms;
		if (one->bulk.curl && one->bulk.by_https_route && one->size <= LARGE &&
			uv_now(timer->loop) >= one->https_route_until_ms) {
			bulk_end(all->bulk, &one->bulk);
			https_routes_fail(one->outcome.server->https_routes, one->relay);
		}
		if (is_late && one->bulk.curl && !one->bulk.by_https_route && one->size < SLOW)
			bulk_avoid(all->bulk, &one->bulk);
		if (all->drains)
			fail(one, 503, NATIVE_REFUSED_DRAINING);
		else if (is_late)
			fail(one, 502, NATIVE_REFUSED_RELAY_SILENT);
		else
			send_pieces(one);
	}
	if (LIST_EMPTY(&all->active))
		uv_timer_stop(timer);
}

static void refuse_busy(const struct server *server, struct exchange *exchange)
{
	server_count(server, SERVICES_COUNT_forwards_busy);
	server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, BUSY_MS);
}

// Charges the request, or sets its outcome. A greeting needs no credit, so that a client spends no
// token on a relay that cannot be reached.
static void charge(struct server *server, struct forward *forward)
{
	struct exchange *outcome = &forward->outcome;
	const bool is_free =
		outcome->hops > 0 || forward->size == SERVICES_FORWARD_SIZE + SEALED_GREETING_SIZE;
	struct services_forward head = {0};
	if (services_forward_parse(forward->bytes, SERVICES_FORWARD_SIZE, &head) != 0)
		server_refuse(server, outcome, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!is_free && (!head.credit || !credit_good(server, outcome, head.credit)))
		server_refuse(server, outcome, 401, SERVICES_CREDIT_WANTED, 0);
	else if (server->forwards->drains || !control_link_sealing_key(server->control))
		server_refuse(server, outcome, 503, NATIVE_REFUSED_DRAINING, 0);
	else if (!credit_charge_target(server, outcome->source, head.relay, 0))
		refuse_busy(server, outcome);
	else if (credit_take(server, outcome, is_free ? NULL : head.credit,
			 (uint32_t)(forward->size + 1023) / 1024, ROOM_NONE))
		memcpy(forward->relay, head.relay, sizeof(forward->relay));
	forward->may_take_https_route = head.hops == 1;
}

static void admit(struct server *server, struct forward *forward)
{
	struct forwards *all = server->forwards;
	charge(server, forward);
	if (forward->outcome.status)
		return;
	// This overwrites the client's credit, which must not leave this relay.
	services_forward_build(forward->bytes, SERVICES_FORWARD_SIZE,
		&(struct services_forward){
			.relay = forward->relay, .hops = (uint8_t)(forward->outcome.hops + 1)});
	forward->is_active = true;
	LIST_INSERT_HEAD(&all->active, forward, entry);
	if (!uv_is_active((uv_handle_t *)&all->timer))
		uv_timer_start(&all->timer, on_timer, TICK_MS, TICK_MS);
	forward->bulk = (struct bulk_request){.relay = forward->relay,
		.bytes = forward->bytes,
		.size = forward->size,
		.done = on_bulk_done,
		.context = forward};
	const struct https_route_end *https_route =
		forward->may_take_https_route
			? https_routes_find(server->https_routes, forward->relay)
			: NULL;
	if (https_route && bulk_begin_https_route(all->bulk, &forward->bulk, https_route))
		forward->https_route_until_ms = uv_now(server->loop) + ROUTE_MS;
	else if (forward->size > LARGE)
		(void)bulk_begin(all->bulk, &forward->bulk);
}

// Goes on after `size` bytes have come.
static void advance(struct forward *forward, size_t size)
{
	if (!forward->is_active && !forward->outcome.status)
		admit(forward->outcome.server, forward);
	if (forward->outcome.status) {
		finish(forward);
		return;
	}
	if (size > forward->bulk.ready)
		forward->bulk.ready = size;
	bulk_resume(&forward->bulk);
	send_pieces(forward);
}

void forward_run(struct server *server, struct exchange *exchange)
{
	struct forward *forward = exchange->forward;
	forward->waiting = exchange;
	forward->until_ms = uv_now(server->loop) + PATIENCE_MS - (uint64_t)exchange->hops * HOP_MS;
	advance(forward, forward->size);
}

static void on_wake(uv_async_t *wake)
{
	struct forwards *all = wake->data;
	pthread_mutex_lock(&all->lock);
	while (!STAILQ_EMPTY(&all->posts)) {
		struct forward *forward = STAILQ_FIRST(&all->posts);
		const size_t size = forward->posted_size;
		const bool has_ended = forward->has_ended;
		STAILQ_REMOVE_HEAD(&all->posts, posted);
		forward->is_posted = false;
		pthread_mutex_unlock(&all->lock);
		if (has_ended) {
			finish(forward);
			free(forward->outcome.answer);
			free(forward->flow.answer.bytes);
			free(forward->bytes);
			free(forward);
		} else {
			advance(forward, size);
		}
		pthread_mutex_lock(&all->lock);
	}
	pthread_mutex_unlock(&all->lock);
}

// ---- life ----

int forward_open(struct server *server)
{
	struct forwards *all = calloc(1, sizeof(*all));
	struct bulk *bulk =
		all ? bulk_open(server->loop, control_link_pacer(server->control)) : NULL;
	if (!bulk) {
		free(all);
		return -ENOMEM;
	}
	all->bulk = bulk;
	pthread_mutex_init(&all->lock, NULL);
	STAILQ_INIT(&all->posts);
	uv_async_init(server->loop, &all->wake, on_wake);
	uv_timer_init(server->loop, &all->timer);
	all->wake.data = all->timer.data = server->forwards = all;
	server->https_routes = https_routes_open(server);
	return server->https_routes ? 0 : -ENOMEM;
}

void forward_tick(struct server *server)
{
	bulk_tick(server->forwards->bulk);
	https_routes_tick(server->https_routes);
}

void forward_drain(struct server *server)
{
	if (!server->forwards)
		return;
	server->forwards->drains = true;
	on_timer(&server->forwards->timer);
}

static void on_closed(uv_handle_t *handle)
{
	struct forwards *all = handle->data;
	if (++all->closed < 2)
		return;
	pthread_mutex_destroy(&all->lock);
	free(all);
}

void forward_close(struct server *server)
{
	struct forwards *all = server->forwards;
	if (!all)
		return;
	on_wake(&all->wake);
	bulk_close(all->bulk);
	https_routes_close(server->https_routes);
	server->https_routes = NULL;
	uv_close((uv_handle_t *)&all->wake, on_closed);
	uv_close((uv_handle_t *)&all->timer, on_closed);
	server->forwards = NULL;
}
