// SPDX-License-Identifier: BSD-3-Clause
// See mesh_registrar.h.
#include "tests/sim/mesh_registrar.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_US = 100, TICK_MS = 1000, KEEPALIVE_S = 20 };

struct registrar *registrars;
unsigned registrar_count;

static uint64_t wall_s(const struct registrar *registrar)
{
	return world_wall_ms(registrar->node) / 1000;
}

// ---- pairs ----

static struct native_handle handle_of(
	const struct registrar *registrar, const struct pair *pair, bool far)
{
	const unsigned end = far ? 1u - pair->near : pair->near;
	return (struct native_handle){
		pair->generation, (uint32_t)(pair - registrar->pairs) * 2 + end};
}

// far: the handle is that of the end in the trunk. Also a pair that has ended, until its place is
// taken.
static struct pair *find(struct registrar *registrar, const struct native_handle *handle, bool far)
{
	struct pair *pair = &registrar->pairs[handle->index / 2 % PAIRS];
	return handle->index / 2 < PAIRS && pair->generation == handle->generation &&
			       (handle->index % 2 == pair->near) == !far
		       ? pair
		       : NULL;
}

struct pair *registrar_pair_of(struct registrar *registrar, const uint8_t *open_id)
{
	for (unsigned i = 0; i < PAIRS; i++)
		if (registrar->pairs[i].live &&
			memcmp(registrar->pairs[i].open_id, open_id, NATIVE_OPEN_ID_SIZE) == 0)
			return &registrar->pairs[i];
	return NULL;
}

static bool knows_far(const struct pair *pair)
{
	static const uint8_t none[NATIVE_HANDLE_SIZE];
	return memcmp(pair->far.far_handle, none, sizeof(none)) != 0;
}

static void send_far(const struct registrar *registrar, const struct pair *pair,
	const uint8_t *message, size_t size)
{
	struct played_dataplane *plane = &registrar->node->plane;
	const struct played_trunk *trunk = played_find(plane, pair->far.slot, pair->far.generation);
	if (trunk && knows_far(pair) && !(trunk->set.flags & API_TRUNK_WAIT))
		played_send_frame(plane, trunk, NULL, message, size);
}

static struct native_handle far_handle(const struct pair *pair)
{
	struct native_by_handle data = {0};
	native_by_handle_parse(pair->far.far_handle, NATIVE_HANDLE_SIZE, &data);
	return data.handle;
}

static void send_closed(const struct registrar *registrar, const struct pair *pair)
{
	static const uint8_t none[NATIVE_COOKIE_SIZE + NATIVE_PROOF_SIZE];
	uint8_t message[64];
	const struct native_closed closed = {.transaction = none,
		.handle = far_handle(pair),
		.reason = NATIVE_CLOSED_BY_PEER,
		.proof = none};
	send_far(registrar, pair, message, native_closed_build(message, sizeof(message), &closed));
}

static int install_pair(struct registrar *registrar, const struct api_handles_install *in,
	struct api_handles_installed *out)
{
	const unsigned near = in->end[0].client.address.family == NET_TRUNK;
	const struct api_handle_end *client = &in->end[near];
	struct pair *pair = registrar_pair_of(registrar, in->open_id);
	struct api_trunk_place far;
	memcpy(&far, in->end[1 - near].client.address.bytes, sizeof(far));
	const struct played_trunk *trunk =
		played_find(&registrar->node->plane, far.slot, far.generation);
	if (!trunk)
		return -ENOENT;
	if (pair && (memcmp(pair->key, client->key, sizeof(pair->key)) != 0 ||
			    pair->far.slot != far.slot || pair->far.generation != far.generation))
		return -EEXIST;
	out->again = pair != NULL;
	for (unsigned i = 0; i < PAIRS && !pair; i++)
		if (!registrar->pairs[i].live)
			pair = &registrar->pairs[i];
	if (!pair)
		return -ENOSPC;
	if (!out->again) {
		*pair = (struct pair){.live = true,
			.near = (uint8_t)near,
			.generation = (uint16_t)(pair->generation + 1),
			.client = client->client,
			.far = far,
			.instance = trunk->set.instance,
			.heard_ms = {clock_monotonic_ms(), clock_monotonic_ms()},
			.lifetime_ms = in->lifetime_ms};
		memcpy(pair->open_id, in->open_id, sizeof(pair->open_id));
		memcpy(pair->key, client->key, sizeof(pair->key));
	} else if (!knows_far(pair)) {
		pair->far = far;
	}
	for (unsigned end = 0; end < 2; end++) {
		const struct native_handle handle = handle_of(registrar, pair, end != near);
		out->generation[end] = handle.generation;
		out->index[end] = handle.index;
	}
	return 0;
}

