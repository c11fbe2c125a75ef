// SPDX-License-Identifier: BSD-3-Clause
// Receives the requests that other relays forward: as FORWARD messages from a trunk, or by POST
// /v1/sealed. Keys cost nothing, so a relay counts as the source network of its trunk. Only a
// configured peer is a source of its own.
#include "services/server.h"

#include "services/control_link.h"
#include "services/forward_flow.h"
#include "services/unseal.h"

#include <sys/queue.h>
#include <uv.h>

#include <search.h>
#include <stdlib.h>
#include <string.h>

enum {
	ARRIVALS_MAX = 2048,
	SOURCE_ARRIVALS = 128,
	SMALL = 20 << 10, // bytes; letters are taken also while files fill the limits below
	BYTES_MAX = 128 << 20,
	SOURCE_BYTES = 32 << 20,
	LIFE_MS = 30000,
};

struct usage {
	uint64_t source; // first: the key of the tree
	size_t arrivals, bytes;
};

struct arrival_id {
	uint8_t transaction[NATIVE_TRANSACTION_SIZE], relay[SERVICES_RELAY_ID_SIZE];
};

// A request from a trunk.
struct arrival {
	struct arrival_id id; // first: the key of the tree
	LIST_ENTRY(arrival) entry;
	struct server *server;
	struct usage *usage; // of its source
	uint32_t size;       // as its first piece has announced it
	uint64_t begun_ms, heard_ms;
	bool runs;
	uint8_t *answer;
	size_t answer_size;
	struct forward_assembly request;
};

struct target {
	LIST_HEAD(arrivals, arrival) arrivals;
	void *by_id, *usages; // of tsearch
	struct usage all;
	unsigned running; // requests in unseal.c
};

// ---- from a trunk ----

static uint64_t source_of(const struct forward_sender *from)
{
	uint64_t source;
	if (!from->is_peer)
		return http_source(&from->place.address);
	memcpy(&source, from->relay, sizeof(source));
	memset(&source, 'r', 1); // where networks have their family
	return source;
}

static int compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct arrival_id));
}

static int compare_sources(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64_t));
}

// Finds or adds the usage of a source. Returns NULL without memory.
static struct usage *usage_of(struct target *target, uint64_t source)
{
	struct usage **known = tfind(&source, &target->usages, compare_sources);
	if (known)
		return *known;
	struct usage *usage = malloc(sizeof(*usage));
	if (!usage)
		return NULL;
	*usage = (struct usage){.source = source};
	if (tsearch(usage, &target->usages, compare_sources))
		return usage;
	free(usage);
	return NULL;
}

static void forget(struct arrival *arrival)
{
	struct target *target = arrival->server->target;
	target->all.arrivals--;
	target->all.bytes -= arrival->size;
	arrival->usage->bytes -= arrival->size;
	if (--arrival->usage->arrivals == 0) {
		tdelete(arrival->usage, &target->usages, compare_sources);
		free(arrival->usage);
	}
	tdelete(arrival, &target->by_id, compare_ids);
	LIST_REMOVE(arrival, entry);
	free(arrival->request.bytes);
	free(arrival->answer);
	free(arrival);
}

// Counts an arrival. Returns false if that exceeds a limit.
static bool use(struct usage *usage, uint32_t size, size_t most, size_t most_bytes)
{
	usage->bytes += size;
	return ++usage->arrivals <= most && (size <= SMALL || usage->bytes <= most_bytes);
}

// Returns a new arrival, or NULL above a limit.
static struct arrival *admit(
	struct server *server, uint64_t source, const struct arrival_id *id, uint32_t size)
{
	struct target *target = server->target;
	struct arrival *arrival = malloc(sizeof(*arrival));
	struct usage *usage = arrival ? usage_of(target, source) : NULL;
	if (!usage) {
		free(arrival);
		return NULL;
	}
	*arrival = (struct arrival){.id = *id,
		.server = server,
		.usage = usage,
		.size = size,
		.begun_ms = uv_now(server->loop)};
	LIST_INSERT_HEAD(&target->arrivals, arrival, entry);
	const bool fits = use(&target->all, size, ARRIVALS_MAX, BYTES_MAX);
	if (use(usage, size, SOURCE_ARRIVALS, SOURCE_BYTES) && fits &&
		tsearch(arrival, &target->by_id, compare_ids))
		return arrival;
	forget(arrival);
	return NULL;
}

static void send_answer(const struct arrival *arrival)
{
	struct trunk_forward piece = {.transaction = arrival->id.transaction,
		.kind = FORWARD_ANSWER,
		.total = (uint32_t)arrival->answer_size};
	for (size_t at = 0; at < arrival->answer_size; at += FORWARD_PIECE, piece.number++) {
		piece.bytes = arrival->answer + at;
		control_link_send_forward(arrival->server->control, arrival->id.relay, &piece);
	}
}

