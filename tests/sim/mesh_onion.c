// SPDX-License-Identifier: BSD-3-Clause
// See mesh_onion.h. A relay's onion core begins when something is first for it: most relays never
// see a circuit, and each core takes 2 MB. Until then only its keys for boxes are there, which its
// record tells.
#include "tests/sim/mesh_onion.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	LINES = 64,
	ANSWER_US = 100,
	DELAY_US = 5000, // between a client and its relay
	SPREAD_US = 10000,
	LOSS = 20000,
};

static const uint8_t cookie[NATIVE_COOKIE_SIZE] = {1};

static struct onion *onion_of(struct node *node);
static void wait_for_boxes(struct onion *onion);

// ---- between a client and its relay ----

static struct line {
	struct node *own;
	void *client;
	line_take *take;
} lines[LINES];
static unsigned line_count;

struct letter {
	unsigned line;
	bool to_relay;
	uint16_t size;
	uint8_t bytes[];
};

static struct net_endpoint place_of(unsigned line)
{
	const uint8_t at[4] = {100, 66, 0, (uint8_t)line};
	return (struct net_endpoint){.address = net_address_v4(at), .port = 5000};
}

// As onion_service.c has it.
static uint64_t mesh_wall_ms(const struct node *node)
{
	return world_wall_ms(node) + (uint64_t)mesh_core_clock(node->core);
}

static void take_box(struct onion *onion, const struct net_endpoint *from, const uint8_t *box)
{
	const struct api_native_punt punt = {
		.source = *from, .destination = onion->node->at[0], .length = BOX_SIZE};
	if (memcmp(box + BOX_COOKIE, cookie, sizeof(cookie)) != 0)
		mesh_fail("a client sends a box without its relay's cookie");
	onion_core_punt(onion->core, &punt, box, clock_monotonic_ms(), mesh_wall_ms(onion->node));
	wait_for_boxes(onion);
}

static void letter_comes(void *object, uint64_t argument)
{
	struct letter *letter = object;
	const struct line *line = &lines[letter->line];
	const struct net_endpoint from = place_of(letter->line);
	(void)argument;
	if (!letter->to_relay)
		line->take(line->client, letter->bytes, letter->size);
	else if (letter->bytes[0] != CELL_FIRST)
		onions_take_message(onion_of(line->own), &from, letter->bytes, letter->size);
	else if (letter->bytes[1] == BOX_CLASS)
		take_box(onion_of(line->own), &from, letter->bytes);
	else
		cells_take(onion_of(line->own), API_TRUNK_NEW, letter->bytes, letter->size);
	free(letter);
}

static void post(unsigned line, bool to_relay, const void *bytes, size_t size)
{
	if (dice_chance(&chance, LOSS))
		return;
	struct letter *letter = malloc(sizeof(*letter) + size);
	*letter = (struct letter){line, to_relay, (uint16_t)size};
	memcpy(letter->bytes, bytes, size);
	clock_after(DELAY_US + dice_below(&chance, SPREAD_US), letter_comes, letter, 0);
}

unsigned line_open(struct node *own, void *client, line_take *take)
{
	if (line_count == LINES)
		mesh_fail("there are more than %d clients", LINES);
	lines[line_count] = (struct line){own, client, take};
	return line_count++;
}

void line_send(unsigned line, const void *bytes, size_t size)
{
	post(line, true, bytes, size);
}

void line_answer_to(unsigned line, const void *bytes, size_t size)
{
	post(line, false, bytes, size);
}

void line_answer(
	const struct onion *onion, const struct net_endpoint *to, const void *bytes, size_t size)
{
	const unsigned line = to->address.bytes[3];
	if (to->address.bytes[1] != 66 || line >= line_count || lines[line].own != onion->node)
		mesh_fail("relay %u knows where a client of another relay is", onion->node->number);
	post(line, false, bytes, size);
}