static int join_pair(struct registrar *registrar, const struct api_handles_join *join)
{
	for (unsigned i = 0; i < PAIRS; i++) {
		struct pair *pair = &registrar->pairs[i];
		const struct native_handle own = handle_of(registrar, pair, true);
		uint8_t bytes[NATIVE_HANDLE_SIZE];
		native_handle_write(bytes, &own);
		if (!pair->live || memcmp(bytes, join->handle, sizeof(bytes)) != 0)
			continue;
		if (pair->far.slot != join->slot || pair->far.generation != join->generation)
			return -ENOENT;
		if (knows_far(pair) &&
			memcmp(pair->far.far_handle, join->far_handle, NATIVE_HANDLE_SIZE) != 0)
			return -EALREADY;
		memcpy(pair->far.far_handle, join->far_handle, NATIVE_HANDLE_SIZE);
		return 0;
	}
	return -ENOENT;
}

// ---- the registration core and its dataplane ----

struct answer {
	unsigned life;
	uint32_t id, size;
	int result;
	uint8_t bytes[sizeof(struct api_handles_installed)];
};

static void answer_now(void *object, uint64_t number)
{
	struct registrar *registrar = &registrars[number];
	struct answer *answer = object;
	if (registrar->core && registrar->life == answer->life)
		registration_core_answer(registrar->core, answer->id, answer->result, answer->bytes,
			answer->size, clock_monotonic_ms());
	free(answer);
}

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct registrar *registrar = context;
	struct answer *answer = calloc(1, sizeof(*answer));
	*answer = (struct answer){.life = registrar->life, .id = ++registrar->requests};
	if (type == API_TRUNK_SEND) {
		played_request(&registrar->node->plane, type, payload);
	} else if (type == API_HANDLES_INSTALL) {
		struct api_handles_installed installed = {0};
		answer->result = install_pair(registrar, payload, &installed);
		answer->size = answer->result == 0 ? sizeof(installed) : 0;
		memcpy(answer->bytes, &installed, sizeof(installed));
	} else if (type == API_HANDLES_JOIN) {
		answer->result = join_pair(registrar, payload);
	} else if (type == API_NATIVE_DELIVER) {
		const struct api_native_deliver *deliver = payload;
		const struct api_native_delivered delivered = {.devices = 1};
		const bool there = client_invited(registrar, deliver->address,
			(const uint8_t *)(deliver + 1), deliver->length);
		answer->result = there ? 0 : -ENOENT;
		answer->size = there ? sizeof(delivered) : 0;
		memcpy(answer->bytes, &delivered, sizeof(delivered));
	}
	(void)size;
	clock_after(ANSWER_US, answer_now, answer, (uint64_t)(registrar - registrars));
	return answer->id;
}

static void send_client(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	(void)context;
	client_hears(&send->destination, payload, send->length);
}

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct registrar *registrar = context;
	const unsigned result = mesh_core_reach(registrar->node->core, relay, trunk);
	node_wake(registrar->node);
	return result;
}

static void tick(void *object, uint64_t order)
{
	struct registrar *registrar = object;
	if (!registrar->core || registrar->order != order)
		return;
	registration_core_tick(registrar->core, clock_monotonic_ms(), wall_s(registrar));
	registrar_look(registrar);
	clock_after(TICK_MS * CLOCK_MS, tick, registrar, order);
}

void registrar_start(struct node *node)
{
	struct registrar *registrar = node->registrar;
	if (!registrar)
		return;
	const struct registration_output output = {
		.context = registrar, .install = install, .send = send_client, .reach = reach};
	struct api_hello_answer hello = {
		.version = API_VERSION, .workers = 1, .instance = node->instance};
	struct node_key key;
	memcpy(key.secret, node->key.secret, sizeof(key.secret));
	memcpy(key.public_key, node->key.public_key, sizeof(key.public_key));
	memcpy(hello.secret, &node->instance, sizeof(node->instance));
	node->config->registration.enabled = true;
	node->config->registration.keepalive = KEEPALIVE_S;
	node->config->registration.epoch = 3600;
	node->config->registration.lease = 600;
	registrar->life++;
	registrar->core = registration_core_create(node->config, &key, &output);
	registration_core_connected(
		registrar->core, &hello, clock_monotonic_ms(), wall_s(registrar));
	clock_after(0, tick, registrar, ++registrar->order);
}

void registrar_stop(struct node *node)
{
	if (!node->registrar)
		return;
	registration_core_free(node->registrar->core);
	node->registrar->core = NULL;
}

void registrar_forget(struct node *node)
{
	for (unsigned i = 0; node->registrar && i < PAIRS; i++)
		node->registrar->pairs[i].live = false;
}

