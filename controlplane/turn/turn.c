// SPDX-License-Identifier: BSD-3-Clause
// The TURN core's outside: life and connection, dispatch of punted requests and of the dataplane's
// answers, the clock. The methods are in allocate.c, refresh.c and permission.c, what a new
// connection is told of live allocations in snapshot.c.
#include "controlplane/turn/turn.h"

#include "controlplane/turn/private.h"
#include "controlplane/turn/rest_name.h"
#include "controlplane/turn/secret_uses.h"
#include "controlplane/turn/stun_reply.h"
#include "controlplane/turn/watch.h"
#include "dataplane/api/ways.h"
#include "lib/net/special_ranges.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { UNKNOWN_MAX = 16 };

struct turn_core *turn_core_create(const struct config *config, const struct turn_output *output)
{
	struct turn_core *core = calloc(1, sizeof(*core));
	if (core == NULL)
		return NULL;
	core->config = config;
	core->output = *output;
	peer_rules_init(&core->peers, config);
	quota_init(&core->credential_quota, turn_user_quota(config));
	quota_init(&core->prefix_quota, config->turn.prefix_quota);
	core->credential_quota.told_apart = TURN_TAG_USER_BITS;
	id_table_init(&core->allocations, sizeof(struct turn_allocation));
	id_table_init(&core->ended, 0);
	id_table_init(&core->blocked.keys, 0);
	reservations_init(&core->reservations);
	core->tokens.output = &core->output;
	if (token_keys_init(&core->tokens.keys) != 0 ||
		authentication_init(&core->authentication, config) != 0 ||
		turn_in_flight_init(&core->in_flight) != 0 || !blocked_users_reserve(core, 0)) {
		turn_core_free(core);
		return NULL;
	}
	for (unsigned i = 0; i < config_own_count(config); i++) {
		if (relay_pool_init(&core->pools[i], &config->address.listen[i],
			    config->address.relay_first, config->address.relay_last) != 0) {
			turn_core_free(core);
			return NULL;
		}
		core->pool_count = i + 1;
	}
	return core;
}

void turn_core_free(struct turn_core *core)
{
	if (core == NULL)
		return;
	for (unsigned i = 0; i < core->pool_count; i++)
		relay_pool_free(&core->pools[i]);
	turn_in_flight_free(&core->in_flight);
	reservations_free(&core->reservations);
	id_table_free(&core->allocations);
	id_table_free(&core->ended);
	id_table_free(&core->blocked.keys);
	free(core->blocked.list);
	quota_free(&core->credential_quota);
	quota_free(&core->prefix_quota);
	peer_rules_free(&core->peers);
	authentication_free(&core->authentication);
	token_keys_free(&core->tokens.keys);
	sodium_memzero(core, sizeof(*core));
	free(core);
}

uint64_t turn_tag(
	const struct turn_core *core, enum turn_tag_domain domain, const void *data, size_t length)
{
	uint64_t tag;
	crypto_shorthash((uint8_t *)&tag, data, length, core->tag_keys[domain]);
	return tag == 0 ? 1 : tag;
}

static void forget_allocations(struct turn_core *core)
{
	for (unsigned i = 0; i < core->pool_count; i++) {
		struct relay_pool *pool = &core->pools[i];
		for (uint32_t port = pool->first; port <= pool->last; port++) {
			relay_pool_give_back(pool, (uint16_t)port);
			relay_pool_change(
				pool, (uint16_t)port, RELAY_PORT_RESERVED, RELAY_PORT_FREE);
		}
	}
	id_table_clear(&core->allocations);
	reservations_clear(&core->reservations);
	quota_clear(&core->credential_quota);
	quota_clear(&core->prefix_quota);
	turn_in_flight_clear(&core->in_flight);
	memset(&core->tenants, 0, sizeof(core->tenants));
}

void turn_core_connected(struct turn_core *core, const struct api_hello_answer *hello)
{
	if (hello->instance == 0 || hello->instance != core->instance) {
		forget_allocations(core);
		core->ready = false;
	}
	core->instance = hello->instance;
	for (unsigned domain = 0; domain < TURN_TAG_DOMAINS; domain++) {
		const uint8_t name = (uint8_t)domain;
		crypto_generichash(core->tag_keys[domain], sizeof(core->tag_keys[domain]), &name,
			sizeof(name), hello->tag_key, sizeof(hello->tag_key));
	}
	nonce_keys_share(&core->authentication.nonces, hello->secret);
	core->draining = hello->draining != 0;
	turn_core_snapshot_begin(core);
}

