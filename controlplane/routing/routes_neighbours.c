// SPDX-License-Identifier: BSD-3-Clause
// The table of routes_neighbours.h.
#include "controlplane/routing/routes_neighbours.h"

#include "controlplane/table/keyed_set.h"
#include "controlplane/table/linked_ring.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

struct key {
	uint32_t ifindex;
	struct net_address address;
};
static_assert(sizeof(struct key) == 24, "no padding");

struct entry {
	struct keyed_node node;
	struct key key;
	uint32_t generation; // of the dump that saw it last
	struct ring dirty;
	bool gone; // the kernel's is; ours stays until the dataplane was told
	bool stale;
	bool is_sent, is_refused;
	uint8_t mac[6], sent_mac[6];
};
static_assert(offsetof(struct entry, key) == sizeof(struct keyed_node), "key");

struct routes_neighbours {
	struct keyed_set entries;
	struct ring dirty;
	uint32_t generation;
	size_t sent, refused;
	size_t cursor; // where the next walk over stale ones goes on
};

struct routes_neighbours *routes_neighbours_create(void)
{
	struct routes_neighbours *neighbours = calloc(1, sizeof(*neighbours));
	if (!neighbours)
		return NULL;
	ring_init(&neighbours->dirty);
	if (!keyed_set_init(&neighbours->entries, sizeof(struct key))) {
		free(neighbours);
		return NULL;
	}
	return neighbours;
}

static void entry_free(struct keyed_node *node)
{
	sodium_memzero(node, sizeof(struct entry));
	free(node);
}

void routes_neighbours_free(struct routes_neighbours *neighbours)
{
	if (!neighbours)
		return;
	keyed_set_free(&neighbours->entries, entry_free);
	free(neighbours);
}

static struct entry *find(const struct routes_neighbours *neighbours, uint32_t ifindex,
	const struct net_address *address)
{
	const struct key key = {ifindex, *address};
	return (struct entry *)keyed_set_find(&neighbours->entries, &key);
}

static void mark(struct routes_neighbours *neighbours, struct entry *entry)
{
	if (ring_is_empty(&entry->dirty))
		ring_append(&neighbours->dirty, &entry->dirty);
}

static bool is_told(const struct entry *entry)
{
	return entry->is_sent && memcmp(entry->mac, entry->sent_mac, sizeof(entry->mac)) == 0;
}

// ---- what the kernel says ----

bool routes_neighbours_apply(
	struct routes_neighbours *neighbours, const struct routes_neighbour *neighbour, bool gone)
{
	struct entry *entry = find(neighbours, neighbour->ifindex, &neighbour->address);
	gone = gone || !neighbour->usable;
	if (!entry) {
		if (gone)
			return true;
		entry = calloc(1, sizeof(*entry));
		if (!entry)
			return false;
		entry->key = (struct key){neighbour->ifindex, neighbour->address};
		ring_init(&entry->dirty);
		keyed_set_insert(&neighbours->entries, &entry->node);
	}
	entry->generation = neighbours->generation;
	entry->gone = gone;
	entry->stale = neighbour->stale;
	memcpy(entry->mac, neighbour->mac, sizeof(entry->mac));
	if (gone || !is_told(entry))
		mark(neighbours, entry);
	return true;
}

void routes_neighbours_dump_begin(struct routes_neighbours *neighbours)
{
	neighbours->generation++;
}

static void sweep(void *context, struct keyed_node *node)
{
	struct routes_neighbours *neighbours = context;
	struct entry *entry = (struct entry *)node;
	if (entry->generation == neighbours->generation)
		return;
	entry->gone = true;
	mark(neighbours, entry);
}

void routes_neighbours_dump_end(struct routes_neighbours *neighbours)
{
	keyed_set_for_each(&neighbours->entries, sweep, neighbours);
}

// ---- what the dataplane is told ----

static void mark_node(void *context, struct keyed_node *node)
{
	mark(context, (struct entry *)node);
}

void routes_neighbours_judge_all(struct routes_neighbours *neighbours)
{
	keyed_set_for_each(&neighbours->entries, mark_node, neighbours);
}

static void forget(void *context, struct keyed_node *node)
{
	struct entry *entry = (struct entry *)node;
	entry->is_sent = entry->is_refused = false;
	mark(context, entry);
}