void registrar_takes_call(struct node *node, const uint8_t *relay,
	const struct api_trunk_name *trunk, const uint8_t *message, size_t size)
{
	struct registrar *registrar = node->registrar;
	if (registrar && registrar->core)
		registration_core_relay(registrar->core, relay, trunk, message, size,
			clock_monotonic_ms(), wall_s(registrar));
}

// ---- what comes out of trunks ----

// A handle acts only from the trunk in which its end lies.
static struct pair *find_far(
	struct registrar *registrar, uint32_t slot, const struct native_handle *handle)
{
	struct pair *pair = find(registrar, handle, true);
	return pair && pair->far.slot == slot &&
			       pair->far.generation ==
				       registrar->node->plane.trunks[slot].generation
		       ? pair
		       : NULL;
}

void registrar_takes_data(struct node *node, uint32_t slot, const uint8_t *bytes, size_t size)
{
	struct registrar *registrar = node->registrar;
	struct native_by_handle data;
	struct native_keepalive keepalive;
	struct native_closed closed;
	struct pair *pair;
	if (!registrar)
		return;
	if (native_by_handle_parse(bytes, size, &data) == 0) {
		pair = find_far(registrar, slot, &data.handle);
		if (pair && pair->live) {
			pair->heard_ms[1] = clock_monotonic_ms();
			client_gets(&pair->client, data.payload, data.payload_size);
		}
	} else if (native_keepalive_parse(bytes, size, &keepalive) == 0) {
		pair = find_far(registrar, slot, &keepalive.handle);
		if (pair && pair->live)
			pair->heard_ms[1] = clock_monotonic_ms();
		else if (pair)
			send_closed(registrar, pair);
	} else if (native_closed_parse(bytes, size, &closed) == 0) {
		pair = find_far(registrar, slot, &closed.handle);
		if (pair)
			pair->live = false;
	}
}

// Also if the other relay has come back without them.
void registrar_trunks_changed(struct node *node)
{
	for (unsigned i = 0; node->registrar && i < PAIRS; i++) {
		struct pair *pair = &node->registrar->pairs[i];
		const struct played_trunk *trunk =
			played_find(&node->plane, pair->far.slot, pair->far.generation);
		pair->live &= trunk && trunk->set.instance == pair->instance;
	}
}

// ---- what clients send ----

void registrar_punt(struct registrar *registrar, const struct net_endpoint *from,
	const uint8_t *message, size_t size)
{
	const struct api_native_punt punt = {.source = *from,
		.destination = registrar->node->at[0],
		.flags = API_NATIVE_PUNT_HERE,
		.length = (uint16_t)size};
	if (registrar->core)
		registration_core_punt(
			registrar->core, &punt, message, clock_monotonic_ms(), wall_s(registrar));
}

bool registrar_says(struct registrar *registrar, const struct native_handle *handle,
	const void *word, size_t size)
{
	struct pair *pair = find(registrar, handle, false);
	uint8_t message[128];
	if (!pair || !pair->live || !registrar->node->runs)
		return false;
	const struct native_by_handle data = {far_handle(pair), word, size};
	pair->heard_ms[0] = clock_monotonic_ms();
	send_far(registrar, pair, message, native_by_handle_build(message, sizeof(message), &data));
	return true;
}

bool registrar_keeps(struct registrar *registrar, const struct native_handle *handle)
{
	static const uint8_t none[NATIVE_COOKIE_SIZE];
	struct pair *pair = find(registrar, handle, false);
	uint8_t message[64];
	if (!pair || !pair->live || !registrar->node->runs)
		return false;
	const struct native_keepalive keepalive = {none, none, true, far_handle(pair)};
	pair->heard_ms[0] = clock_monotonic_ms();
	send_far(registrar, pair, message,
		native_keepalive_build(message, sizeof(message), &keepalive));
	return true;
}

void registrar_closes(struct registrar *registrar, const struct native_handle *handle)
{
	struct pair *pair = find(registrar, handle, false);
	if (!pair || !pair->live)
		return;
	pair->live = false;
	send_closed(registrar, pair);
}

void registrar_look(struct registrar *registrar)
{
	struct played_dataplane *plane = &registrar->node->plane;
	for (unsigned i = 0; i < PAIRS; i++) {
		struct pair *pair = &registrar->pairs[i];
		const uint64_t *heard = pair->heard_ms;
		struct played_trunk *trunk =
			pair->live ? played_find(plane, pair->far.slot, pair->far.generation)
				   : NULL;
		if (trunk)
			trunk->used_ms = clock_monotonic_ms();
		if (!pair->live || (heard[0] < heard[1] ? heard[0] : heard[1]) + pair->lifetime_ms >
					   clock_monotonic_ms())
			continue;
		pair->live = false;
		send_closed(registrar, pair);
	}
}
