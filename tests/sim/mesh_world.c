// SPDX-License-Identifier: BSD-3-Clause
// Relays of sim-mesh: their control planes, the time that passes for them, and what ties core and
// played dataplane together.
#include "tests/sim/mesh_sim.h"

#include "lib/wire/box.h"
#include "lib/wire/cell.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	LOOK_S = 10, // between two looks at silent trunks
	MISSED_MAX = 2,
	ANSWER_US = 100,
	WAKE_MS = 1000, // node.c's longest wait
	TICK_MS = 8000, // the same if nothing comes in
};

static const uint64_t wall_begin = 1800000000000;

struct node *nodes;
struct sybil *sybils;
struct dice chance;
static struct map ids; // -> struct node

struct node *node_of(const uint8_t *id)
{
	return map_get(&ids, map_hash(id, TRUNK_ID_SIZE));
}

uint64_t world_wall_ms(const struct node *node)
{
	return wall_begin + clock_now() / 1000 + (uint64_t)node->clock_ms;
}

// ---- time of the control plane ----

static void schedule(struct node *node, uint64_t wait_ms);

static void tick(void *object, uint64_t order)
{
	struct node *node = object;
	if (node->core && node->order == order)
		schedule(node,
			mesh_core_tick(node->core, clock_monotonic_ms(), world_wall_ms(node)));
}

static void schedule(struct node *node, uint64_t wait_ms)
{
	const uint64_t wait_us = (wait_ms < TICK_MS ? wait_ms : TICK_MS) * CLOCK_MS;
	node->due_us = clock_now() + wait_us;
	clock_after(wait_us, tick, node, ++node->order);
}

void node_wake(struct node *node)
{
	if (node->due_us > clock_now() + WAKE_MS * CLOCK_MS)
		schedule(node, WAKE_MS);
}

// ---- doors of the dataplane ----

static void send_datagram(
	void *owner, const struct net_endpoint *to, const uint8_t *bytes, size_t size)
{
	network_send(owner, to, bytes, size, NULL);
}

static void send_frame(
	void *owner, const struct net_endpoint *to, const struct played_frame *frame, bool carried)
{
	(void)carried;
	network_send(owner, to, frame->bytes, frame->size, frame);
}

// The loop of node.c turns each second. Here it may rest for longer after a message that has left
// nothing to do.
static bool leaves_work(const struct node *node, const uint8_t *bytes, size_t size)
{
	const struct mesh_gossip *gossip = &node->core->gossip;
	const bool gossips = size > 2 && bytes[0] == NATIVE_FIRST_CONTROL &&
			     bytes[2] >= GOSSIP_UPDATE && bytes[2] <= GOSSIP_SUM;
	return !gossips || gossip->update_count + gossip->wish_count > 0 || gossip->ask.link;
}

static void punt(void *owner, unsigned kind, const struct net_endpoint *from, uint32_t slot,
	const uint8_t *bytes, size_t size)
{
	struct node *node = owner;
	struct api_trunk_punt punt = {
		.kind = (uint16_t)kind, .length = (uint16_t)size, .remote = *from, .slot = slot};
	if (!node->core)
		return;
	for (unsigned i = 0; i < node->places; i++)
		if (node->at[i].address.family == from->address.family)
			punt.server = node->at[i];
	memcpy(punt.cookie, node->plane.cookie, sizeof(punt.cookie));
	if (slot != API_TRUNK_NEW)
		punt.generation = node->plane.trunks[slot].generation;
	mesh_core_punt(node->core, &punt, bytes, clock_monotonic_ms());
	if (leaves_work(node, bytes, size))
		node_wake(node);
}

struct answer {
	unsigned life;
	uint32_t id;
	int result;
	uint32_t size;
	uint8_t bytes[sizeof(struct api_trunk)];
};

