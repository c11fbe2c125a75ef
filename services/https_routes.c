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
	LANES = 1024,
	WAYS = 8, // slots that one relay can take
	BUSY = 8, // answers through the trunk before a lane is worth its handshakes
	HTTPS_PORT = 443,
	LIFE_MS = 30000,
	RENEW_MS = 10000,
	TELL_MS = 5000,
	AGAIN_MS = 1000,
	CLOSED_MS = 5000, // after a failure
	STAY_MS = 60000,
	STEP_MS = 2500,
};

// What the trunk has proven. The machines of a site pass it on as STORE_NEWS_LANE.
struct notice {
	uint8_t relay[SERVICES_RELAY_ID_SIZE], pass[SERVICES_CREDIT_SIZE];
	struct net_endpoint home;
	uint8_t zeros[24];
};
static_assert(sizeof(struct notice) == (size_t)STORE_NEWS_LANE_PARTS * 32, "crosses the pool");

struct lane {
	struct notice notice;
	uint64_t until_ms; // 0: the slot is free
	uint64_t renew_ms, tell_ms, search_ms;
	unsigned answers;                             // up to BUSY
	uint8_t transaction[NATIVE_TRANSACTION_SIZE]; // of the renewal
	bool renews;
	struct lane_end end; // port 0: the lane is closed
	// The search for a machine.
	CURL *curl; // NULL: none runs
	enum step { AT_HOME, AT_ENTRANCE, AT_MACHINE } step;
	struct net_endpoint asked;
	uint8_t node[SERVICES_NODE_SIZE];
	size_t node_size;
};

struct lanes {
	struct server *server;
	struct curl_loop *curl;
	uint8_t key[crypto_shorthash_KEYBYTES];
	struct notice heard;
	struct lane all[LANES];
};

// Returns the relay's lane. Without one, returns a free slot if `adds` is set, or NULL.
static struct lane *lane_of(struct lanes *lanes, const uint8_t *relay, bool adds)
{
	struct lane *unused = NULL;
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, relay, SERVICES_RELAY_ID_SIZE, lanes->key);
	for (unsigned i = 0; i < WAYS; i++) {
		struct lane *lane = &lanes->all[(hash + i) % LANES];
		if (lane->until_ms == 0)
			unused = lane;
		else if (memcmp(lane->notice.relay, relay, SERVICES_RELAY_ID_SIZE) == 0)
			return lane;
	}
	return adds ? unused : NULL;
}

// ---- the search for a machine ----

static size_t on_write(char *data, size_t one, size_t size, void *context)
{
	struct lane *lane = context;
	(void)one;
	if (size > sizeof(lane->node) - lane->node_size)
		return 0;
	memcpy(lane->node + lane->node_size, data, size);
	lane->node_size += size;
	return size;
}

static void end_search(struct lanes *lanes, struct lane *lane)
{
	if (!lane->curl)
		return;
	curl_loop_remove(lanes->curl, lane->curl);
	curl_easy_cleanup(lane->curl);
	lane->curl = NULL;
}

// Lets a relay name a private address only in the range in which it has proven its key.
static bool may_ask(const struct lane *lane, const struct net_address *address)
{
	const char *range = "", *proven = "";
	(void)special_range_denied(&lane->notice.home.address, &proven);
	return !blocklist_has(address) &&
	       (!special_range_denied(address, &range) || strcmp(range, proven) == 0);
}

