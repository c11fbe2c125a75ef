// SPDX-License-Identifier: BSD-3-Clause
// See handles_far.h.
#include "dataplane/table/handles_far.h"

#include "dataplane/table/handles_pair.h"
#include "dataplane/table/memory.h"
#include "dataplane/table/next_hops.h"

#include <errno.h>
#include <stdlib.h>

// A node of a ring. Nodes: a pair each, then a trunk each, then the lost ones. What is in no ring
// leads to itself.
struct node {
	uint32_t next, previous;
};

struct handles_far {
	struct node *nodes;
	uint32_t pairs, trunks;
};

// ---- rings ----

static uint32_t node_count(const struct handles_far *far)
{
	return far->pairs + far->trunks + 1;
}

static void ring_remove(struct handles_far *far, uint32_t at)
{
	struct node *node = &far->nodes[at];
	far->nodes[node->next].previous = node->previous;
	far->nodes[node->previous].next = node->next;
	node->next = node->previous = at;
}

// `from`, a ring without its head, comes to stand before `head`.
static void ring_join(struct handles_far *far, uint32_t head, uint32_t from)
{
	struct node *to = &far->nodes[head], *ring = &far->nodes[from];
	if (ring->next == from)
		return;
	far->nodes[ring->next].previous = to->previous;
	far->nodes[to->previous].next = ring->next;
	far->nodes[ring->previous].next = head;
	to->previous = ring->previous;
	ring->next = ring->previous = from;
}

static void ring_add(struct handles_far *far, uint32_t head, uint32_t at)
{
	struct node *to = &far->nodes[head];
	far->nodes[at] = (struct node){.next = head, .previous = to->previous};
	far->nodes[to->previous].next = at;
	to->previous = at;
}

bool handles_far_open(struct handles *handles, uint32_t trunks)
{
	if (handles->far != NULL)
		return true;
	struct handles_far *far = calloc(1, sizeof(*far));
	if (far == NULL)
		return false;
	far->pairs = handles->count / 2;
	far->trunks = trunks;
	far->nodes = table_pages_take(node_count(far), sizeof(*far->nodes));
	if (far->nodes == NULL) {
		free(far);
		return false;
	}
	for (uint32_t i = 0; i < node_count(far); i++)
		far->nodes[i] = (struct node){i, i};
	handles->far = far;
	return true;
}

void handles_far_close(struct handles *handles)
{
	struct handles_far *far = handles->far;
	if (far == NULL)
		return;
	table_pages_give(far->nodes, node_count(far), sizeof(*far->nodes));
	free(far);
	handles->far = NULL;
}

// ---- making, for handles.c ----

static struct api_trunk_place place_of(const struct net_endpoint *client)
{
	struct api_trunk_place place;
	memcpy(&place, client->address.bytes, sizeof(place));
	return place;
}

// Of 8 bytes: none, which stands for not known yet; or one.
static bool far_handle_none(const uint8_t bytes[static 8])
{
	static const uint8_t none[8];
	return memcmp(bytes, none, sizeof(none)) == 0;
}

static bool far_handle_good(const uint8_t bytes[static 8])
{
	return bytes[0] == NATIVE_FIRST_HANDLE && bytes[1] == 0 && (bytes[2] | bytes[3]) != 0;
}

int handles_far_which_end(const struct handles *handles, const struct api_handles_install *in)
{
	static const struct api_handle_end zeros;
	int far = -ENOENT;
	for (int side = 0; side < 2; side++) {
		const struct api_handle_end *end = &in->end[side];
		const struct api_trunk_place place = place_of(&end->client);
		if (end->client.address.family != NET_TRUNK)
			continue;
		if (handles->far == NULL)
			return -EOPNOTSUPP;
		if (far >= 0 || place.slot >= handles->far->trunks || place.generation == 0 ||
			place.zero != 0 || end->client.port != 0 ||
			memcmp(&end->server, &zeros.server, sizeof(zeros.server)) != 0 ||
			memcmp(end->key, zeros.key, sizeof(zeros.key)) != 0 ||
			!(far_handle_none(place.far_handle) || far_handle_good(place.far_handle)))
			return -EINVAL;
		far = side;
	}
	return far;
}

// Both lines taken.
static void place_set(struct handles *handles, uint32_t index, const struct api_trunk_place *place)
{
	memcpy(handles->lines[index].fields.client, place, sizeof(*place));
	memcpy(handles->lines[index ^ 1].fields.peer, place, sizeof(*place));
}

