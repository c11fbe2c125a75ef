// SPDX-License-Identifier: BSD-3-Clause
// See mesh_registrar.h.
#include "tests/sim/mesh_registrar.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_US = 100, TICK_MS = 1000, KEEPALIVE_S = 20 };

struct desk *desks;
unsigned desk_count;

static uint64_t now_ms(void)
{
	return clock_monotonic_ms();
}

static uint64_t wall_s(const struct desk *desk)
{
	return world_wall_ms(desk->node) / 1000;
}

// ---- pairs ----

static struct native_handle handle_of(const struct desk *desk, const struct pair *pair, bool far)
{
	const unsigned end = far ? 1u - pair->near : pair->near;
	return (struct native_handle){pair->generation, (uint32_t)(pair - desk->pairs) * 2 + end};
}

// far: the handle is that of the end in the trunk. Also a pair that has ended, until its place is
// taken.
static struct pair *find(struct desk *desk, const struct native_handle *handle, bool far)
{
	struct pair *pair = &desk->pairs[handle->index / 2 % PAIRS];
	return handle->index / 2 < PAIRS && pair->generation == handle->generation &&
			       (handle->index % 2 == pair->near) == !far
		       ? pair
		       : NULL;
}

struct pair *desk_pair_of(struct desk *desk, const uint8_t *open_id)
{
	for (unsigned i = 0; i < PAIRS; i++)
		if (desk->pairs[i].live &&
			memcmp(desk->pairs[i].open_id, open_id, NATIVE_OPEN_ID_SIZE) == 0)
			return &desk->pairs[i];
	return NULL;
}

static bool knows_far(const struct pair *pair)
{
	static const uint8_t none[NATIVE_HANDLE_SIZE];
	return memcmp(pair->far.far_handle, none, sizeof(none)) != 0;
}