void turn_core_local_addresses(
	struct turn_core *core, const struct net_address *addresses, size_t count)
{
	peer_rules_set_local(&core->peers, addresses, count);
}

const struct peer_lists *turn_core_peer_lists(const struct turn_core *core)
{
	return &core->peers.lists;
}

const struct tenants *turn_core_tenants(const struct turn_core *core)
{
	return &core->tenants;
}

void turn_core_tenant_item(struct turn_core *core, const struct api_tenant *item)
{
	tenants_learn(&core->tenants, item, !core->ready);
}

void turn_core_drain(struct turn_core *core, bool on)
{
	core->draining = on;
}

bool turn_install(struct turn_core *core, const struct turn_request *request, enum api_type type,
	const void *payload, uint32_t size, uint64_t now_ms)
{
	if (!turn_in_flight_reserve(&core->in_flight)) {
		turn_count(core, TURN_COUNTER_in_flight_full);
		return false;
	}
	uint32_t id = core->output.install(core->output.context, type, payload, size);
	if (id == 0) {
		turn_count(core, TURN_COUNTER_install_failed);
		return false;
	}
	return turn_in_flight_add(&core->in_flight, id, request, now_ms);
}

bool turn_owns_allocation(struct turn_core *core, struct turn_call *call)
{
	if (call->context->allocation_id == 0) {
		turn_reply_error(core, &call->request, 437);
		return false;
	}
	if (call->request.authenticated &&
		call->context->credential_tag != call->request.credential_tag) {
		turn_reply_error(core, &call->request, 441);
		return false;
	}
	call->request.allocation_id = call->context->allocation_id;
	return true;
}

// Whether the user that the request names has the allocation that it came over.
static bool names_owner(const struct turn_core *core, const struct turn_call *call)
{
	struct stun_attribute name;
	return call->context->allocation_id != 0 &&
	       stun_find(call->message, STUN_USERNAME, &name) &&
	       turn_tag(core, TURN_TAG_CREDENTIAL, name.value, name.length) ==
		       call->context->credential_tag;
}

// A user gets new REST credentials as often as they like: all of them count as one. An allocation
// may also be tagged with the whole name alone, and stays its credential's.
static uint64_t credential_tag(const struct turn_core *core,
	const struct api_allocation_context *context, const struct authentication_result *result,
	uint16_t tenant)
{
	uint64_t whole = turn_tag(core, TURN_TAG_CREDENTIAL, result->name, result->name_length);
	if (result->rest_user == NULL ||
		(context->allocation_id != 0 && context->credential_tag == whole))
		return whole;
	uint64_t user =
		turn_tag(core, TURN_TAG_REST_USER, result->rest_user, result->rest_user_length);
	user ^= tenant; // two tenants may have users of one name
	uint64_t tag = (user & TURN_TAG_USER_BITS) | (whole & ~TURN_TAG_USER_BITS);
	return tag == 0 ? 1 : tag;
}

// Returns the configured tenant of the allocation that a request came over, or NULL.
static const struct config_tenant *allocation_tenant(
	const struct turn_core *core, const struct api_allocation_context *context)
{
	const unsigned number = context->flags >> API_TENANT_SHIFT;
	return core->tenants.list[number].is_configured
		       ? &core->config->turn.tenants[core->tenants.places[number]]
		       : NULL;
}

// Sets the request's tenant. An allocation keeps its own, so that a call goes on when its secret
// moves to another tenant.
static void choose_tenant(const struct turn_core *core, struct turn_call *call,
	const struct authentication_result *result)
{
	struct turn_request *request = &call->request;

	if (call->context->allocation_id != 0) {
		request->tenant = call->context->flags >> API_TENANT_SHIFT;
	} else if (result->tenant != NULL) {
		request->tenant =
			core->tenants.numbers[result->tenant - core->config->turn.tenants];
		request->tenant_lacks_number = request->tenant == API_TENANT_NONE;
	} else if (result->is_probe) {
		request->tenant = API_TENANT_PROBE;
	}
}

