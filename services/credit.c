// SPDX-License-Identifier: BSD-3-Clause
// Cookies, which show that a proof is new, and credit, which senders show. Both are keyed hashes,
// so the relay keeps none of them. All relays with the same relay key take them.
#include "services/server.h"

#include "services/control_link.h"
#include "services/store/site.h"
#include "lib/wire/native.h"
#include "lib/wire/services_credit.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	COOKIE_LIFE_S = 600,
	CREDIT_LIFE_S = 3600,
	CREDIT_KIB = 65536,
	// A network's leaky bucket counts parts of its daily share, however large that is.
	LEVEL_HOUR = 1 << 25,
	LEVEL_DAY = 24 * LEVEL_HOUR,
	LEVEL_LETTERS = LEVEL_DAY / 8 * 9,     // the letter that names a file follows it
	LEVEL_FORWARDED = LEVEL_DAY / 16 * 17, // leaves a part of that to our other clients
	// One customer can get a /48, which has 256 networks. It may store as much as so many
	// networks, so one network alone cannot shut out its neighbours.
	WIDE_SHARES = 2,
	DAILY_LEAST_KIB = 64,
	AHEAD_S = 60, // clocks of relays with one key
	COOKIE_FIELDS = 4,
	ID_SIZE = SERVICES_CREDIT_ID_SIZE,
};

static void put_u32(uint8_t *out, uint32_t value)
{
	for (unsigned i = 0; i < 4; i++)
		out[i] = (uint8_t)(value >> (24 - 8 * i));
}

static uint32_t get_u32(const uint8_t *from)
{
	return (uint32_t)from[0] << 24 | (uint32_t)from[1] << 16 | (uint32_t)from[2] << 8 | from[3];
}

// ---- cookies ----

static void make_cookie(const struct server *server, uint8_t out[static SERVICES_COOKIE_SIZE])
{
	uint8_t hash[16];
	put_u32(out, server_time());
	services_keyed_hash(
		server->settings.secret, SERVICES_HASH_COOKIE, out, COOKIE_FIELDS, hash);
	memcpy(out + COOKIE_FIELDS, hash, SERVICES_COOKIE_SIZE - COOKIE_FIELDS);
}

bool credit_cookie_good(
	const struct server *server, const uint8_t cookie[static SERVICES_COOKIE_SIZE])
{
	const uint32_t now = server_time(), made = get_u32(cookie);
	uint8_t hash[16];
	services_keyed_hash(
		server->settings.secret, SERVICES_HASH_COOKIE, cookie, COOKIE_FIELDS, hash);
	return made <= now + AHEAD_S && made + COOKIE_LIFE_S >= now &&
	       sodium_memcmp(hash, cookie + COOKIE_FIELDS, SERVICES_COOKIE_SIZE - COOKIE_FIELDS) ==
		       0;
}

// ---- credit ----

static void make_credit(const struct server *server, const uint8_t id[static ID_SIZE],
	uint32_t expiry, uint8_t out[static SERVICES_CREDIT_SIZE])
{
	services_credit_make(
		out, server->settings.secret, SERVICES_HASH_CREDIT, id, expiry, CREDIT_KIB);
}

static bool is_issued(const struct server *server, uint8_t kind,
	const uint8_t credit[static SERVICES_CREDIT_SIZE])
{
	uint8_t hash[16];
	services_keyed_hash(server->settings.secret, kind, credit, SERVICES_CREDIT_FIELDS, hash);
	return get_u32(credit + 8) > server_time() &&
	       sodium_memcmp(hash, credit + SERVICES_CREDIT_FIELDS, sizeof(hash)) == 0;
}

bool credit_good(const struct server *server, const struct exchange *exchange,
	const uint8_t credit[static SERVICES_CREDIT_SIZE])
{
	return exchange->hops > 0 || is_issued(server, SERVICES_HASH_CREDIT, credit);
}

void credit_make_pass(
	const struct server *server, uint64_t source, uint8_t out[static SERVICES_CREDIT_SIZE])
{
	services_credit_make(out, server->settings.secret, SERVICES_HASH_PASS,
		(const uint8_t *)&source, server_time() + CREDIT_LIFE_S,
		server_has_entrance(server));
}

bool credit_pass_is_of_site(const uint8_t pass[static SERVICES_CREDIT_SIZE])
{
	return (get_u32(pass + 12) & 1) != 0;
}

bool credit_read_pass(const struct server *server, const uint8_t pass[static SERVICES_CREDIT_SIZE],
	uint64_t *source)
{
	memcpy(source, pass, ID_SIZE);
	return is_issued(server, SERVICES_HASH_PASS, pass);
}

