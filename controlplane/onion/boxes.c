// SPDX-License-Identifier: BSD-3-Clause
// Boxes (lib/wire/box.h): single messages that clients send over several relays. One that comes in
// waits closed for a time that is drawn for it, and is opened when it leaves. So bursts are spread,
// and the order in which boxes come tells nothing of the order in which they leave.
//
//    a client or a relay -> waiting -> opened: its own time, never before -> the next relay's trunk
//                                                                         -> an address here
//
// What does not open, is too old or comes twice is dropped and counted. The sender is
// not told, it misses a receipt.
#include "controlplane/onion/private.h"

#include <errno.h>
#include <math.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	MINUTE_MS = 60000,
	AHEAD = 1, // minutes that a sender's clock may be
	OLDEST = 10,
	WAITING_FIRST = 64, // places; doubled when there are more boxes
	WAITING_MAX = 8192,
	TICK_MAX = 32, // boxes; opening them takes 2 ms
	TRUNK_AGAIN_MS = 200,
	TRUNK_MS = 6000, // for a trunk that is being made: by small datagrams that takes 4 s
	HOPS_SHOWN = 1,  // of data by address
};
static_assert((AHEAD + OLDEST + 2) * MINUTE_MS <= ONION_SEEN_MS, "none is forgotten too early");

bool onion_boxes_served(const struct onion_core *core)
{
	return onion_core_serves(core) && core->config->onion.boxes > 0 && core->output.wall_ms;
}

// ---- time and keys ----

// Minutes since 1970. If the clock was set back, boxes that were opened before could seem new
// again: then there are other keys.
static uint32_t turn(struct onion_core *core)
{
	struct onion_boxes *boxes = &core->boxes;
	const uint64_t wall_ms = core->output.wall_ms(core->output.context);
	const int64_t offset = (int64_t)(wall_ms - core->now_ms);
	if (boxes->keys.today != 0 && offset + MINUTE_MS < boxes->offset_ms) {
		sodium_memzero(&boxes->keys, sizeof(boxes->keys));
		boxes->offset_ms = offset;
	}
	if (boxes->keys.today == 0 || offset > boxes->offset_ms)
		boxes->offset_ms = offset;
	onion_box_keys_turn(&boxes->keys, (uint32_t)(wall_ms / MINUTE_MS));
	return (uint32_t)(wall_ms / MINUTE_MS);
}

bool onion_core_box_keys(
	struct onion_core *core, uint64_t now_ms, uint16_t *day, uint8_t out[static ONION_BOX_TOLD])
{
	core->now_ms = now_ms;
	if (!onion_boxes_served(core))
		return false;
	turn(core);
	onion_box_keys_tell(&core->boxes.keys, day, out);
	return true;
}

// ---- waiting ----

// Exponential: how long a box has waited says nothing about how long it will.
static uint64_t drawn_ms(unsigned mean)
{
	const double part = ((double)randombytes_random() + 1) / 4294967296.0;
	return (uint64_t)(-log(part) * mean);
}

static bool make_room(struct onion_boxes *boxes)
{
	const unsigned room = boxes->room ? 2 * boxes->room : WAITING_FIRST;
	if (boxes->count < boxes->room)
		return true;
	struct onion_due_box *heap =
		room <= WAITING_MAX ? realloc(boxes->heap, room * sizeof(*heap)) : NULL;
	if (!heap)
		return false;
	boxes->heap = heap;
	boxes->room = room;
	return true;
}

static void push(struct onion_boxes *boxes, struct onion_waiting_box *box, uint64_t due_ms)
{
	unsigned at = boxes->count++;
	for (; at > 0 && boxes->heap[(at - 1) / 2].due_ms > due_ms; at = (at - 1) / 2)
		boxes->heap[at] = boxes->heap[(at - 1) / 2];
	boxes->heap[at] = (struct onion_due_box){due_ms, box};
}

