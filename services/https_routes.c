// SPDX-License-Identifier: BSD-3-Clause
// See https_routes.h.
#include "services/https_routes.h"

#include "edge/blocklist.h"
#include "edge/pacer.h"
#include "services/control_link.h"
#include "services/server.h"
#include "services/site_sync.h"
#include "services/store/site.h"
#include "lib/host/curl_loop.h"
#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum {
	ROUTES = 1024,
	WAYS = 8, // slots that one relay can take
	BUSY = 8, // answers through the trunk before an HTTPS route is worth its handshakes
	HTTPS_PORT = 443,
	LIFE_MS = 30000,
	RENEW_MS = 10000,
	TELL_MS = 5000,
	AGAIN_MS = 1000,
	CLOSED_MS = 5000, // after a failure
	STAY_MS = 60000,
	STEP_MS = 2500,
};

// What the trunk has proven. The machines of a site pass it on as STORE_EVENT_HTTPS_ROUTE.
struct notice {
	uint8_t relay[SERVICES_RELAY_ID_SIZE], pass[SERVICES_CREDIT_SIZE];
	struct net_endpoint home;
	uint8_t zeros[24];
};
static_assert(
	sizeof(struct notice) == (size_t)STORE_EVENT_HTTPS_ROUTE_PARTS * 32, "crosses the pool");

struct https_route {
	struct notice notice;
	uint64_t until_ms; // 0: the slot is free
	uint64_t renew_ms, tell_ms, search_ms;
	unsigned answers;                             // up to BUSY
	uint8_t transaction[NATIVE_TRANSACTION_SIZE]; // of the renewal
	bool renews;
	struct https_route_end end; // port 0: the HTTPS route is closed
	// The search for a machine.
	CURL *curl; // NULL: none runs
	enum step { AT_HOME, AT_ENTRANCE, AT_MACHINE } step;
	struct net_endpoint asked;
	uint8_t node[SERVICES_NODE_SIZE];
	size_t node_size;
};

struct https_routes {
	struct server *server;
	struct curl_loop *curl;
	uint8_t key[crypto_shorthash_KEYBYTES];
	struct notice heard;
	struct https_route all[ROUTES];
};

// Returns the relay's HTTPS route. Without one, returns a free slot if `adds` is set, or NULL.
static struct https_route *route_of(struct https_routes *routes, const uint8_t *relay, bool adds)
{
	struct https_route *unused = NULL;
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, relay, SERVICES_RELAY_ID_SIZE, routes->key);
	for (unsigned i = 0; i < WAYS; i++) {
		struct https_route *route = &routes->all[(hash + i) % ROUTES];
		if (route->until_ms == 0)
			unused = route;
		else if (memcmp(route->notice.relay, relay, SERVICES_RELAY_ID_SIZE) == 0)
			return route;
	}
	return adds ? unused : NULL;
}

// ---- the search for a machine ----

static size_t on_write(char *data, size_t one, size_t size, void *context)
{
	struct https_route *route = context;
	(void)one;
	if (size > sizeof(route->node) - route->node_size)
		return 0;
	memcpy(route->node + route->node_size, data, size);
	route->node_size += size;
	return size;
}

static void end_search(struct https_routes *routes, struct https_route *route)
{
	if (!route->curl)
		return;
	curl_loop_remove(routes->curl, route->curl);
	curl_easy_cleanup(route->curl);
	route->curl = NULL;
}

// Lets a relay name a private address only in the range in which it has proven its key.
static bool may_ask(const struct https_route *route, const struct net_address *address)
{
	const char *range = "", *proven = "";
	(void)special_range_denied(&route->notice.home.address, &proven);
	return !blocklist_has(address) &&
	       (!special_range_denied(address, &range) || strcmp(range, proven) == 0);
}