bool credit_charge_target(struct server *server, uint64_t source,
	const uint8_t relay[static SERVICES_RELAY_ID_SIZE], uint32_t cost)
{
	const uint32_t now = server_time();
	uint8_t pair[sizeof(source) + SERVICES_RELAY_ID_SIZE];
	memcpy(pair, &source, sizeof(source));
	memcpy(pair + sizeof(source), relay, SERVICES_RELAY_ID_SIZE);
	if (budget_level(&server->targets, pair, sizeof(pair), now, LEVEL_HOUR) > LEVEL_FORWARDED)
		return false;
	if (cost > 0)
		budget_pour(&server->targets, pair, sizeof(pair), now, LEVEL_HOUR,
			cost < LEVEL_DAY ? (int32_t)cost : LEVEL_DAY);
	return true;
}

uint32_t credit_part_of_day(uint32_t parts)
{
	return LEVEL_DAY / parts;
}

void credit_set_daily_share(
	struct server *server, enum room room, uint64_t left_kib, uint64_t held_kib)
{
	struct room_share *share = &server->rooms[room];
	share->left_kib = left_kib;
	if (left_kib + held_kib > share->whole_kib)
		share->whole_kib = left_kib + held_kib;
	// A network is forgotten after a day, but its letters stay for 30. A plain quarter a day
	// would leave e^-7.5 of the space. With the free fraction x as a factor, dx/dt = -x^2 / 4
	// leaves 1 / 8.5.
	const double fraction = left_kib ? (double)left_kib / (double)share->whole_kib : 0;
	const uint64_t quarter = (uint64_t)((double)left_kib * fraction / 4);
	const uint64_t daily = room == ROOM_FILES ? quarter : quarter * 8 / 9; // see LEVEL_LETTERS
	share->daily_kib = left_kib == 0 || daily > DAILY_LEAST_KIB ? daily : DAILY_LEAST_KIB;
}

// Returns the KiB that a network may leave in a day.
static uint64_t daily_of(const struct server *server, enum room room)
{
	const uint64_t configured = (uint64_t)server->settings.source_mib * 1024 * 24;
	return room == ROOM_NONE || configured < server->rooms[room].daily_kib
		       ? configured
		       : server->rooms[room].daily_kib;
}

static bool fits(
	const struct server *server, uint64_t source, uint32_t now, uint32_t cost, enum room room)
{
	return budget_level(&server->sources, &source, sizeof(source), now, LEVEL_HOUR) + cost <=
	       (room == ROOM_FILES ? LEVEL_DAY : LEVEL_LETTERS);
}

// The space is measured once a second. Many networks together must not take more in between.
static bool take_space(struct room_share *share, uint32_t kib)
{
	if (share->left_kib == 0)
		return false;
	share->left_kib -= kib < share->left_kib ? kib : share->left_kib;
	return true;
}

// Adds amounts to the buckets of a network and its /48. Negative amounts are refunds.
static void pour(
	struct server *server, uint64_t source, uint32_t now, int32_t cost, int32_t wide_cost)
{
	const uint64_t wide = http_wide_source(source);
	budget_pour(&server->sources, &source, sizeof(source), now, LEVEL_HOUR, cost);
	if (wide_cost != 0)
		budget_pour(&server->sources, &wide, sizeof(wide), now, LEVEL_HOUR, wide_cost);
}

bool credit_take(struct server *server, struct exchange *exchange, const uint8_t *credit,
	uint32_t kib, enum room room)
{
	const uint32_t now = server_time();
	const uint64_t source = exchange->source, daily = daily_of(server, room);
	const bool pays = credit && exchange->hops == 0;
	if (pays &&
		budget_used(&server->credits, credit, ID_SIZE, now) + kib > get_u32(credit + 12)) {
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
		return false;
	}
	if (daily == 0 || kib > daily) {
		server_refuse_store(server, exchange, -ENOSPC);
		return false;
	}
	const uint32_t cost = (uint32_t)(((uint64_t)kib * LEVEL_DAY + daily - 1) / daily);
	const uint64_t wide = room == ROOM_NONE ? 0 : http_wide_source(source);
	const uint32_t wide_cost = wide != 0 ? (cost + WIDE_SHARES - 1) / WIDE_SHARES : 0;
	if (!fits(server, source, now, cost, room) ||
		(wide != 0 && !fits(server, wide, now, wide_cost, room))) {
		server_count(server, SERVICES_COUNT_refused_source);
		server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, 60000);
		return false;
	}
	if (room != ROOM_NONE && !take_space(&server->rooms[room], kib)) {
		server_refuse_store(server, exchange, -EAGAIN);
		return false;
	}
	if (pays)
		budget_use(
			&server->credits, credit, ID_SIZE, now, get_u32(credit + 8), (int32_t)kib);
	exchange->cost = cost;
	exchange->wide_cost = wide_cost;
	pour(server, source, now, (int32_t)cost, (int32_t)wide_cost);
	return true;
}

void credit_refund(
	struct server *server, struct exchange *exchange, const uint8_t *credit, uint32_t kib)
{
	const uint32_t now = server_time();
	if (credit && exchange->hops == 0 &&
		budget_used(&server->credits, credit, ID_SIZE, now) >= kib)
		budget_use(&server->credits, credit, ID_SIZE, now, now, -(int32_t)kib);
	pour(server, exchange->source, now, -(int32_t)exchange->cost,
		-(int32_t)exchange->wide_cost);
	exchange->cost = exchange->wide_cost = 0;
}