static void answer_now(void *object, uint64_t number)
{
	struct node *node = &nodes[number];
	struct answer *answer = object;
	if (node->core && node->life == answer->life) {
		mesh_core_answer(node->core, answer->id, answer->result, answer->bytes,
			answer->size, clock_monotonic_ms());
		node_wake(node);
	}
	free(answer);
}

// The core waits only for these two.
static void answer_later(void *owner, enum api_type type, uint32_t id, int result,
	const void *payload, uint32_t size)
{
	const struct node *node = owner;
	if (type != API_TRUNK_SET && type != API_TRUNKS)
		return;
	struct answer *answer = malloc(sizeof(*answer));
	*answer = (struct answer){node->life, id, result, size, {0}};
	if (size > 0)
		memcpy(answer->bytes, payload, size);
	clock_after(ANSWER_US, answer_now, answer, node->number);
}

static void take_data(void *owner, uint32_t slot, const uint8_t *bytes, size_t size)
{
	struct node *node = owner;
	const bool cell = bytes[0] == CELL_FIRST, box = cell && bytes[1] == BOX_CLASS;
	if (cell && !box)
		onions_take_cell(node, slot, bytes, size);
	else if (box || (bytes[0] == NATIVE_FIRST_CONTROL && bytes[2] == NATIVE_REFUSED))
		punt(node, API_TRUNK_CONTROL, &node->plane.trunks[slot].set.remote, slot, bytes,
			size);
	else
		registrar_takes_data(node, slot, bytes, size);
}

static const struct played_doors doors = {.now_ms = clock_monotonic_ms,
	.send_datagram = send_datagram,
	.send_frame = send_frame,
	.punt = punt,
	.answer = answer_later,
	.take_data = take_data};

void node_takes(struct node *node, const struct net_endpoint *from, const uint8_t *bytes,
	size_t size, const struct played_frame *frame)
{
	if (frame)
		played_take_frame(&node->plane, from, frame, false);
	else
		played_take_datagram(&node->plane, from, bytes, size);
}

// ---- silent trunks ----

// Whether a datagram to that place reaches a relay, and which one. A NAT on the way is open.
static struct node *reached(const struct node *node, const struct net_endpoint *place)
{
	struct node *other = network_at(&place->address);
	return other && !is_sybil(other) && other->runs &&
			       !(weather.split && other->half != node->half)
		       ? other
		       : NULL;
}

bool trunk_leads_there(const struct node *node, const struct played_trunk *trunk)
{
	const bool carried = trunk->set.remote.address.family == NET_TRUNK;
	const struct played_trunk *first =
		carried ? played_trunk_in(&node->plane, &trunk->set.remote) : trunk;
	if (!first)
		return false;
	if (!carried && is_sybil(network_at(&first->set.remote.address)))
		return true;
	struct node *next = reached(node, &first->set.remote);
	for (unsigned hops = 0; carried && next && hops < TRUNK_TRANSIT_HOPS; hops++) {
		const struct played_trunk *on = played_way_to(&next->plane, trunk->set.relay_id);
		const bool last =
			on && memcmp(on->set.relay_id, trunk->set.relay_id, TRUNK_ID_SIZE) == 0;
		next = on && !next->plane.greedy ? reached(next, &on->set.remote) : NULL;
		if (last)
			break;
	}
	return next && played_trunk_of(&next->plane, trunk->set.send_index) != NULL;
}

// PINGs.
static void look(void *object, uint64_t life)
{
	struct node *node = object;
	if (!node->runs || node->instance != life)
		return;
	for (uint32_t i = 0; i < node->plane.trunk_count; i++) {
		struct played_trunk *trunk = &node->plane.trunks[i];
		if (!trunk->live)
			continue;
		const bool carried = trunk->set.remote.address.family == NET_TRUNK;
		if (!carried)
			network_keep_open(node, &trunk->set.remote); // by the PING
		trunk->missed = trunk_leads_there(node, trunk) ? 0 : (uint8_t)(trunk->missed + 1);
		if (trunk->missed < MISSED_MAX)
			continue;
		const struct net_endpoint from = trunk->set.remote;
		punt(node, API_TRUNK_ENDED, &from, i, NULL, 0);
		node->plane.trunks[i].live = false;
		registrar_trunks_changed(node);
	}
	clock_after(LOOK_S * (uint64_t)CLOCK_S, look, node, life);
}