static void arrival_answered(void *context, uint8_t *answer, size_t size)
{
	struct arrival *arrival = context;
	arrival->server->target->running--;
	arrival->runs = false;
	arrival->answer = answer;
	arrival->answer_size = size;
	send_answer(arrival);
}

// Adds a piece, and runs the request once it is whole. Returns 0 or the reason for a refusal.
static unsigned add(
	struct server *server, struct arrival *arrival, const struct trunk_forward *piece)
{
	struct forward_assembly *request = &arrival->request;
	if (piece->total != arrival->size ||
		!forward_assembly_add(request, piece, SERVICES_FORWARD_MAX))
		return NATIVE_REFUSED_MALFORMED;
	arrival->heard_ms = uv_now(server->loop);
	if (arrival->runs || !forward_assembly_is_whole(request))
		return 0;
	const unsigned reason = unseal_begin(server, arrival->usage->source, request->bytes,
		request->total, arrival_answered, arrival);
	arrival->runs = reason == 0;
	server->target->running += arrival->runs;
	return reason;
}

void target_take_forward(struct server *server, const struct forward_sender *from,
	const struct trunk_forward *message)
{
	struct trunk_forward reply = {.transaction = message->transaction, .kind = FORWARD_REFUSAL};
	struct arrival_id id;
	memcpy(id.transaction, message->transaction, sizeof(id.transaction));
	memcpy(id.relay, from->relay, sizeof(id.relay));
	struct arrival **known = tfind(&id, &server->target->by_id, compare_ids);
	struct arrival *arrival = known ? *known : NULL;
	if (message->kind == FORWARD_END) {
		if (arrival && !arrival->runs)
			forget(arrival);
		return;
	}
	if (arrival && arrival->answer) {
		arrival->heard_ms = uv_now(server->loop);
		send_answer(arrival);
		return;
	}
	if (!arrival)
		arrival = admit(server, source_of(from), &id, message->total);
	if (!arrival)
		server_count(server, SERVICES_COUNT_forwards_busy);
	reply.number = (uint16_t)(arrival ? add(server, arrival, message) : NATIVE_REFUSED_BUSY);
	if (arrival && reply.number == 0) {
		reply.kind = FORWARD_ACK;
		reply.number = message->number;
		reply.total = arrival->request.count;
	}
	control_link_send_forward(server->control, from->relay, &reply);
}

// ---- by TCP ----

static bool read_pass(
	const struct server *server, const struct exchange *exchange, uint64_t *source)
{
	return exchange->size >= SERVICES_FORWARD_SIZE &&
	       credit_read_pass(server, exchange->body, source);
}

void target_check(const struct server *server, struct exchange *exchange)
{
	uint64_t source;
	if (!read_pass(server, exchange, &source))
		server_refuse(server, exchange, 403, NATIVE_REFUSED_SIGNATURE, 0);
}

static void exchange_answered(void *context, uint8_t *answer, size_t size)
{
	struct exchange *exchange = context;
	exchange->server->target->running--;
	exchange_answer(exchange, answer ? 200 : 503, answer, size);
}

void target_run(struct server *server, struct exchange *exchange)
{
	uint64_t source = 0;
	(void)read_pass(server, exchange, &source);
	const unsigned reason = unseal_begin(
		server, source, exchange->body, exchange->size, exchange_answered, exchange);
	if (reason == 0)
		server->target->running++;
	else
		server_refuse(server, exchange, reason == NATIVE_REFUSED_MALFORMED ? 400 : 503,
			reason, 0);
}

// ---- life ----

static void expire(struct target *target, uint64_t now_ms)
{
	for (struct arrival *next, *one = LIST_FIRST(&target->arrivals); one; one = next) {
		next = LIST_NEXT(one, entry);
		if (!one->runs && (now_ms > one->heard_ms + FORWARD_SILENT_MS ||
					  now_ms > one->begun_ms + LIFE_MS))
			forget(one);
	}
}

void target_tick(struct server *server)
{
	expire(server->target, uv_now(server->loop));
}

int target_open(struct server *server)
{
	server->target = calloc(1, sizeof(*server->target));
	return server->target ? 0 : -ENOMEM;
}

void target_close(struct server *server)
{
	if (!server->target)
		return;
	while (server->target->running > 0)
		uv_run(server->loop, UV_RUN_ONCE);
	expire(server->target, UINT64_MAX);
	free(server->target);
	server->target = NULL;
}