void handles_far_bind(struct handles *handles, uint32_t index, const struct net_endpoint *client)
{
	const struct api_trunk_place place = place_of(client);
	struct handle_fields *own = &handles->lines[index].fields;
	struct handle_fields *peer = &handles->lines[index ^ 1].fields;
	place_set(handles, index, &place);
	own->server = HANDLE_SERVER_FAR;
	own->flags |= HANDLE_CLIENT_FAR;
	peer->flags |= HANDLE_PEER_FAR;
	peer->to_peer = NEXT_HOP_NONE;
	own->delta = peer->delta = 0;
	handle_pair_of(handles, index)->far = (uint8_t)(1 + (index & 1));
	ring_add(handles->far, handles->far->pairs + place.slot, index / 2);
}

bool handles_far_again(struct handles *handles, uint32_t index, const struct net_endpoint *client)
{
	const struct api_trunk_place now = place_of(client);
	struct api_trunk_place place;
	memcpy(&place, handles->lines[index].fields.client, sizeof(place));
	if (client->address.family != NET_TRUNK || place.slot != now.slot ||
		place.generation != now.generation)
		return false;
	if (far_handle_none(place.far_handle))
		place_set(handles, index, &now);
	return far_handle_none(place.far_handle) || far_handle_none(now.far_handle) ||
	       memcmp(place.far_handle, now.far_handle, sizeof(now.far_handle)) == 0;
}

void handles_far_forget(struct handles *handles, uint32_t pair)
{
	ring_remove(handles->far, pair);
}

// ---- joining ----

// Both lines taken. Of a closed pair the proof of the far end is its place.
static int join_taken(struct handles *handles, struct native_handle handle,
	const struct api_handles_join *join, uint8_t *reason)
{
	struct handle_pair *pair = handle_pair_of(handles, handle.index);
	const unsigned side = handle.index & 1;
	const bool live = pair->state == HANDLE_LIVE;
	struct api_trunk_place place;
	if (pair->state == HANDLE_FREE || pair->generation != handle.generation ||
		pair->far != 1 + side)
		return -ENOENT;
	memcpy(&place, live ? handles->lines[handle.index].fields.client : pair->proof[side],
		sizeof(place));
	if (place.slot != join->slot || place.generation != join->generation)
		return -ENOENT;
	if (!far_handle_none(place.far_handle) &&
		memcmp(place.far_handle, join->far_handle, sizeof(place.far_handle)) != 0)
		return -EALREADY;
	memcpy(place.far_handle, join->far_handle, sizeof(place.far_handle));
	if (live) {
		place_set(handles, handle.index, &place);
		return 0;
	}
	memcpy(pair->proof[side], &place, sizeof(place));
	*reason = pair->reason[side];
	return -ENOENT;
}

int handles_far_join(struct handles *handles, const struct api_handles_join *join, uint8_t *reason)
{
	const struct native_handle handle = handles_far_decode(join->handle);
	*reason = NATIVE_CLOSED_PEER_SILENT;
	if (!far_handle_good(join->handle) || !far_handle_good(join->far_handle))
		return -EINVAL;
	if (handle.index >= handles->count)
		return -ENOENT;
	handle_pair_take(handles, handle.index / 2);
	const int result = join_taken(handles, handle, join, reason);
	handle_pair_give(handles, handle.index / 2);
	return result;
}

// ---- with the trunk ----

bool handles_far_has(const struct handles *handles, uint32_t slot)
{
	const struct handles_far *far = handles->far;
	return far != NULL && far->nodes[far->pairs + slot].next != far->pairs + slot;
}

void handles_far_lost(struct handles *handles, uint32_t slot)
{
	struct handles_far *far = handles->far;
	if (far != NULL)
		ring_join(far, far->pairs + far->trunks, far->pairs + slot);
}

bool handles_far_end_lost(
	struct handles *handles, uint64_t now, unsigned *budget, struct handles_ended *out)
{
	struct handles_far *far = handles->far;
	if (far == NULL)
		return false;
	const uint32_t head = far->pairs + far->trunks;
	bool ended = false;
	while (!ended && *budget > 0 && far->nodes[head].next != head) {
		const uint32_t pair = far->nodes[head].next;
		--*budget;
		ring_remove(far, pair);
		handle_pair_take(handles, pair);
		ended = handles->pairs[pair].state == HANDLE_LIVE;
		if (ended)
			handle_end(handles, 2 * pair, HANDLE_TOLD + NATIVE_CLOSED_PEER_SILENT,
				ticks_of(now), out);
		handle_pair_give(handles, pair);
	}
	return ended;
}