static void count_refused(struct turn_core *core, enum authentication_failure failure)
{
	static const enum turn_counter counters[] = {
		[AUTHENTICATION_NO_CREDENTIALS] = TURN_COUNTER_first_challenges,
		[AUTHENTICATION_UNKNOWN_NAME] = TURN_COUNTER_unknown_names,
		[AUTHENTICATION_WRONG_PASSWORD] = TURN_COUNTER_wrong_passwords,
	};
	turn_count(core, counters[failure]);
}

// [turn] realm may have changed since the allocation was made. Clients take the new realm from a
// 438, while a 401 to a signed request ends their call.
static bool is_of_earlier_realm(const struct turn_core *core, const struct turn_call *call)
{
	const char *realm = core->config->turn.realm;
	struct stun_attribute named;
	return call->context->allocation_id != 0 && stun_find(call->message, STUN_REALM, &named) &&
	       (named.length != strlen(realm) || memcmp(named.value, realm, named.length) != 0);
}

// Recognises the probe where no password is asked for. Only relay-front knows its name.
static bool names_probe(const struct turn_core *core, const struct turn_call *call)
{
	const char *user = core->output.own_user;
	struct stun_attribute name;
	return user != NULL && stun_find(call->message, STUN_USERNAME, &name) && name.length > 0 &&
	       name.length == strlen(user) && sodium_memcmp(name.value, user, name.length) == 0;
}

// Limits the lifetime by the expiry of a REST credential. Returns false if it is too late for this
// request. An expired credential serves only its own allocation, for [turn] credential-grace.
static bool take_expiry(
	struct turn_core *core, struct turn_call *call, uint64_t expiry_s, uint64_t wall_s)
{
	const uint64_t end_s = expiry_s + core->config->turn.credential_grace;
	const bool is_own = call->context->allocation_id != 0 &&
			    call->context->credential_tag == call->request.credential_tag;

	if (wall_s >= (is_own ? end_s : expiry_s))
		return false;
	if (expiry_s > REST_NAME_TIME_MAX && call->request.method == STUN_ALLOCATE)
		turn_count(core, TURN_COUNTER_endless_credentials);
	call->lifetime_max_s = end_s - wall_s;
	return true;
}

// True when the request may go on; otherwise it has been answered.
static bool authenticate(struct turn_core *core, struct turn_call *call, uint64_t wall_s)
{
	struct turn_request *request = &call->request;
	if (core->config->turn.auth == CONFIG_AUTH_OPEN) {
		if (names_probe(core, call))
			request->tenant = API_TENANT_PROBE;
		return true;
	}
	struct authentication_input input = {.message = call->message,
		.client = &request->client,
		.server = &request->server,
		.now_ms = call->now_ms,
		.wall_s = wall_s,
		.tokens = &core->tokens,
		.has_allocation = call->context->allocation_id != 0,
		.tenant_search = &core->tenant_search,
		.allocation_tenant = allocation_tenant(core, call->context)};
	if ((core->config->turn.auth & CONFIG_AUTH_TOKEN) != 0 ||
		core->config->turn.tenant_count > 0) {
		input.own_allocation = names_owner(core, call);
		input.prefix_tag = turn_prefix_tag(core, &request->client.address);
	}
	struct authentication_result result;
	authentication_check(&core->authentication, &input, &result);
	if (result.evaluated)
		turn_count(core, TURN_COUNTER_token_evaluations);
	if (result.error == 401 && is_of_earlier_realm(core, call))
		result.error = 438;
	if (result.error == 0) {
		request->authenticated = true;
		request->integrity = result.integrity;
		request->key = result.key;
		request->by_token = result.by_token;
		request->key_id = result.key_id;
		memcpy(request->nonce, result.nonce, sizeof(request->nonce));
		choose_tenant(core, call, &result);
		request->credential_tag =
			credential_tag(core, call->context, &result, request->tenant);
		request->is_shared = result.is_shared;
		if (result.rest_user != NULL && !take_expiry(core, call, result.expiry_s, wall_s)) {
			request->authenticated = false;
			result.error = 401;
			turn_count(core, TURN_COUNTER_expired_credentials);
		} else if (result.rest_user != NULL && core->output.secret_uses != NULL) {
			secret_uses_note(
				*core->output.secret_uses, result.tenant, result.secret, wall_s);
		}
	} else if (result.error == 401) {
		count_refused(core, result.failure);
	}
	stun_key_wipe(&result.key);
	if (result.error == AUTHENTICATION_LATER)
		turn_count(core, result.search_rationed ? TURN_COUNTER_tenant_search_rationed
							: TURN_COUNTER_token_rationed);
	else if (result.error == 400)
		turn_reply_error(core, request, 400);
	else if (result.error != 0)
		turn_reply_challenge(core, request, result.error, call->now_ms);
	return result.error == 0;
}