static void send_far(
	const struct desk *desk, const struct pair *pair, const uint8_t *message, size_t size)
{
	struct played_dataplane *plane = &desk->node->plane;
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

static void send_closed(const struct desk *desk, const struct pair *pair)
{
	static const uint8_t none[NATIVE_COOKIE_SIZE + NATIVE_PROOF_SIZE];
	uint8_t message[64];
	const struct native_closed closed = {.transaction = none,
		.handle = far_handle(pair),
		.reason = NATIVE_CLOSED_BY_PEER,
		.proof = none};
	send_far(desk, pair, message, native_closed_build(message, sizeof(message), &closed));
}

static int install_pair(
	struct desk *desk, const struct api_handles_install *in, struct api_handles_installed *out)
{
	const unsigned near = in->end[0].client.address.family == NET_TRUNK;
	const struct api_handle_end *client = &in->end[near];
	struct pair *pair = desk_pair_of(desk, in->open_id);
	struct api_trunk_place far;
	memcpy(&far, in->end[1 - near].client.address.bytes, sizeof(far));
	const struct played_trunk *trunk =
		played_find(&desk->node->plane, far.slot, far.generation);
	if (!trunk)
		return -ENOENT;
	if (pair && (memcmp(pair->key, client->key, sizeof(pair->key)) != 0 ||
			    pair->far.slot != far.slot || pair->far.generation != far.generation))
		return -EEXIST;
	out->again = pair != NULL;
	for (unsigned i = 0; i < PAIRS && !pair; i++)
		if (!desk->pairs[i].live)
			pair = &desk->pairs[i];
	if (!pair)
		return -ENOSPC;
	if (!out->again) {
		*pair = (struct pair){.live = true,
			.near = (uint8_t)near,
			.generation = (uint16_t)(pair->generation + 1),
			.client = client->client,
			.far = far,
			.instance = trunk->set.instance,
			.heard_ms = {now_ms(), now_ms()},
			.lifetime_ms = in->lifetime_ms};
		memcpy(pair->open_id, in->open_id, sizeof(pair->open_id));
		memcpy(pair->key, client->key, sizeof(pair->key));
	} else if (!knows_far(pair)) {
		pair->far = far;
	}
	for (unsigned end = 0; end < 2; end++) {
		const struct native_handle handle = handle_of(desk, pair, end != near);
		out->generation[end] = handle.generation;
		out->index[end] = handle.index;
	}
	return 0;
}

static int join_pair(struct desk *desk, const struct api_handles_join *join)
{
	for (unsigned i = 0; i < PAIRS; i++) {
		struct pair *pair = &desk->pairs[i];
		const struct native_handle own = handle_of(desk, pair, true);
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
	struct desk *desk = &desks[number];
	struct answer *answer = object;
	if (desk->core && desk->life == answer->life)
		registration_core_answer(desk->core, answer->id, answer->result, answer->bytes,
			answer->size, now_ms());
	free(answer);
}

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct desk *desk = context;
	struct answer *answer = calloc(1, sizeof(*answer));
	*answer = (struct answer){.life = desk->life, .id = ++desk->requests};
	if (type == API_TRUNK_SEND) {
		played_request(&desk->node->plane, type, payload);
	} else if (type == API_HANDLES_INSTALL) {
		struct api_handles_installed installed = {0};
		answer->result = install_pair(desk, payload, &installed);
		answer->size = answer->result == 0 ? sizeof(installed) : 0;
		memcpy(answer->bytes, &installed, sizeof(installed));
	} else if (type == API_HANDLES_JOIN) {
		answer->result = join_pair(desk, payload);
	} else if (type == API_NATIVE_DELIVER) {
		const struct api_native_deliver *deliver = payload;
		const struct api_native_delivered delivered = {.devices = 1};
		const bool there = client_invited(
			desk, deliver->address, (const uint8_t *)(deliver + 1), deliver->length);
		answer->result = there ? 0 : -ENOENT;
		answer->size = there ? sizeof(delivered) : 0;
		memcpy(answer->bytes, &delivered, sizeof(delivered));
	}
	(void)size;
	clock_after(ANSWER_US, answer_now, answer, (uint64_t)(desk - desks));
	return answer->id;
}

static void send_client(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	(void)context;
	client_hears(&send->destination, payload, send->length);
}

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct desk *desk = context;
	const unsigned result = mesh_core_reach(desk->node->core, relay, trunk);
	node_wake(desk->node);
	return result;
}

static void tick(void *object, uint64_t order)
{
	struct desk *desk = object;
	if (!desk->core || desk->order != order)
		return;
	registration_core_tick(desk->core, now_ms(), wall_s(desk));
	desk_look(desk);
	clock_after(TICK_MS * CLOCK_MS, tick, desk, order);
}

void desk_start(struct node *node)
{
	struct desk *desk = node->desk;
	if (!desk)
		return;
	const struct registration_output output = {
		.context = desk, .install = install, .send = send_client, .reach = reach};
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
	desk->life++;
	desk->core = registration_core_create(node->config, &key, &output);
	registration_core_connected(desk->core, &hello, now_ms(), wall_s(desk));
	clock_after(0, tick, desk, ++desk->order);
}

void desk_stop(struct node *node)
{
	if (!node->desk)
		return;
	registration_core_free(node->desk->core);
	node->desk->core = NULL;
}

void desk_forget(struct node *node)
{
	for (unsigned i = 0; node->desk && i < PAIRS; i++)
		node->desk->pairs[i].live = false;
}

void desk_takes_call(struct node *node, const uint8_t *relay, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size)
{
	struct desk *desk = node->desk;
	if (desk && desk->core)
		registration_core_relay(
			desk->core, relay, trunk, message, size, now_ms(), wall_s(desk));
}

// ---- what comes out of trunks ----

// A handle acts only from the trunk in which its end lies.
static struct pair *find_far(struct desk *desk, uint32_t slot, const struct native_handle *handle)
{
	struct pair *pair = find(desk, handle, true);
	return pair && pair->far.slot == slot &&
			       pair->far.generation == desk->node->plane.trunks[slot].generation
		       ? pair
		       : NULL;
}