static void ask(struct lanes *lanes, struct lane *lane, enum step step, struct net_endpoint at)
{
	char host[NET_ENDPOINT_TEXT_SIZE], url[NET_ENDPOINT_TEXT_SIZE + 32];
	lane->search_ms = uv_now(lanes->server->loop) + CLOSED_MS;
	lane->curl = may_ask(lane, &at.address) ? curl_easy_init() : NULL;
	if (!lane->curl)
		return;
	lane->step = step;
	lane->asked = at;
	lane->node_size = 0;
	snprintf(url, sizeof(url), "https://%s/v1/node", net_endpoint_format(&at, host));
	curl_loop_prepare(lane->curl, url, lane);
	curl_easy_setopt(lane->curl, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(lane->curl, CURLOPT_FORBID_REUSE, 1L);
	curl_easy_setopt(lane->curl, CURLOPT_WRITEFUNCTION, on_write);
	curl_easy_setopt(lane->curl, CURLOPT_WRITEDATA, lane);
	curl_easy_setopt(lane->curl, CURLOPT_TIMEOUT_MS, (long)STEP_MS);
	pacer_charge(desk_pacer(lanes->server->desk), PACER_HANDSHAKE);
	curl_loop_add(lanes->curl, lane->curl);
}

// Returns true if the lane's relay has signed the TLS key. Requests pin that key, so a forged
// header can only make them fail.
static bool is_signed(const struct lane *lane, struct services_node *node)
{
	uint8_t key[SERVICES_KEY_SIZE];
	return services_node_parse(lane->node, lane->node_size, node) == 0 &&
	       crypto_sign_ed25519_pk_to_curve25519(key, node->signer) == 0 &&
	       memcmp(key, lane->notice.relay, SERVICES_RELAY_ID_SIZE) == 0 &&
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
	struct lanes *lanes = context;
	struct lane *lane = NULL;
	struct services_node node;
	curl_easy_getinfo(curl, CURLINFO_PRIVATE, (char **)&lane);
	struct net_endpoint next = lane->asked;
	const bool is_home = lane->step == AT_HOME;
	const bool leads_on = read_header(
		curl, is_home ? SERVICES_ENTRANCE_HEADER : SERVICES_MACHINE_HEADER, &next.address);
	end_search(lanes, lane);
	if (result != CURLE_OK || !is_signed(lane, &node)) {
		if (is_home && next.port != lane->notice.home.port)
			ask(lanes, lane, AT_HOME, lane->notice.home);
	} else if (leads_on && lane->step != AT_MACHINE) {
		ask(lanes, lane, is_home ? AT_ENTRANCE : AT_MACHINE, next);
	} else if (lane->step != AT_ENTRANCE) {
		lane->end.place = lane->asked;
		memcpy(lane->end.tls_key, node.tls_key, sizeof(lane->end.tls_key));
		lane->search_ms = uv_now(lanes->server->loop) + STAY_MS;
	}
}

// ---- the trunk's consent ----

static struct lane *note(struct lanes *lanes, const struct notice *notice)
{
	struct lane *lane = lane_of(lanes, notice->relay, true);
	if (!lane)
		return NULL;
	lane->notice = *notice;
	lane->renews = false;
	lane->until_ms = uv_now(lanes->server->loop) + LIFE_MS;
	lane->renew_ms = uv_now(lanes->server->loop) + RENEW_MS;
	memcpy(lane->end.pass, notice->pass, sizeof(notice->pass));
	return lane;
}

void lanes_learn(struct lanes *lanes, const struct parcel_sender *from,
	const struct services_forwarded *answer)
{
	struct server *server = lanes->server;
	struct notice notice = {.home = from->place};
	if (!from->is_direct ||
		!(server_has_entrance(server) || credit_pass_is_of_site(answer->pass)))
		return;
	memcpy(notice.relay, from->relay, sizeof(notice.relay));
	memcpy(notice.pass, answer->pass, sizeof(notice.pass));
	struct lane *lane = note(lanes, &notice);
	if (!lane)
		return;
	lane->answers += lane->answers < BUSY;
	if (lane->answers < BUSY || uv_now(server->loop) < lane->tell_ms)
		return;
	lane->tell_ms = uv_now(server->loop) + TELL_MS;
	for (unsigned part = 0; part < STORE_NEWS_LANE_PARTS; part++)
		site_desk_tell(
			server, STORE_NEWS_LANE + part, (uint8_t *)&notice + (size_t)32 * part);
}

void lanes_hear(struct lanes *lanes, unsigned part, const uint8_t bytes[static 32])
{
	if (!lanes || part >= STORE_NEWS_LANE_PARTS)
		return;
	memcpy((uint8_t *)&lanes->heard + (size_t)32 * part, bytes, 32);
	if (part + 1 < STORE_NEWS_LANE_PARTS)
		return;
	struct lane *lane = note(lanes, &lanes->heard);
	if (lane)
		lane->answers = BUSY;
	sodium_memzero(&lanes->heard, sizeof(lanes->heard));
}

// Sends a greeting through the trunk. A standby tries, too, so a new holder renews at once.
static void renew(const struct lanes *lanes, struct lane *lane)
{
	uint8_t bytes[SERVICES_FORWARD_SIZE + SEALED_GREETING_SIZE];
	lane->renew_ms = uv_now(lanes->server->loop) + AGAIN_MS;
	if (!lane->renews)
		randombytes_buf(lane->transaction, sizeof(lane->transaction));
	lane->renews = true;
	randombytes_buf(bytes, sizeof(bytes));
	services_forward_build(bytes, SERVICES_FORWARD_SIZE,
		&(struct services_forward){.relay = lane->notice.relay, .hops = 1});
	desk_send_parcel(lanes->server->desk, lane->notice.relay,
		&(struct trunk_parcel){.transaction = lane->transaction,
			.kind = PARCEL_REQUEST,
			.total = sizeof(bytes),
			.bytes = bytes});
}

void lanes_take_parcel(
	struct lanes *lanes, const struct parcel_sender *from, const struct trunk_parcel *parcel)
{
	const struct lane *lane = lane_of(lanes, from->relay, false);
	struct services_forwarded answer;
	if (lane && lane->renews && parcel->kind == PARCEL_ANSWER &&
		memcmp(lane->transaction, parcel->transaction, sizeof(lane->transaction)) == 0 &&
		services_forwarded_parse(parcel->bytes, parcel_piece_size(parcel), &answer) == 0)
		lanes_learn(lanes, from, &answer);
}

// ---- use ----

const struct lane_end *lanes_find(struct lanes *lanes, const uint8_t *relay)
{
	const uint64_t now_ms = uv_now(lanes->server->loop);
	struct lane *lane = lane_of(lanes, relay, false);
	if (!lane || lane->answers < BUSY || blocklist_has(&lane->notice.home.address))
		return NULL;
	if (now_ms >= lane->renew_ms)
		renew(lanes, lane);
	if (!lane->curl && now_ms >= lane->search_ms)
		ask(lanes, lane, AT_HOME,
			(struct net_endpoint){
				.address = lane->notice.home.address, .port = HTTPS_PORT});
	return lane->end.place.port != 0 ? &lane->end : NULL;
}

void lanes_fail(struct lanes *lanes, const uint8_t *relay)
{
	struct lane *lane = lane_of(lanes, relay, false);
	if (!lane || lane->end.place.port == 0)
		return;
	lane->end.place.port = 0;
	lane->search_ms = uv_now(lanes->server->loop) + CLOSED_MS;
}

// ---- life ----

static void expire(struct lanes *lanes, uint64_t now_ms)
{
	for (struct lane *lane = lanes->all; lane < lanes->all + LANES; lane++)
		if (lane->until_ms != 0 && now_ms >= lane->until_ms) {
			end_search(lanes, lane);
			sodium_memzero(lane, sizeof(*lane));
		}
}

void lanes_tick(struct lanes *lanes)
{
	expire(lanes, uv_now(lanes->server->loop));
}

struct lanes *lanes_open(struct server *server)
{
	struct lanes *lanes = calloc(1, sizeof(*lanes));
	if (!lanes)
		return NULL;
	lanes->server = server;
	randombytes_buf(lanes->key, sizeof(lanes->key));
	lanes->curl = curl_loop_begin(
		server->loop, &(struct curl_loop_calls){.done = on_done, .closed = free}, lanes);
	if (lanes->curl)
		return lanes;
	free(lanes);
	return NULL;
}

void lanes_close(struct lanes *lanes)
{
	if (!lanes)
		return;
	expire(lanes, UINT64_MAX);
	curl_loop_end(lanes->curl);
}