static void dispatch(struct turn_core *core, struct turn_call *call)
{
	uint16_t unknown[UNKNOWN_MAX];
	// Others below 0x8000 earn a 420 (RFC 8489 6.3.1, 14).
	size_t count = stun_unknown_attributes(call->message, stun_turn_attributes,
		stun_turn_attribute_count, unknown, UNKNOWN_MAX);
	if (count > 0) {
		turn_reply_unknown(core, &call->request, unknown, count);
		return;
	}
	if (blocked_users_match(core, call->request.credential_tag, call->request.tenant) ||
		(call->request.method == STUN_ALLOCATE &&
			special_range_tunnel(&call->request.client.address))) {
		turn_reply_error(core, &call->request, 403);
		return;
	}
	switch (call->request.method) {
	case STUN_ALLOCATE:
		turn_allocate(core, call);
		break;
	case STUN_REFRESH:
		turn_refresh(core, call);
		break;
	case STUN_CREATE_PERMISSION:
		turn_create_permission(core, call);
		break;
	default:
		turn_channel_bind(core, call);
		break;
	}
}

// [turn] udp = no spares the live allocations, and the relay's own probe.
static bool is_barred_by_udp(const struct turn_core *core, const struct turn_call *call)
{
	return !core->config->turn.udp && !way_is_front(call->request.server.reserved) &&
	       call->context->allocation_id == 0 && !turn_is_from_relay(core, &call->request);
}

void turn_core_punt(struct turn_core *core, const struct api_punt *punt, const uint8_t *payload,
	uint64_t now_ms, uint64_t wall_s)
{
	struct stun_message message;
	nonce_keys_advance(&core->authentication.nonces, now_ms);
	if (core->output.site_secret)
		nonce_keys_advance_site(&core->authentication.nonces,
			core->output.site_secret(core->output.context), wall_s);
	if (stun_parse(payload, punt->length, &message) != 0) {
		turn_count(core, TURN_COUNTER_malformed);
		return;
	}
	// Unsupported methods are dropped in silence (RFC 8489 6.3); Binding is the worker's.
	if (message.class != STUN_REQUEST ||
		(message.method != STUN_ALLOCATE && message.method != STUN_REFRESH &&
			message.method != STUN_CREATE_PERMISSION &&
			message.method != STUN_CHANNEL_BIND)) {
		turn_count(core, TURN_COUNTER_unexpected_method);
		return;
	}
	struct turn_call call = {.message = &message,
		.context = &punt->allocation,
		.now_ms = now_ms,
		.lifetime_max_s = UINT64_MAX,
		.is_plain_tcp = punt->is_plain_tcp != 0,
		.request = {.client = punt->source,
			.server = punt->destination,
			.method = message.method,
			.length = (uint16_t)message.length,
			.worker = punt->worker,
			.flags = watch_transport(punt),
			.has_fingerprint = message.has_fingerprint}};
	memcpy(call.request.transaction, stun_transaction(&message), STUN_TRANSACTION_LENGTH);
	if (message.method == STUN_ALLOCATE) {
		// The quota's cache line arrives while the request is authenticated.
		call.request.prefix_tag = turn_prefix_tag(core, &punt->source.address);
		quota_prefetch(&core->prefix_quota, call.request.prefix_tag);
	}
	watch_request_begin(core);
	if (is_barred_by_udp(core, &call))
		turn_count(core, TURN_COUNTER_udp_off);
	else if (!core->config->turn.enabled)
		turn_reply_error(core, &call.request, 403);
	else if (turn_in_flight_duplicate(&core->in_flight, &call.request))
		turn_count(core, TURN_COUNTER_retransmissions);
	else if (!turn_redirect(core, &call) && authenticate(core, &call, wall_s))
		dispatch(core, &call);
	watch_request_end(core, &call.request, &call, now_ms, wall_s);
	sodium_memzero(&call, sizeof(call));
}