// Takes out the box that is due first.
static struct onion_waiting_box *pop(struct onion_boxes *boxes)
{
	struct onion_due_box *heap = boxes->heap;
	const struct onion_due_box first = heap[0], last = heap[--boxes->count];
	unsigned at = 0;
	for (unsigned child = 1; child < boxes->count; child = 2 * at + 1) {
		child += child + 1 < boxes->count && heap[child + 1].due_ms < heap[child].due_ms;
		if (heap[child].due_ms >= last.due_ms)
			break;
		heap[at] = heap[child];
		at = child;
	}
	heap[at] = last;
	// NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a box is in the heap only once
	return first.box;
}

static void discard(struct onion_waiting_box *box)
{
	sodium_memzero(box, sizeof(*box));
	free(box);
}

void onion_boxes_take(
	struct onion_core *core, const struct onion_party *party, const uint8_t *data, size_t size)
{
	struct onion_boxes *boxes = &core->boxes;
	struct box box;
	if (!onion_boxes_served(core)) {
		onion_count(core, ONION_COUNTER_boxes_not_served);
		return;
	}
	if (box_parse(data, size, &box) != 0) {
		onion_count(core, ONION_COUNTER_malformed);
		return;
	}
	// Another relay's share is that of a network of clients.
	if (!onion_rates_take(&boxes->rates, core->now_ms, core->config->onion.boxes,
		    party->peer ? ONION_PEER : ONION_CLIENT, onion_source_of(core, party))) {
		onion_count(core, ONION_COUNTER_boxes_busy);
		return;
	}
	struct onion_waiting_box *waiting = make_room(boxes) ? calloc(1, sizeof(*waiting)) : NULL;
	if (!waiting) {
		onion_count(core, ONION_COUNTER_boxes_full);
		return;
	}
	memcpy(waiting->data, data, BOX_SIZE);
	memcpy(waiting->before, party->relay, sizeof(waiting->before));
	push(boxes, waiting, core->now_ms + 1 + drawn_ms(core->config->onion.delay));
}

// ---- leaving ----

static void deliver(struct onion_core *core, const struct box_opened *opened)
{
	struct {
		struct api_native_deliver head;
		uint8_t message[NATIVE_DELIVERED_HEADER + BOX_PAYLOAD_MAX];
	} out = {0};
	const struct native_by_address data = {.hops = HOPS_SHOWN,
		.address = box_address(opened),
		.payload = box_payload(opened),
		.payload_size = opened->size};
	const size_t size = native_delivered_build(out.message, sizeof(out.message), &data);
	out.head.length = (uint16_t)size;
	memcpy(out.head.address, data.address, sizeof(out.head.address));
	static_assert(offsetof(typeof(out), message) == sizeof(out.head), "in one piece");
	core->boxes.deliveries[core->boxes.delivery++ % ONION_DELIVERIES] =
		core->output.install(core->output.context, API_NATIVE_DELIVER, &out,
			(uint32_t)(sizeof(out.head) + size));
	onion_count(core, ONION_COUNTER_boxes_delivered);
	sodium_memzero(&out, sizeof(out));
}

bool onion_boxes_answer(struct onion_core *core, uint32_t id, int result)
{
	for (unsigned i = 0; i < ONION_DELIVERIES; i++)
		if (core->boxes.deliveries[i] == id && id != 0) {
			core->boxes.deliveries[i] = 0;
			if (result == -ENOENT)
				onion_count(core, ONION_COUNTER_boxes_no_address);
			return true;
		}
	return false;
}

// An opened box into the next relay's trunk. False: that is being made.
static bool pass_on(struct onion_core *core, struct onion_waiting_box *waiting)
{
	struct api_trunk_name trunk = {0};
	const unsigned reason =
		core->output.reach ? core->output.reach(core->output.context, waiting->next, &trunk)
				   : NATIVE_REFUSED_RELAY_UNKNOWN;
	if (reason == 0 && trunk.generation == 0 && core->now_ms < waiting->until_ms)
		return false;
	if (reason != 0 || trunk.generation == 0) {
		onion_count(core, ONION_COUNTER_boxes_not_reached);
		return true;
	}
	onion_count(core, ONION_COUNTER_boxes_passed_on);
	onion_send_trunk(core, &trunk, waiting->data, BOX_SIZE);
	return true;
}

