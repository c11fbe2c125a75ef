// SPDX-License-Identifier: BSD-3-Clause
// Prekeys: owners leave them, strangers take them, within limits that keep one source from taking
// all items of an owner. A taker without an item gets the bundle: first contact is never refused.
#include "services/server.h"

#include "lib/wire/native.h"
#include "lib/wire/services_prekeys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	TAKE_KIB = 4,
	SOURCE_ITEMS = 6, // of an address for one source, in SOURCE_S
	SOURCE_S = 3600,
	ADDRESS_ITEMS = 30, // for all sources together, in ADDRESS_S
	ADDRESS_S = 1800,
};

static uint32_t month_now(const struct server *server)
{
	return services_month(server_epoch(server));
}

// ---- the owner ----

// Whether an owner may do what the body before `proof` says.
static bool is_proven(const struct server *server, struct exchange *exchange, const char *request,
	const uint8_t *cookie, const uint8_t *address, const uint8_t *key, const uint8_t *proof)
{
	struct services_proven proven = {0};
	unsigned reason = 0;
	if (!credit_cookie_good(server, cookie)) {
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
		return false;
	}
	services_proven_make(&proven, request, server->settings.relay_key, exchange->body,
		(size_t)(proof - exchange->body));
	if (!epoch_address_owned_by(address, key))
		reason = NATIVE_REFUSED_KEY;
	else if (!blinding_verify(proof, proven.message, proven.size, key))
		reason = NATIVE_REFUSED_SIGNATURE;
	if (reason)
		server_refuse(server, exchange, 403, reason, 0);
	return reason == 0;
}

static void answer_left(struct exchange *exchange, const struct store_prekey_batch *batch)
{
	const struct services_left left = {
		.version = batch->version, .items = (uint8_t)batch->left, .missed = batch->missed};
	uint8_t *body = malloc(SERVICES_LEFT_SIZE);
	exchange_answer(exchange, body ? 200 : 503, body,
		body ? services_left_build(body, SERVICES_LEFT_SIZE, &left) : 0);
}

void prekeys_check_put(const struct server *server, struct exchange *exchange)
{
	struct services_prekeys put;
	const uint32_t now = month_now(server);
	if (services_prekeys_parse(exchange->body, exchange->size, &put) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!is_proven(server, exchange, "PUT /v1/prekeys", put.cookie, put.address, put.key,
			 put.proof))
		return;
	else if (!credit_good(server, exchange, put.credit))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
	else if (put.month != now && put.month != now + 1)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_EPOCH, server_epoch(server));
}

static void put_done(void *context, int result, const struct store_prekey_batch *batch)
{
	struct exchange *exchange = context;
	if (result == 0)
		answer_left(exchange, batch);
	else if (result == -ESTALE)
		server_refuse(exchange->server, exchange, 409, SERVICES_CONFLICT, batch->version);
	else // the store's folder may be gone
		server_refuse_store(exchange->server, exchange, result == -ENOENT ? -EIO : result);
}

void prekeys_run_put(struct server *server, struct exchange *exchange)
{
	struct services_prekeys put;
	services_prekeys_parse(exchange->body, exchange->size, &put);
	if (!credit_take(server, exchange, put.credit, (uint32_t)(exchange->size + 1023) / 1024,
		    ROOM_LETTERS))
		return;
	const struct store_prekeys_put batch = {.month = put.month,
		.address = put.address,
		.version = put.version,
		.bundle = put.bundle,
		.items = put.items,
		.count = put.count};
	int result = store_prekeys_put(server->store, &batch, put_done, exchange);
	if (result == 0)
		server_count(server, SERVICES_COUNT_prekeys_put);
	else
		server_refuse_store(server, exchange, result);
}