// ---- any worker ----

static enum handle_verdict verdict(const struct handle_fields *line, struct native_handle handle,
	uint64_t trunk, uint32_t tick)
{
	uint64_t word;
	memcpy(&word, line->client, sizeof(word));
	if (!handle_alive(line, handle.generation, tick) || !(line->flags & HANDLE_CLIENT_FAR))
		return HANDLE_NONE;
	return word == trunk ? HANDLE_HERE : HANDLE_ELSEWHERE;
}

enum handle_verdict handles_far_read(const struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint32_t tick, struct handle_fields *out, uint32_t *sequence)
{
	if (handle.index >= handles->count)
		return HANDLE_NONE;
	for (unsigned i = 0; i < HANDLES_TRIES; i++) {
		if (handle_read(&handles->lines[handle.index], out, sequence))
			return verdict(out, handle, trunk, tick);
		rte_pause();
	}
	return HANDLE_BUSY;
}

enum handle_verdict handles_far_keepalive(
	struct handles *handles, struct native_handle handle, uint64_t trunk, uint32_t tick)
{
	for (unsigned i = 0; i < HANDLES_TRIES; i++) {
		struct handle_fields line;
		uint32_t sequence;
		const enum handle_verdict result =
			handles_far_read(handles, handle, trunk, tick, &line, &sequence);
		if (result != HANDLE_HERE)
			return result;
		struct handle *at = &handles->lines[handle.index];
		if (!sequence_take_at(&at->sequence, sequence))
			continue;
		at->fields.deadline = handle_put_off(&line, tick);
		sequence_give(&at->sequence);
		return HANDLE_HERE;
	}
	return HANDLE_BUSY;
}

static enum handle_cause cause_of(unsigned side, uint8_t reason)
{
	if (reason == 0)
		return side ? HANDLE_BY_CALLEE : HANDLE_BY_CALLER;
	// What a later relay may say means no more to our client than silence.
	return HANDLE_TOLD +
	       (reason <= NATIVE_CLOSED_YOU_SILENT ? reason : NATIVE_CLOSED_PEER_SILENT);
}

enum handle_verdict handles_far_end_pair(struct handles *handles, struct native_handle handle,
	uint64_t trunk, uint8_t reason, uint32_t tick, struct handles_ended *out)
{
	if (handle.index >= handles->count)
		return HANDLE_NONE;
	if (!handle_pair_try(handles, handle.index / 2))
		return HANDLE_BUSY;
	const enum handle_verdict result =
		verdict(&handles->lines[handle.index].fields, handle, trunk, tick);
	if (result == HANDLE_HERE)
		handle_end(handles, handle.index, cause_of(handle.index & 1, reason), tick, out);
	handle_pair_give(handles, handle.index / 2);
	return result;
}

bool handles_far_closed(const struct handles *handles, struct native_handle handle, uint64_t trunk,
	uint32_t tick, struct api_trunk_place *place, uint8_t *reason)
{
	if (handle.index >= handles->count || handle.generation == 0)
		return false;
	const struct handle *line = &handles->lines[handle.index];
	const struct handle_pair *pair = handle_pair_of(handles, handle.index);
	for (unsigned i = 0; i < HANDLES_TRIES; i++) {
		const uint32_t before = atomic_load_explicit(&line->sequence, memory_order_acquire);
		const bool closed =
			pair->state == HANDLE_CLOSED && pair->generation == handle.generation &&
			pair->far == 1 + (handle.index & 1) && !ticks_passed(pair->due, tick);
		memcpy(place, pair->proof[handle.index & 1], sizeof(*place));
		*reason = pair->reason[handle.index & 1];
		atomic_thread_fence(memory_order_acquire);
		const uint32_t after = atomic_load_explicit(&line->sequence, memory_order_relaxed);
		if (before == after && !(before & 1)) {
			if (closed && handles_far_word(place->slot, place->generation) == trunk)
				return true;
			// It may have been a key.
			table_memory_wipe(place, sizeof(*place));
			return false;
		}
		rte_pause();
	}
	table_memory_wipe(place, sizeof(*place));
	return false;
}