static void ask(struct https_routes *routes, struct https_route *route, enum step step,
	struct net_endpoint at)
{
	char host[NET_ENDPOINT_TEXT_SIZE], url[NET_ENDPOINT_TEXT_SIZE + 32];
	route->search_ms = uv_now(routes->server->loop) + CLOSED_MS;
	route->curl = may_ask(route, &at.address) ? curl_easy_init() : NULL;
	if (!route->curl)
		return;
	route->step = step;
	route->asked = at;
	route->node_size = 0;
	snprintf(url, sizeof(url), "https://%s/v1/node", net_endpoint_format(&at, host));
	curl_loop_prepare(route->curl, url, route);
	curl_easy_setopt(route->curl, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(route->curl, CURLOPT_FORBID_REUSE, 1L);
	curl_easy_setopt(route->curl, CURLOPT_WRITEFUNCTION, on_write);
	curl_easy_setopt(route->curl, CURLOPT_WRITEDATA, route);
	curl_easy_setopt(route->curl, CURLOPT_TIMEOUT_MS, (long)STEP_MS);
	pacer_charge(control_link_pacer(routes->server->control), PACER_HANDSHAKE);
	curl_loop_add(routes->curl, route->curl);
}

// Returns true if the HTTPS route's relay has signed the TLS key. Requests pin that key, so a
// forged header can only make them fail.
static bool is_signed(const struct https_route *route, struct services_node *node)
{
	uint8_t key[SERVICES_KEY_SIZE];
	return services_node_parse(route->node, route->node_size, node) == 0 &&
	       crypto_sign_ed25519_pk_to_curve25519(key, node->signer) == 0 &&
	       memcmp(key, route->notice.relay, SERVICES_RELAY_ID_SIZE) == 0 &&
	       services_node_genuine(node, key, node->tls_key, server_time());
}

static bool read_header(CURL *curl, const char *name, struct net_address *out)
{
	struct curl_header *header = NULL;
	return curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK &&
	       net_address_parse(header->value, out) == 0;
}

static void on_done(void *context, CURL *curl, CURLcode result)
{
	struct https_routes *routes = context;
	struct https_route *route = NULL;
	struct services_node node;
	curl_easy_getinfo(curl, CURLINFO_PRIVATE, (char **)&route);
	struct net_endpoint next = route->asked;
	const bool is_home = route->step == AT_HOME;
	const bool leads_on = read_header(
		curl, is_home ? SERVICES_ENTRANCE_HEADER : SERVICES_MACHINE_HEADER, &next.address);
	end_search(routes, route);
	if (result != CURLE_OK || !is_signed(route, &node)) {
		if (is_home && next.port != route->notice.home.port)
			ask(routes, route, AT_HOME, route->notice.home);
	} else if (leads_on && route->step != AT_MACHINE) {
		ask(routes, route, is_home ? AT_ENTRANCE : AT_MACHINE, next);
	} else if (route->step != AT_ENTRANCE) {
		route->end.place = route->asked;
		memcpy(route->end.tls_key, node.tls_key, sizeof(route->end.tls_key));
		route->search_ms = uv_now(routes->server->loop) + STAY_MS;
	}
}

// ---- the trunk's consent ----

static struct https_route *note(struct https_routes *routes, const struct notice *notice)
{
	struct https_route *route = route_of(routes, notice->relay, true);
	if (!route)
		return NULL;
	route->notice = *notice;
	route->renews = false;
	route->until_ms = uv_now(routes->server->loop) + LIFE_MS;
	route->renew_ms = uv_now(routes->server->loop) + RENEW_MS;
	memcpy(route->end.pass, notice->pass, sizeof(notice->pass));
	return route;
}

void https_routes_learn(struct https_routes *routes, const struct forward_sender *from,
	const struct services_forwarded *answer)
{
	struct server *server = routes->server;
	struct notice notice = {.home = from->place};
	if (!from->is_direct ||
		!(server_has_entrance(server) || credit_pass_is_of_site(answer->pass)))
		return;
	memcpy(notice.relay, from->relay, sizeof(notice.relay));
	memcpy(notice.pass, answer->pass, sizeof(notice.pass));
	struct https_route *route = note(routes, &notice);
	if (!route)
		return;
	route->answers += route->answers < BUSY;
	if (route->answers < BUSY || uv_now(server->loop) < route->tell_ms)
		return;
	route->tell_ms = uv_now(server->loop) + TELL_MS;
	for (unsigned part = 0; part < STORE_EVENT_HTTPS_ROUTE_PARTS; part++)
		site_sync_tell(server, STORE_EVENT_HTTPS_ROUTE + part,
			(uint8_t *)&notice + (size_t)32 * part);
}

void https_routes_hear(struct https_routes *routes, unsigned part, const uint8_t bytes[static 32])
{
	if (!routes || part >= STORE_EVENT_HTTPS_ROUTE_PARTS)
		return;
	memcpy((uint8_t *)&routes->heard + (size_t)32 * part, bytes, 32);
	if (part + 1 < STORE_EVENT_HTTPS_ROUTE_PARTS)
		return;
	struct https_route *route = note(routes, &routes->heard);
	if (route)
		route->answers = BUSY;
	sodium_memzero(&routes->heard, sizeof(routes->heard));
}

// Sends a greeting through the trunk. A standby tries, too, so a new holder renews at once.
static void renew(const struct https_routes *routes, struct https_route *route)
{
	uint8_t bytes[SERVICES_FORWARD_SIZE + SEALED_GREETING_SIZE];
	route->renew_ms = uv_now(routes->server->loop) + AGAIN_MS;
	if (!route->renews)
		randombytes_buf(route->transaction, sizeof(route->transaction));
	route->renews = true;
	randombytes_buf(bytes, sizeof(bytes));
	services_forward_build(bytes, SERVICES_FORWARD_SIZE,
		&(struct services_forward){.relay = route->notice.relay, .hops = 1});
	control_link_send_forward(routes->server->control, route->notice.relay,
		&(struct trunk_forward){.transaction = route->transaction,
			.kind = FORWARD_REQUEST,
			.total = sizeof(bytes),
			.bytes = bytes});
}

void https_routes_take_forward(struct https_routes *routes, const struct forward_sender *from,
	const struct trunk_forward *message)
{
	const struct https_route *route = route_of(routes, from->relay, false);
	struct services_forwarded answer;
	if (route && route->renews && message->kind == FORWARD_ANSWER &&
		memcmp(route->transaction, message->transaction, sizeof(route->transaction)) == 0 &&
		services_forwarded_parse(message->bytes, forward_piece_size(message), &answer) == 0)
		https_routes_learn(routes, from, &answer);
}

// ---- use ----

const struct https_route_end *https_routes_find(struct https_routes *routes, const uint8_t *relay)
{
	const uint64_t now_ms = uv_now(routes->server->loop);
	struct https_route *route = route_of(routes, relay, false);
	if (!route || route->answers < BUSY || blocklist_has(&route->notice.home.address))
		return NULL;
	if (now_ms >= route->renew_ms)
		renew(routes, route);
	if (!route->curl && now_ms >= route->search_ms)
		ask(routes, route, AT_HOME,
			(struct net_endpoint){
				.address = route->notice.home.address, .port = HTTPS_PORT});
	return route->end.place.port != 0 ? &route->end : NULL;
}

void https_routes_fail(struct https_routes *routes, const uint8_t *relay)
{
	struct https_route *route = route_of(routes, relay, false);
	if (!route || route->end.place.port == 0)
		return;
	route->end.place.port = 0;
	route->search_ms = uv_now(routes->server->loop) + CLOSED_MS;
}

// ---- life ----

static void expire(struct https_routes *routes, uint64_t now_ms)
{
	for (struct https_route *route = routes->all; route < routes->all + ROUTES; route++)
		if (route->until_ms != 0 && now_ms >= route->until_ms) {
			end_search(routes, route);
			sodium_memzero(route, sizeof(*route));
		}
}

void https_routes_tick(struct https_routes *routes)
{
	expire(routes, uv_now(routes->server->loop));
}

struct https_routes *https_routes_open(struct server *server)
{
	struct https_routes *routes = calloc(1, sizeof(*routes));
	if (!routes)
		return NULL;
	routes->server = server;
	randombytes_buf(routes->key, sizeof(routes->key));
	routes->curl = curl_loop_begin(
		server->loop, &(struct curl_loop_calls){.done = on_done, .closed = free}, routes);
	if (routes->curl)
		return routes;
	free(routes);
	return NULL;
}

void https_routes_close(struct https_routes *routes)
{
	if (!routes)
		return;
	expire(routes, UINT64_MAX);
	curl_loop_end(routes->curl);
}