// Whether it may be opened now, and only now. Counts why not.
static bool is_new(struct onion_core *core, const struct box *box, const struct box_opened *opened,
	uint32_t minute)
{
	if (opened->made > minute + AHEAD || opened->made + OLDEST < minute) {
		onion_count(core, ONION_COUNTER_boxes_stale);
		return false;
	}
	// As many as are opened in that time.
	const uint32_t most = core->config->onion.boxes * (ONION_SEEN_MS / 1000);
	const int result = onion_seen_take(
		&core->boxes.seen, onion_hash(core, box->key, HPKE_KEY_SIZE), most, core->now_ms);
	if (result != 0)
		onion_count(core,
			result == -EALREADY ? ONION_COUNTER_boxes_seen : ONION_COUNTER_boxes_full);
	return result == 0;
}

// Opens a box whose time has come. False: it stays for its trunk.
static bool open_box(struct onion_core *core, struct onion_waiting_box *waiting, uint32_t minute)
{
	struct box_opened opened;
	struct box box;
	(void)box_parse(waiting->data, BOX_SIZE, &box);
	const struct onion_box_key *key = onion_box_keys_find(&core->boxes.keys, box.day);
	if (!key || box_open(waiting->data, key->secret, key->public_key, &opened) != 0) {
		onion_count(core, ONION_COUNTER_boxes_not_opened);
		return true;
	}
	bool done = true;
	if (!is_new(core, &box, &opened, minute)) {
		// counted
	} else if (opened.here) {
		const uint64_t hash = onion_hash(core, box_address(&opened), NATIVE_ADDRESS_SIZE);
		if (!onion_holding_take(&core->boxes.holding, hash, &opened, core->now_ms))
			deliver(core, &opened);
	} else if (box.hops == 0 ||
		   memcmp(box_next(&opened), core->key.public_key, NATIVE_RELAY_ID_SIZE) == 0 ||
		   memcmp(box_next(&opened), waiting->before, NATIVE_RELAY_ID_SIZE) == 0) {
		onion_count(core, ONION_COUNTER_boxes_hops);
	} else {
		memcpy(waiting->next, box_next(&opened), sizeof(waiting->next));
		waiting->until_ms = core->now_ms + TRUNK_MS;
		box_pass_on(&opened, box.hops, waiting->data);
		done = pass_on(core, waiting);
	}
	sodium_memzero(&opened, sizeof(opened));
	return done;
}

static void deliver_expired(struct onion_core *core)
{
	struct box_opened box;
	while (onion_holding_expire(&core->boxes.holding, core->now_ms, &box)) {
		deliver(core, &box);
		sodium_memzero(&box, sizeof(box));
	}
}

uint64_t onion_boxes_tick(struct onion_core *core)
{
	struct onion_boxes *boxes = &core->boxes;
	if (!onion_boxes_served(core) || !core->connected) {
		onion_boxes_forget(core);
		return UINT64_MAX;
	}
	deliver_expired(core);
	const uint32_t minute = turn(core);
	for (unsigned i = 0; i < TICK_MAX && onion_core_wait(core, core->now_ms) == 0; i++) {
		struct onion_waiting_box *waiting = pop(boxes);
		const bool was_opened = waiting->until_ms != 0;
		if (was_opened ? pass_on(core, waiting) : open_box(core, waiting, minute))
			discard(waiting);
		else
			push(boxes, waiting, core->now_ms + TRUNK_AGAIN_MS);
	}
	return boxes->count > 0 ? boxes->heap[0].due_ms : UINT64_MAX;
}

void onion_boxes_forget(struct onion_core *core)
{
	struct onion_boxes *boxes = &core->boxes;
	while (boxes->count > 0)
		discard(boxes->heap[--boxes->count].box);
	onion_holding_forget(&boxes->holding);
}

void onion_boxes_free(struct onion_core *core)
{
	onion_boxes_forget(core);
	onion_seen_forget(&core->boxes.seen);
	free(core->boxes.heap);
}