void onions_take_message(
	struct onion *onion, const struct net_endpoint *source, const uint8_t *message, size_t size)
{
	const bool hides = api_circuit_place(&source->address);
	const struct api_native_punt punt = {
		.source = *source, .destination = onion->node->at[0], .length = (uint16_t)size};
	struct native_header header = {0};
	struct native_close close;
	const bool control = native_header_parse(message, size, &header) == 0;
	const bool creates = control && header.type == NATIVE_CREATE;
	const bool asks = creates || (control && header.type == NATIVE_RECORDS);
	if (asks && !(creates && hides) && sodium_is_zero(message + 12, NATIVE_COOKIE_SIZE)) {
		uint8_t out[64];
		const struct native_challenge challenge = {
			.transaction = header.transaction, .cookie = cookie, .epoch_seconds = 3600};
		cells_answer(
			onion, source, out, native_challenge_build(out, sizeof(out), &challenge));
	} else if (asks) {
		onion_core_punt(onion->core, &punt, message, clock_monotonic_ms(),
			mesh_wall_ms(onion->node));
	} else if (hides) {
		cells_answer(
			onion, source, message, size); // any other service would have an answer
	} else if (native_close_parse(message, size, &close) == 0) {
		cells_close(onion, &close.handle);
	}
}

// ---- boxes into trunks ----

// A liar drops them, flips a bit, or sends each one twice and old ones again.
static void lie_about_box(struct onion *onion, const struct box_sent *sent)
{
	struct node *node = onion->node;
	struct box_sent copy = *sent;
	if (node->lie == FORGES)
		copy.box[dice_between(&chance, 2, BOX_SIZE - 1)] ^= 1;
	if (node->lie != DROPS)
		played_request(&node->plane, API_TRUNK_SEND, &copy);
	if (node->lie != REPEATS)
		return;
	onion->kept[onion->kept_count++ % BOXES_KEPT] = copy;
	for (unsigned i = 0; i < onion->kept_count && i < BOXES_KEPT; i++)
		played_request(&node->plane, API_TRUNK_SEND, &onion->kept[i]);
}

static void into_trunk(struct onion *onion, const struct api_trunk_send *send)
{
	const bool box = *(const uint8_t *)(send + 1) == CELL_FIRST;
	if (box && onion->node->lie != HONEST)
		lie_about_box(onion, (const struct box_sent *)send);
	else if (onion->node->lie != DROPS)
		played_request(&onion->node->plane, API_TRUNK_SEND, send);
}

static void boxes_leave(void *object, uint64_t order)
{
	struct onion *onion = object;
	if (!onion->core || onion->order != order)
		return;
	onion_core_tick(onion->core, clock_monotonic_ms());
	wait_for_boxes(onion);
}

static void wait_for_boxes(struct onion *onion)
{
	const uint64_t wait_ms = onion_core_wait(onion->core, clock_monotonic_ms());
	if (wait_ms != UINT64_MAX)
		clock_after(wait_ms * CLOCK_MS, boxes_leave, onion, ++onion->order);
}

// ---- the core and its dataplane ----

struct answer {
	struct onion *onion;
	uint32_t id, size;
	int result;
	struct api_circuit_made made;
};

static void answer_now(void *object, uint64_t argument)
{
	struct answer *answer = object;
	(void)argument;
	if (answer->onion->core)
		onion_core_answer(answer->onion->core, answer->id, answer->result, &answer->made,
			answer->size);
	free(answer);
}

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct onion *onion = context;
	(void)size;
	onion->requests++;
	if (type == API_TRUNK_SEND)
		into_trunk(onion, payload);
	else if (type == API_HANDLES_JOIN)
		cells_join(onion, payload);
	if (type != API_CIRCUIT_SET && type != API_NATIVE_DELIVER)
		return onion->requests;
	struct answer *answer = calloc(1, sizeof(*answer));
	*answer = (struct answer){.onion = onion, .id = onion->requests};
	if (type == API_NATIVE_DELIVER)
		texts_deliver(onion->node, payload);
	else
		answer->result = cells_make(onion, payload, &answer->made);
	if (type == API_CIRCUIT_SET && answer->result == 0)
		answer->size = sizeof(answer->made);
	clock_after(ANSWER_US, answer_now, answer, 0);
	return onion->requests;
}