// ---- what the core asks for ----

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct node *node = context;
	(void)size;
	if (type == API_TRUNK_SEND && node->lie != HONEST) {
		liar_sends(node, payload);
		return ++node->plane.requests;
	}
	const uint32_t id = played_request(&node->plane, type, payload);
	if (type == API_TRUNK_END || type == API_TRUNK_SET)
		registrar_trunks_changed(node);
	return id;
}

static void send_packet(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	if (payload[0] == TRUNK_FIRST)
		network_send(context, &send->destination, payload, send->length, NULL);
}

static void take_call(void *context, const uint8_t *relay, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size)
{
	registrar_takes_call(context, relay, trunk, message, size);
}

static void take_circuit(void *context, const uint8_t *relay, bool peer,
	const struct api_trunk_name *trunk, const uint8_t *message, size_t size)
{
	onions_take(context, relay, peer, trunk, message, size);
}

static bool box_keys(void *context, uint16_t *day, uint8_t *keys)
{
	return onions_box_keys(context, day, keys);
}

// ---- relays ----

static void start_core(struct node *node)
{
	const struct mesh_output output = {.context = node,
		.install = install,
		.send = send_packet,
		.call = take_call,
		.circuit = take_circuit,
		.box_keys = box_keys};
	const struct api_hello_answer hello = {.version = API_VERSION, .instance = node->instance};
	node->life++;
	node->core = mesh_core_create(&output);
	mesh_core_reconfigure(node->core, node->config, &node->key, clock_monotonic_ms());
	mesh_core_connected(node->core, &hello, clock_monotonic_ms());
	schedule(node, 0);
	registrar_start(node);
}

// The service keeps a file over restarts.
static void stop_core(struct node *node)
{
	if (!node->core)
		return;
	node->file = realloc(node->file, MESH_CORE_FILE_MAX);
	node->file_size = mesh_core_write(node->core, node->file);
	node->file = realloc(node->file, node->file_size);
	registrar_stop(node);
	onions_stop(node);
	mesh_core_free(node->core);
	node->core = NULL;
}

static void read_file(struct node *node)
{
	if (node->file)
		mesh_core_read(node->core, node->file, node->file_size, clock_monotonic_ms(),
			world_wall_ms(node));
	free(node->file);
	node->file = NULL;
}

void node_start(struct node *node)
{
	node->runs = true;
	node->instance = dice_throw(&chance) | 1;
	start_core(node);
	read_file(node);
	clock_after(dice_below(&chance, LOOK_S * (uint64_t)CLOCK_S), look, node, node->instance);
}

void node_stop(struct node *node)
{
	stop_core(node);
	registrar_forget(node);
	onions_forget(node);
	node->runs = false;
	played_end(&node->plane);
}

void node_restart_core(struct node *node)
{
	stop_core(node);
	start_core(node);
	read_file(node);
}

// ---- places ----

static struct net_address random_address(enum net_family family)
{
	for (;;) {
		// Each /16 of the honest holds some relays, in /24s of their own.
		uint8_t bytes[16] = {60, (uint8_t)dice_below(&chance, 200)};
		if (family == NET_IPV6) {
			memcpy(bytes, (uint8_t[]){0x2A, 0x01, 0x40}, 3);
			bytes[3] = (uint8_t)dice_below(&chance, 100);
		}
		dice_fill(
			&chance, bytes + (family == NET_IPV4 ? 2 : 4), family == NET_IPV4 ? 2 : 12);
		const struct net_address address =
			family == NET_IPV4 ? net_address_v4(bytes) : net_address_v6(bytes);
		if (!network_at(&address))
			return address;
	}
}