void credit_tick(struct server *server)
{
	const uint32_t now = server_time();
	budget_sweep(&server->credits, now, 0);
	budget_sweep(&server->items, now, 0);
	budget_sweep(&server->targets, now, LEVEL_HOUR);
	budget_sweep(&server->sources, now, LEVEL_HOUR);
}

// ---- GET /v1/node ----

size_t credit_write_node_body(const struct server *server, const struct exchange *exchange,
	uint8_t out[static SERVICES_NODE_SIZE])
{
	const struct services_settings *settings = &server->settings;
	uint8_t cookie[SERVICES_COOKIE_SIZE], credit[SERVICES_CREDIT_SIZE], id[ID_SIZE];
	const bool is_open = settings->admission == NATIVE_ADMISSION_OPEN || exchange->hops > 0;
	make_cookie(server, cookie);
	randombytes_buf(id, sizeof(id));
	make_credit(server, id, server_time() + CREDIT_LIFE_S, credit);
	if (exchange->hops > 0) // the client has paid at its own relay, and needs only an id here
		memset(credit + SERVICES_CREDIT_FIELDS, 0, sizeof(credit) - SERVICES_CREDIT_FIELDS);
	const struct services_node node = {
		.admission = (uint8_t)settings->admission,
		.difficulty = (uint8_t)settings->difficulty,
		.offers =
			SERVICES_LETTERS | SERVICES_PREKEYS |
			(control_link_drains(server->control) ? SERVICES_DRAINS : 0) |
			(server->names.settings.enabled ? SERVICES_NAMES : 0) |
			(server->wake ? SERVICES_WAKING : 0) |
			(server->wake && site_store_is_ceph(server->store) ? SERVICES_BUNDLES : 0) |
			(settings->blobs > 0 ? SERVICES_BLOBS : 0),
		.time = server_time(),
		.epoch_seconds = settings->epoch_seconds,
		.epochs = server->epochs,
		.cookie = cookie,
		.credit = is_open ? credit : NULL,
		.signer = settings->signer,
		.tls_key = server->tls->hash,
		.valid_until = server->tls->valid_until,
		.signature = settings->signature,
	};
	return services_node_build(out, SERVICES_NODE_SIZE, &node);
}

void credit_check_node(const struct server *server, struct exchange *exchange)
{
	uint8_t *body = malloc(SERVICES_NODE_SIZE);
	if (body)
		exchange_answer(
			exchange, 200, body, credit_write_node_body(server, exchange, body));
	else
		exchange_answer(exchange, 503, NULL, 0);
}

// ---- POST /v1/credit ----

// The same purchase again makes the same credit.
static void sell(const struct server *server, struct exchange *exchange, const uint8_t *cookie,
	const uint8_t *what, size_t size)
{
	uint8_t id[crypto_generichash_BYTES_MIN];
	uint8_t *body = malloc(SERVICES_CREDIT_SIZE);
	crypto_generichash(id, sizeof(id), what, size, cookie, SERVICES_COOKIE_SIZE);
	if (body)
		make_credit(server, id, get_u32(cookie) + CREDIT_LIFE_S, body);
	exchange_answer(exchange, body ? 200 : 503, body, body ? SERVICES_CREDIT_SIZE : 0);
}

void credit_check_purchase(const struct server *server, struct exchange *exchange)
{
	struct services_purchase purchase;
	const uint32_t admission = server->settings.admission;
	if (services_purchase_parse(exchange->body, exchange->size, &purchase) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (!credit_cookie_good(server, purchase.cookie))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
	else if (admission == NATIVE_ADMISSION_TOKEN && purchase.kind != NATIVE_ADMISSION_TOKEN)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_TOKEN_WANTED, 0);
	else if (purchase.kind == NATIVE_ADMISSION_TOKEN)
		return; // the control plane spends it
	else if (services_puzzle_bits(purchase.cookie, purchase.solution) <
		 server->settings.difficulty)
		server_refuse(
			server, exchange, 403, NATIVE_REFUSED_PUZZLE, server->settings.difficulty);
	else
		sell(server, exchange, purchase.cookie, purchase.solution, SERVICES_SOLUTION_SIZE);
}

static void spent(void *context, int result)
{
	struct exchange *exchange = context;
	struct server *server = exchange->server;
	struct services_purchase purchase;
	services_purchase_parse(exchange->body, exchange->size, &purchase);
	if (result == 0)
		sell(server, exchange, purchase.cookie, purchase.mac, SERVICES_MAC_SIZE);
	else if (result == -EBADMSG || result == -ESTALE)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_TOKEN_BAD, 0);
	else if (result == -EALREADY)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_TOKEN_SPENT, 0);
	else
		server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, 1000);
}

void credit_run_purchase(struct server *server, struct exchange *exchange)
{
	control_link_spend(server->control, exchange->body, exchange->body + SERVICES_TOKEN_COVERED,
		spent, exchange);
}