static void send_client(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	cells_answer(context, &send->destination, payload, send->length);
}

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct onion *onion = context;
	const unsigned result = mesh_core_reach(onion->node->core, relay, trunk);
	node_wake(onion->node);
	return result;
}

static size_t records(void *context, const uint8_t *point, uint8_t *out, size_t room,
	unsigned *count, uint8_t *own)
{
	const struct onion *onion = context;
	return mesh_core_records(onion->node->core, point, out, room, count, own);
}

static uint64_t wall_ms(void *context)
{
	const struct onion *onion = context;
	return mesh_wall_ms(onion->node);
}

static void tick(void *object, uint64_t argument)
{
	struct onion *onion = object;
	(void)argument;
	if (onion->core)
		onion_core_tick(onion->core, clock_monotonic_ms());
	cells_look(onion);
	clock_after(CLOCK_S, tick, onion, 0);
}

static struct onion *onion_of(struct node *node)
{
	struct onion *onion = node->onion;
	if (!onion) {
		node->onion = onion = calloc(1, sizeof(*onion));
		onion->node = node;
		clock_after(CLOCK_S, tick, onion, 0);
	}
	if (onion->core)
		return onion;
	const struct onion_output output = {.context = onion,
		.install = install,
		.send = send_client,
		.reach = reach,
		.records = records,
		.wall_ms = wall_ms};
	onion->core = onion_core_create(&output);
	onion->core->boxes.keys = node->box_keys;
	onion_core_reconfigure(onion->core, node->config, &node->key);
	onion_core_connected(onion->core);
	return onion;
}

bool onions_box_keys(struct node *node, uint16_t *day, uint8_t *out)
{
	if (node->onion && node->onion->core)
		return onion_core_box_keys(node->onion->core, clock_monotonic_ms(), day, out);
	onion_box_keys_turn(&node->box_keys, (uint32_t)(world_wall_ms(node) / 60000));
	onion_box_keys_tell(&node->box_keys, day, out);
	return true;
}

void onions_take(struct node *node, const uint8_t *relay, bool peer,
	const struct api_trunk_name *trunk, const uint8_t *message, size_t size)
{
	struct onion *onion = onion_of(node);
	onion_core_relay(onion->core, relay, peer, trunk, message, size, clock_monotonic_ms());
	wait_for_boxes(onion);
}

void onions_take_cell(struct node *node, uint32_t slot, const uint8_t *bytes, size_t size)
{
	uint8_t cell[CELL_SIZE_MAX];
	if (size != CELL_SMALL_SIZE && size != CELL_LARGE_SIZE)
		return;
	memcpy(cell, bytes, size);
	cells_take(onion_of(node), slot, cell, size);
}

void onions_stop(struct node *node)
{
	memset(&node->box_keys, 0, sizeof(node->box_keys));
	if (!node->onion)
		return;
	onion_core_free(node->onion->core);
	node->onion->core = NULL;
}

void onions_forget(struct node *node)
{
	for (unsigned i = 0; node->onion && i < PARTS; i++)
		node->onion->parts[i].live = false;
}

void onions_check_over(void)
{
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		const struct onion *onion = nodes[i].onion;
		for (unsigned k = 0; onion && k < PARTS; k++)
			if (onion->parts[k].live)
				mesh_fail("relay %u has a circuit whose client has left", i);
		if (onion && onion->core && onion->core->boxes.count > 0)
			mesh_fail("relay %u has a box that does not leave", i);
	}
}

void onions_end(void)
{
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		if (nodes[i].onion)
			onion_core_free(nodes[i].onion->core);
		free(nodes[i].onion);
	}
}

struct node *any_good(int64_t off_ms)
{
	for (;;) {
		struct node *node = &nodes[dice_below(&chance, mesh_options.relays)];
		if (node->runs && node->lie == HONEST && !node->nat &&
			llabs(node->clock_ms) <= off_ms && node->seen[0].family == NET_IPV4)
			return node;
	}
}