void prekeys_check_left(const struct server *server, struct exchange *exchange)
{
	struct services_ask_left ask;
	if (services_ask_left_parse(exchange->body, exchange->size, &ask) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else
		is_proven(server, exchange, "POST /v1/prekeys/left", ask.cookie, ask.address,
			ask.key, ask.proof);
}

static void left_done(void *context, int result, const struct store_prekey_batch *batch)
{
	struct exchange *exchange = context;
	if (result == 0)
		answer_left(exchange, batch);
	else
		server_refuse_store(exchange->server, exchange, result);
}

void prekeys_run_left(struct server *server, struct exchange *exchange)
{
	struct services_ask_left ask;
	services_ask_left_parse(exchange->body, exchange->size, &ask);
	int result = store_prekeys_look(server->store, ask.month, ask.address, left_done, exchange);
	if (result != 0)
		server_refuse_store(server, exchange, result);
}

// ---- strangers ----

void prekeys_check_take(const struct server *server, struct exchange *exchange)
{
	struct services_take take;
	if (services_take_parse(exchange->body, exchange->size, &take) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!credit_good(server, exchange, take.credit))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
}

// Counts an item, or gives it back. False: a limit is reached.
static bool use_limits(struct server *server, const struct exchange *exchange,
	const uint8_t *address, int32_t amount)
{
	struct {
		uint64_t source;
		uint8_t address[EPOCH_ADDRESS_SIZE];
	} one = {.source = exchange->source}, all = {.source = UINT64_MAX};
	const uint32_t now = server_time();
	memcpy(one.address, address, sizeof(one.address));
	memcpy(all.address, address, sizeof(all.address));
	if (amount > 0 &&
		(budget_used(&server->items, &one, sizeof(one), now) >= SOURCE_ITEMS ||
			budget_used(&server->items, &all, sizeof(all), now) >= ADDRESS_ITEMS))
		return false;
	budget_use(&server->items, &one, sizeof(one), now, now + SOURCE_S, amount);
	budget_use(&server->items, &all, sizeof(all), now, now + ADDRESS_S, amount);
	return true;
}

static void answer_take(struct exchange *exchange, const struct store_prekey_batch *batch)
{
	const struct services_taken taken = {
		.version = batch->version, .bundle = batch->bundle, .item = batch->item};
	uint8_t *body = malloc(SERVICES_TAKEN_SIZE);
	exchange_answer(exchange, body ? 200 : 503, body,
		body ? services_taken_build(body, SERVICES_TAKEN_SIZE, &taken) : 0);
}

static void take_done(void *context, int result, const struct store_prekey_batch *batch)
{
	struct exchange *exchange = context;
	struct server *server = exchange->server;
	struct services_take take;
	const bool has_item = result == 0 && batch->item;
	services_take_parse(exchange->body, exchange->size, &take);
	if (exchange->counted && !has_item)
		use_limits(server, exchange, take.address, -1);
	if (result == 0) {
		server_count(server,
			has_item ? SERVICES_COUNT_prekeys_taken : SERVICES_COUNT_prekeys_missed);
		answer_take(exchange, batch);
	} else {
		server_refuse_store(server, exchange, result);
	}
}

void prekeys_run_take(struct server *server, struct exchange *exchange)
{
	struct services_take take;
	struct store_prekeys_take wanted = {.month = month_now(server)};
	services_take_parse(exchange->body, exchange->size, &take);
	if (!credit_take(server, exchange, take.credit, TAKE_KIB, ROOM_NONE))
		return;
	exchange->counted = use_limits(server, exchange, take.address, 1);
	wanted.address = take.address;
	wanted.wants_item = exchange->counted;
	memcpy(&wanted.who, take.credit, sizeof(wanted.who)); // the credit's id
	int result = store_prekeys_take(server->store, &wanted, take_done, exchange);
	if (result != 0)
		take_done(exchange, result, &(struct store_prekey_batch){0});
}

static void bundle_done(void *context, int result, const struct store_prekey_batch *batch)
{
	struct exchange *exchange = context;
	if (result == 0)
		answer_take(exchange, batch);
	else
		server_refuse_store(exchange->server, exchange, result);
}

void prekeys_run_bundle(struct server *server, struct exchange *exchange)
{
	struct services_take take;
	services_take_parse(exchange->body, exchange->size, &take);
	if (!credit_take(server, exchange, take.credit, TAKE_KIB, ROOM_NONE))
		return;
	const struct store_prekeys_take wanted = {
		.month = month_now(server), .address = take.address, .only_reads = true};
	const int result = store_prekeys_take(server->store, &wanted, bundle_done, exchange);
	if (result != 0)
		server_refuse_store(server, exchange, result);
}