void turn_core_answer(struct turn_core *core, uint32_t id, int result, uint64_t now_ms)
{
	struct turn_request request;
	if (turn_in_flight_end_part(&core->in_flight, id, &result) ||
		!turn_in_flight_take(&core->in_flight, id, &request))
		return;
	watch_request_begin(core);
	// The connection to answer over is gone; the client will ask again.
	if (result == -ENOTCONN)
		request.given_up = true;
	if (result != 0)
		turn_count(core, TURN_COUNTER_install_failed);
	switch (request.method) {
	case STUN_ALLOCATE:
		turn_allocate_done(core, &request, result, now_ms);
		break;
	case STUN_REFRESH:
		turn_refresh_done(core, &request, result);
		break;
	case STUN_CREATE_PERMISSION:
		turn_create_permission_done(core, &request, result);
		break;
	default:
		turn_channel_bind_done(core, &request, result);
		break;
	}
	watch_request_end(core, &request, nullptr, now_ms, 0);
	sodium_memzero(&request, sizeof(request));
}

bool turn_core_spent(struct turn_core *core, uint64_t purchase, int result, uint64_t now_ms)
{
	struct turn_request request;
	bool given = result != 0;
	if (turn_in_flight_take(&core->in_flight, purchase, &request))
		given = turn_allocate_paid(core, &request, result, now_ms);
	sodium_memzero(&request, sizeof(request));
	return given;
}

void turn_core_expired(struct turn_core *core, uint64_t allocation_id)
{
	turn_allocation_release(core, allocation_id);
	// A snapshot that was begun before may still tell it.
	if (core->counting && allocation_id != 0)
		id_table_insert(&core->ended, allocation_id);
}

uint64_t turn_core_tick(struct turn_core *core, uint64_t now_ms)
{
	nonce_keys_advance(&core->authentication.nonces, now_ms);
	struct reservation over[256]; // the next tick takes the rest
	const size_t count = reservations_expire(
		&core->reservations, now_ms, over, sizeof(over) / sizeof(over[0]));
	for (size_t i = 0; i < count; i++)
		turn_reservation_release(core, &over[i]);
	if (now_ms >= core->next_rest_step_ms) {
		core->next_rest_step_ms = now_ms + RELAY_REST_STEP_MS;
		for (unsigned i = 0; i < core->pool_count; i++)
			relay_pool_step(&core->pools[i]);
	}
	uint64_t next = turn_in_flight_give_up(&core->in_flight, now_ms);
	if (core->next_rest_step_ms < next)
		next = core->next_rest_step_ms;
	if (core->reservations.next_expiry_ms < next)
		next = core->reservations.next_expiry_ms;
	uint64_t rotation = (core->authentication.nonces.own.hour + 1) * NONCE_LIFETIME_MS;
	if (rotation < next)
		next = rotation;
	uint64_t note = turn_counters_note(core, now_ms);
	if (note < next)
		next = note;
	return next > now_ms ? next - now_ms : 1;
}

void turn_core_usage(const struct turn_core *core, struct turn_usage *out)
{
	*out = (struct turn_usage){.allocations = core->allocations.count,
		.of_probe = core->tenants.list[API_TENANT_PROBE].allocations,
		.reservations = core->reservations.by_token.count,
		.in_flight = turn_in_flight_count(&core->in_flight),
		.quotas = (uint64_t)core->credential_quota.counts.count +
			  core->prefix_quota.counts.count};
	for (unsigned i = 0; i < core->pool_count; i++) {
		const struct relay_pool *pool = &core->pools[i];
		if (!config_relays_from(core->config, i))
			continue;
		unsigned slot = pool->address.family == NET_IPV4 ? 0 : 1;
		const struct busy_ports *busy = core->output.busy_ports;
		const uint32_t available = busy != NULL ? relay_pool_available(pool, &busy->used)
							: pool->count[RELAY_PORT_FREE];
		out->ports_free += available;
		out->ports_total += (uint64_t)pool->last - pool->first + 1;
		out->family_free[slot] += available;
	}
}