void desk_takes_data(struct node *node, uint32_t slot, const uint8_t *bytes, size_t size)
{
	struct desk *desk = node->desk;
	struct native_by_handle data;
	struct native_keepalive keepalive;
	struct native_closed closed;
	struct pair *pair;
	if (!desk)
		return;
	if (native_by_handle_parse(bytes, size, &data) == 0) {
		pair = find_far(desk, slot, &data.handle);
		if (pair && pair->live) {
			pair->heard_ms[1] = now_ms();
			client_gets(&pair->client, data.payload, data.payload_size);
		}
	} else if (native_keepalive_parse(bytes, size, &keepalive) == 0) {
		pair = find_far(desk, slot, &keepalive.handle);
		if (pair && pair->live)
			pair->heard_ms[1] = now_ms();
		else if (pair)
			send_closed(desk, pair);
	} else if (native_closed_parse(bytes, size, &closed) == 0) {
		pair = find_far(desk, slot, &closed.handle);
		if (pair)
			pair->live = false;
	}
}

// Also if the other relay has come back without them.
void desk_trunks_changed(struct node *node)
{
	for (unsigned i = 0; node->desk && i < PAIRS; i++) {
		struct pair *pair = &node->desk->pairs[i];
		const struct played_trunk *trunk =
			played_find(&node->plane, pair->far.slot, pair->far.generation);
		pair->live &= trunk && trunk->set.instance == pair->instance;
	}
}

// ---- what clients send ----

void desk_punt(
	struct desk *desk, const struct net_endpoint *from, const uint8_t *message, size_t size)
{
	const struct api_native_punt punt = {.source = *from,
		.destination = desk->node->at[0],
		.flags = API_NATIVE_PUNT_HERE,
		.length = (uint16_t)size};
	if (desk->core)
		registration_core_punt(desk->core, &punt, message, now_ms(), wall_s(desk));
}

bool desk_says(struct desk *desk, const struct native_handle *handle, const void *word, size_t size)
{
	struct pair *pair = find(desk, handle, false);
	uint8_t message[128];
	if (!pair || !pair->live || !desk->node->runs)
		return false;
	const struct native_by_handle data = {far_handle(pair), word, size};
	pair->heard_ms[0] = now_ms();
	send_far(desk, pair, message, native_by_handle_build(message, sizeof(message), &data));
	return true;
}

bool desk_keeps(struct desk *desk, const struct native_handle *handle)
{
	static const uint8_t none[NATIVE_COOKIE_SIZE];
	struct pair *pair = find(desk, handle, false);
	uint8_t message[64];
	if (!pair || !pair->live || !desk->node->runs)
		return false;
	const struct native_keepalive keepalive = {none, none, true, far_handle(pair)};
	pair->heard_ms[0] = now_ms();
	send_far(desk, pair, message, native_keepalive_build(message, sizeof(message), &keepalive));
	return true;
}

void desk_closes(struct desk *desk, const struct native_handle *handle)
{
	struct pair *pair = find(desk, handle, false);
	if (!pair || !pair->live)
		return;
	pair->live = false;
	send_closed(desk, pair);
}

void desk_look(struct desk *desk)
{
	struct played_dataplane *plane = &desk->node->plane;
	for (unsigned i = 0; i < PAIRS; i++) {
		struct pair *pair = &desk->pairs[i];
		const uint64_t *heard = pair->heard_ms;
		struct played_trunk *trunk =
			pair->live ? played_find(plane, pair->far.slot, pair->far.generation)
				   : NULL;
		if (trunk)
			trunk->used_ms = now_ms();
		if (!pair->live ||
			(heard[0] < heard[1] ? heard[0] : heard[1]) + pair->lifetime_ms > now_ms())
			continue;
		pair->live = false;
		send_closed(desk, pair);
	}
}