static void add_place(struct node *node, enum net_family family, bool behind_nat)
{
	const unsigned i = node->places++;
	node->seen[i] = random_address(family);
	node->at[i] = (struct net_endpoint){.address = node->seen[i], .port = 3478};
	if (behind_nat && family == NET_IPV4)
		node->at[i].address = net_address_v4((uint8_t[]){10, 0, 0, 2});
	node->config->address.listen[i] = node->at[i].address;
	network_move_in(&node->seen[i], node);
}

// A quarter of the NATs has another port for each remote. IPv6 has a firewall only.
static struct nat *make_nat(const struct net_address *outside)
{
	struct nat_behaviour nat = {.translates = outside->family == NET_IPV4,
		.outside = *outside,
		.filtering = dice_below(&chance, 2) ? NAT_ADDRESS_DEPENDENT
						    : NAT_ADDRESS_AND_PORT_DEPENDENT,
		.sessions = 1024};
	if (dice_below(&chance, 4) == 0) {
		nat.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT;
		nat.allocation = NAT_RANDOM;
	}
	return nat_create(&nat, dice_throw(&chance));
}

static void take_places(struct node *node, bool behind_nat)
{
	const bool both = dice_chance(&chance, 300000), six = dice_chance(&chance, 100000);
	node->places = 0;
	if (!six || node->number < SEEDS)
		add_place(node, NET_IPV4, behind_nat);
	if (both || six || node->number < SEEDS)
		add_place(node, NET_IPV6, behind_nat);
	node->nat = behind_nat ? make_nat(&node->seen[0]) : NULL;
	node->config->address.listen_count = node->places;
}

static void leave_places(struct node *node)
{
	for (unsigned i = 0; i < node->places; i++)
		network_move_out(&node->seen[i]);
	nat_destroy(node->nat);
}

void node_move(struct node *node)
{
	const bool behind_nat = node->nat != NULL;
	node_stop(node);
	leave_places(node);
	take_places(node, behind_nat);
	node_start(node);
}

void node_make(struct node *node, bool behind_nat)
{
	struct config *config = node->config = calloc(1, sizeof(*config));
	dice_fill(&chance, node->key.secret, sizeof(node->key.secret));
	crypto_scalarmult_base(node->key.public_key, node->key.secret);
	map_put(&ids, map_hash(node->key.public_key, TRUNK_ID_SIZE), node);
	node->plane = (struct played_dataplane){
		.doors = &doors, .owner = node, .greedy = node->lie == DROPS};
	memcpy(node->plane.id, node->key.public_key, TRUNK_ID_SIZE);
	dice_fill(&chance, node->plane.cookie, sizeof(node->plane.cookie));
	strcpy(config->node.name, "relay");
	config->address.port = 3478;
	config->federation.mode = CONFIG_FEDERATION_OPEN;
	config->federation.trunks = 1024;
	config->federation.anchor = true;
	config->federation.reservations = 128;
	config->federation.transit_bytes = 1000000;
	config->onion.circuits = 128;
	config->onion.creations = 200;
	config->onion.boxes = 500;
	config->onion.delay = 100;
	take_places(node, behind_nat);
}

void world_begin(void)
{
	dice_seed(&chance, mesh_options.seed, 1);
	nodes = calloc(mesh_options.relays, sizeof(*nodes));
	sybils = calloc(mesh_options.sybils + 1, sizeof(*sybils));
}

void world_end(void)
{
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		if (nodes[i].runs)
			node_stop(&nodes[i]);
		nat_destroy(nodes[i].nat);
		free(nodes[i].config);
		free(nodes[i].file);
		for (unsigned k = 0; k < INBOXES; k++)
			free(nodes[i].inboxes[k].bytes);
	}
	for (unsigned i = 0; i < mesh_options.sybils; i++)
		free(sybils[i].handshake);
	calls_end();
	onions_end();
	free(nodes);
	free(sybils);
	clock_clear();
}