void routes_neighbours_forget_sent(struct routes_neighbours *neighbours)
{
	neighbours->sent = neighbours->refused = 0;
	keyed_set_for_each(&neighbours->entries, forget, neighbours);
}

static bool flush_entry(struct routes_neighbours *neighbours, struct entry *entry,
	const struct routes_output *output)
{
	bool wanted = !entry->gone && output->matters(output->matters_context, entry->key.ifindex);
	struct api_neighbour message = {
		.ifindex = entry->key.ifindex, .address = entry->key.address};
	enum api_type type = wanted ? API_NEIGHBOUR_SET : API_NEIGHBOUR_DELETE;
	bool sent = true;
	if (wanted)
		memcpy(message.mac, entry->mac, sizeof(message.mac));
	if (wanted ? !is_told(entry) : entry->is_sent)
		sent = output->emit(output->context, type, &message, sizeof(message));
	sodium_memzero(&message, sizeof(message));
	if (!sent)
		return false;
	neighbours->sent += (size_t)wanted - (size_t)entry->is_sent;
	entry->is_sent = wanted;
	memcpy(entry->sent_mac, entry->mac, sizeof(entry->sent_mac));
	return true;
}

bool routes_neighbours_flush(
	struct routes_neighbours *neighbours, const struct routes_output *output)
{
	while (!ring_is_empty(&neighbours->dirty)) {
		struct entry *entry = (struct entry *)((char *)neighbours->dirty.next -
						       offsetof(struct entry, dirty));
		if (!flush_entry(neighbours, entry, output))
			return false;
		ring_leave(&entry->dirty);
		if (entry->gone) {
			keyed_set_remove(&neighbours->entries, &entry->node);
			entry_free(&entry->node);
		}
	}
	return true;
}

void routes_neighbours_refused(
	struct routes_neighbours *neighbours, const struct api_neighbour *message)
{
	struct entry *entry = find(neighbours, message->ifindex, &message->address);
	if (!entry || !entry->is_sent)
		return;
	entry->is_sent = false;
	entry->is_refused = true;
	neighbours->sent--;
	neighbours->refused++;
}

static void retry(void *context, struct keyed_node *node)
{
	struct entry *entry = (struct entry *)node;
	if (entry->is_refused)
		mark(context, entry);
	entry->is_refused = false;
}

void routes_neighbours_retry(struct routes_neighbours *neighbours)
{
	if (neighbours->refused)
		keyed_set_for_each(&neighbours->entries, retry, neighbours);
	neighbours->refused = 0;
}

// ---- looking ----

bool routes_neighbours_tell_again(
	struct routes_neighbours *neighbours, uint32_t ifindex, const struct net_address *address)
{
	struct entry *entry = find(neighbours, ifindex, address);
	if (!entry || entry->gone)
		return false;
	neighbours->sent -= entry->is_sent;
	entry->is_sent = false;
	mark(neighbours, entry);
	return true;
}

bool routes_neighbours_fresh(const struct routes_neighbours *neighbours, uint32_t ifindex,
	const struct net_address *address)
{
	const struct entry *entry = find(neighbours, ifindex, address);
	return entry && !entry->gone && !entry->stale;
}

struct callback {
	bool (*callback)(void *context, uint32_t ifindex, const struct net_address *address);
	void *context;
	size_t left;
};

static void walk_stale(void *context, struct keyed_node *node)
{
	struct callback *callback = context;
	const struct entry *entry = (struct entry *)node;
	if (!entry->gone && entry->stale &&
		callback->callback(callback->context, entry->key.ifindex, &entry->key.address))
		callback->left -= callback->left != 0;
}

void routes_neighbours_for_each_stale(struct routes_neighbours *neighbours, size_t max,
	bool (*callback)(void *context, uint32_t ifindex, const struct net_address *address),
	void *context)
{
	struct callback state = {callback, context, max};
	for (size_t i = 0; i < neighbours->entries.size && state.left; i++)
		if (keyed_set_for_each_in_part(
			    &neighbours->entries, &neighbours->cursor, 1, walk_stale, &state))
			neighbours->cursor = 0;
}

size_t routes_neighbours_count(const struct routes_neighbours *neighbours)
{
	return neighbours->sent;
}

size_t routes_neighbours_refused_count(const struct routes_neighbours *neighbours)
{
	return neighbours->refused;
}
