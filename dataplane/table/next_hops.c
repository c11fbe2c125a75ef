// SPDX-License-Identifier: BSD-3-Clause
// Links, routes and neighbours, see next_hops.h. next_hops_resolve_path: workers; the rest: main
// lcore.
#include "dataplane/table/circuits.h"
#include "dataplane/table/memory.h"
#include "dataplane/table/narrow.h"
#include "dataplane/table/next_hops_write.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct next_hops *next_hops_create_for(uint32_t routes)
{
	struct next_hops *n = aligned_alloc(64, sizeof(*n));
	if (n == NULL)
		return NULL;
	memset(n, 0, sizeof(*n));
	rte_rwlock_init(&n->lock);
	n->hops = table_memory_take(NEXT_HOP_NONE + 1, sizeof(*n->hops), -1);
	n->free_hops = calloc(NEXT_HOPS_NEIGHBOURS_MAX, sizeof(*n->free_hops));
	if (fib_open(&n->fib, routes) < 0 || n->hops == NULL || n->free_hops == NULL ||
		flow_table_open(&n->by_neighbour, NEXT_HOPS_NEIGHBOURS_MAX, -1) < 0) {
		next_hops_free(n);
		return NULL;
	}
	for (uint32_t i = 0; i < NEXT_HOPS_NEIGHBOURS_MAX; i++)
		n->free_hops[i] = NEXT_HOPS_NEIGHBOURS_MAX - 1 - i;
	n->free_count = NEXT_HOPS_NEIGHBOURS_MAX;
	n->copies_end = NEXT_HOP_WAYS + WAYS_MAX;
	n->hops[NEXT_HOP_CIRCUITS] = (struct next_hop){
		.port = CIRCUITS_PORT,
		.mtu = CIRCUITS_MTU,
		.header_length = HEADERS_ETHERNET_LENGTH - 2,
		.live = 1,
		.up = 1,
	};
	atomic_store(&n->epoch, 1);
	for (unsigned way = 1; way < WAYS_MAX; way++)
		n->hops[NEXT_HOP_WAYS + way] = (struct next_hop){
			.created = 1,
			.port = (uint16_t)(PORT_FRONT + way),
			.mtu = UINT16_MAX,
			.header_length = 12,
			.live = 1,
			.up = 1,
		};
	return n;
}

void next_hops_free(struct next_hops *n)
{
	if (n == NULL)
		return;
	fib_close(&n->fib);
	flow_table_close(&n->by_neighbour);
	table_memory_give(n->hops, NEXT_HOP_NONE + 1, sizeof(*n->hops));
	free(n->free_hops);
	free(n);
}

// ---- change notices ----

static void make_younger(_Atomic uint32_t *which, uint32_t epoch)
{
	if (epoch - atomic_load_explicit(which, memory_order_relaxed) > NEXT_HOPS_EPOCHS_OLD)
		atomic_store_explicit(which, epoch - NEXT_HOPS_EPOCHS_OLD, memory_order_release);
}

// All that was found before the epoch that comes out is looked up again, and no more than that.
static void age(struct next_hops *n, uint32_t epoch)
{
	n->aged = epoch;
	make_younger(&n->routes_epoch, epoch);
	make_younger(&n->changes.family[0], epoch);
	make_younger(&n->changes.family[1], epoch);
	for (size_t i = 0; i < RTE_DIM(n->changes.regions); i++)
		make_younger(&n->changes.regions[i], epoch);
	make_younger(&n->round_epoch[0], epoch);
	make_younger(&n->round_epoch[1], epoch);
	for (uint32_t i = 0; i < n->copies_end; i++) {
		struct next_hop *hop = &n->hops[i];
		if (!hop->live || epoch - hop->created <= NEXT_HOPS_EPOCHS_OLD)
			continue;
		hop_write_begin(hop);
		hop->created = epoch - NEXT_HOPS_EPOCHS_OLD;
		hop_write_end(hop);
	}
}

uint32_t next_hops_epoch_next(struct next_hops *n)
{
	uint32_t epoch = atomic_load_explicit(&n->epoch, memory_order_relaxed) + 1;
	atomic_store_explicit(&n->epoch, epoch, memory_order_release);
	if (epoch - n->aged > NEXT_HOPS_EPOCHS_OLD / 4)
		age(n, epoch);
	return epoch;
}

// Has cached next hops within the prefix looked up again, and held packets tried again. The marks
// come first, so a worker that reads an epoch also sees all changes up to it.
static void prefix_changed(struct next_hops *n, const struct net_prefix *prefix)
{
	const uint32_t epoch = atomic_load_explicit(&n->epoch, memory_order_relaxed) + 1;
	route_changes_mark(&n->changes, prefix, epoch);
	atomic_store_explicit(&n->routes_epoch, epoch, memory_order_release);
	atomic_store_explicit(&n->neighbours_epoch, next_hops_epoch_next(n), memory_order_release);
}

static void routes_changed(struct next_hops *n)
{
	prefix_changed(n, &(struct net_prefix){.address.family = NET_IPV4});
	prefix_changed(n, &(struct net_prefix){.address.family = NET_IPV6});
}

// ---- neighbours ----

struct neighbour_key {
	uint32_t ifindex;
	const struct net_address *address;
};

static uint64_t neighbour_hash(const struct next_hops *n, const struct neighbour_key *key)
{
	uint64_t words[3];
	memcpy(words, key->address->bytes, 16);
	words[2] = (uint64_t)key->ifindex | (uint64_t)key->address->family << 32;
	return keyed_hash(&n->fib.key, words, 3);
}

static bool neighbour_matches(const void *pool, uint32_t index, const void *key)
{
	const struct next_hop *hop = (const struct next_hop *)pool + index;
	const struct neighbour_key *k = key;
	return hop->ifindex == k->ifindex && net_address_equal(&hop->address, k->address);
}

static uint32_t neighbour_find(const struct next_hops *n, const struct neighbour_key *key)
{
	return flow_table_find(
		&n->by_neighbour, neighbour_hash(n, key), neighbour_matches, n->hops, key);
}

static const struct link *link_find(const struct next_hops *n, uint32_t ifindex)
{
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++)
		if (n->links[i].used && n->links[i].ifindex == ifindex)
			return &n->links[i];
	return NULL;
}

// Everything of the link goes into the neighbour's line, so that a packet reads only that one.
static void hop_take_link(const struct next_hops *n, struct next_hop *hop, const struct link *link)
{
	hop->up = link != NULL && link->up && link->ports != 0;
	if (!hop->up)
		return;
	hop->port = (uint16_t)__builtin_ctz(link->ports);
	hop->mtu = link->mtu;
	for (unsigned p = 0; p < PORTS_MAX; p++)
		if (link->ports & 1u << p && n->ports[p].mtu_max && n->ports[p].mtu_max < hop->mtu)
			hop->mtu = n->ports[p].mtu_max;
	memcpy(hop->header + 6, link->mac, 6);
	hop->header_length = 12;
	if (link->vlan) {
		hop->header[12] = 0x81;
		hop->header[13] = 0x00;
		hop->header[14] = (uint8_t)(link->vlan >> 8);
		hop->header[15] = (uint8_t)link->vlan;
		hop->header_length = 16;
	}
}

int next_hops_neighbour_set(struct next_hops *n, const struct api_neighbour *neighbour)
{
	if (neighbour->address.family != NET_IPV4 && neighbour->address.family != NET_IPV6)
		return -EINVAL;
	struct neighbour_key key = {neighbour->ifindex, &neighbour->address};
	rte_rwlock_write_lock(&n->lock);
	int result = 0;
	uint32_t at = neighbour_find(n, &key);
	if (at != FLOW_TABLE_NONE) {
		struct next_hop *hop = &n->hops[at];
		hop->marked = 0;
		if (memcmp(hop->header, neighbour->mac, 6) != 0) {
			hop_write_begin(hop);
			memcpy(hop->header, neighbour->mac, 6);
			hop_write_end(hop);
			narrow_follow(n, at);
			next_hops_epoch_next(n); // the channel cache has copies of the MAC
		}
		goto out;
	}
	if (n->free_count == 0) {
		result = -ENOSPC;
		goto out;
	}
	at = n->free_hops[n->free_count - 1];
	result = flow_table_insert(&n->by_neighbour, neighbour_hash(n, &key), at);
	if (result < 0)
		goto out;
	n->free_count--;
	struct next_hop *hop = &n->hops[at];
	uint32_t epoch = next_hops_epoch_next(n);
	hop_write_begin(hop);
	hop->created = epoch;
	hop->marked = 0;
	hop->ifindex = neighbour->ifindex;
	hop->address = neighbour->address;
	memcpy(hop->header, neighbour->mac, 6);
	hop_take_link(n, hop, link_find(n, neighbour->ifindex));
	hop->live = 1;
	hop_write_end(hop);
	atomic_store_explicit(&n->neighbours_epoch, epoch, memory_order_release);
	// Its flows have taken the other next hops meanwhile.
	if (fib_is_equal_cost(&n->fib, neighbour->ifindex, &neighbour->address))
		routes_changed(n);
out:
	rte_rwlock_write_unlock(&n->lock);
	return result;
}

static void neighbour_remove(struct next_hops *n, uint32_t at)
{
	struct next_hop *hop = &n->hops[at];
	struct neighbour_key key = {hop->ifindex, &hop->address};
	flow_table_remove(&n->by_neighbour, neighbour_hash(n, &key), at);
	next_hops_epoch_next(n);
	narrow_end(n, at);
	hop_write_begin(hop);
	hop->live = hop->up = hop->marked = 0;
	hop->created = 0;
	hop->port = hop->mtu = 0;
	hop->header_length = 0;
	hop->ifindex = 0;
	table_memory_wipe(hop->header, sizeof(hop->header));
	table_memory_wipe(&hop->address, sizeof(hop->address));
	hop_write_end(hop);
	n->free_hops[n->free_count++] = at;
}

int next_hops_neighbour_delete(struct next_hops *n, const struct api_neighbour *neighbour)
{
	struct neighbour_key key = {neighbour->ifindex, &neighbour->address};
	rte_rwlock_write_lock(&n->lock);
	uint32_t at = neighbour_find(n, &key);
	if (at != FLOW_TABLE_NONE)
		neighbour_remove(n, at);
	rte_rwlock_write_unlock(&n->lock);
	return at != FLOW_TABLE_NONE ? 0 : -ENOENT;
}

// ---- links ----

int next_hops_port(struct next_hops *n, uint16_t port, const char *kernel_interface)
{
	if (port >= PORTS_MAX || strlen(kernel_interface) >= sizeof(n->ports[0].kernel_interface))
		return -EINVAL;
	strcpy(n->ports[port].kernel_interface, kernel_interface);
	return 0;
}

// Returns a bit for the port on this interface, or for each port that sends for this bond.
static uint16_t ports_of(const struct next_hops *n, const char name[static 16])
{
	uint16_t members = 0;
	for (unsigned i = 0; name[0] && i < PORTS_MAX; i++) {
		if (strncmp(n->ports[i].kernel_interface, name, 16) == 0)
			return (uint16_t)(1u << i);
		if (strncmp(n->ports[i].bond, name, 16) == 0)
			members |= (uint16_t)(1u << i);
	}
	return members;
}

static void link_tell_neighbours(struct next_hops *n, uint32_t ifindex, const struct link *link)
{
	for (uint32_t i = 0; i < NEXT_HOPS_NEIGHBOURS_MAX; i++) {
		struct next_hop *hop = &n->hops[i];
		if (!hop->live || hop->ifindex != ifindex)
			continue;
		hop_write_begin(hop);
		hop_take_link(n, hop, link);
		hop_write_end(hop);
		narrow_follow(n, i);
	}
}

void next_hops_port_bond(struct next_hops *n, uint16_t port, const char *bond)
{
	if (strcmp(n->ports[port].bond, bond) == 0)
		return;
	rte_rwlock_write_lock(&n->lock);
	strncpy(n->ports[port].bond, bond, sizeof(n->ports[port].bond) - 1);
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++) {
		struct link *link = &n->links[i];
		const uint16_t ports = ports_of(n, link->port_interface);
		if (!link->used || link->ports == ports)
			continue;
		link->ports = ports;
		link_tell_neighbours(n, link->ifindex, link);
	}
	routes_changed(n);
	rte_rwlock_write_unlock(&n->lock);
}

void next_hops_port_limit(struct next_hops *n, uint16_t port, uint16_t mtu_max)
{
	if (n->ports[port].mtu_max == mtu_max)
		return;
	rte_rwlock_write_lock(&n->lock);
	n->ports[port].mtu_max = mtu_max;
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++)
		if (n->links[i].used && n->links[i].ports & 1u << port)
			link_tell_neighbours(n, n->links[i].ifindex, &n->links[i]);
	routes_changed(n);
	rte_rwlock_write_unlock(&n->lock);
}

int next_hops_link_set(struct next_hops *n, const struct api_link_set *set)
{
	if (set->ifindex == 0 || set->vlan > 4094)
		return -EINVAL;
	rte_rwlock_write_lock(&n->lock);
	struct link *link = NULL;
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++) {
		struct link *l = &n->links[i];
		if (l->used && l->ifindex == set->ifindex) {
			link = l;
			break;
		}
		if (!l->used && link == NULL)
			link = l;
	}
	if (link == NULL) {
		rte_rwlock_write_unlock(&n->lock);
		return -ENOSPC;
	}
	struct link now = {
		.used = true,
		.up = set->up,
		.ifindex = set->ifindex,
		.ports = ports_of(n, set->port_interface),
		.vlan = set->vlan,
		.mtu = set->mtu,
	};
	memcpy(now.mac, set->mac, 6);
	memcpy(now.port_interface, set->port_interface, sizeof(now.port_interface));
	bool changed = !link->used || link->up != now.up || link->ports != now.ports ||
		       link->vlan != now.vlan || link->mtu != now.mtu ||
		       memcmp(link->mac, now.mac, 6) != 0;
	*link = now;
	if (changed) {
		n->link_changes++;
		link_tell_neighbours(n, set->ifindex, link);
		routes_changed(n);
	}
	rte_rwlock_write_unlock(&n->lock);
	return 0;
}

static void link_remove(struct next_hops *n, struct link *link)
{
	link_tell_neighbours(n, link->ifindex, NULL);
	*link = (struct link){0};
	routes_changed(n);
}

int next_hops_link_delete(struct next_hops *n, uint32_t ifindex)
{
	rte_rwlock_write_lock(&n->lock);
	struct link *link = NULL;
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++)
		if (n->links[i].used && n->links[i].ifindex == ifindex)
			link = &n->links[i];
	if (link != NULL)
		link_remove(n, link);
	rte_rwlock_write_unlock(&n->lock);
	return link != NULL ? 0 : -ENOENT;
}

// ---- routes ----

int next_hops_route_set(struct next_hops *n, const struct api_route *route)
{
	rte_rwlock_write_lock(&n->lock);
	int result = fib_set(&n->fib, route);
	if (result > 0)
		prefix_changed(n, &route->prefix);
	rte_rwlock_write_unlock(&n->lock);
	return result < 0 ? result : 0;
}

int next_hops_route_delete(struct next_hops *n, const struct net_prefix *prefix)
{
	rte_rwlock_write_lock(&n->lock);
	int result = fib_delete(&n->fib, prefix);
	if (result > 0)
		prefix_changed(n, prefix);
	rte_rwlock_write_unlock(&n->lock);
	return result < 0 ? result : 0;
}

// ---- a new mirror ----

void next_hops_invalidate(struct next_hops *n)
{
	rte_rwlock_write_lock(&n->lock);
	routes_changed(n);
	rte_rwlock_write_unlock(&n->lock);
}

void next_hops_mark(struct next_hops *n)
{
	rte_rwlock_write_lock(&n->lock);
	fib_mark(&n->fib);
	for (uint32_t i = 0; i < NEXT_HOPS_NEIGHBOURS_MAX; i++)
		n->hops[i].marked = n->hops[i].live;
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++)
		n->links[i].marked = n->links[i].used;
	rte_rwlock_write_unlock(&n->lock);
}

void next_hops_sweep(struct next_hops *n)
{
	rte_rwlock_write_lock(&n->lock);
	if (fib_sweep(&n->fib) > 0)
		routes_changed(n);
	for (uint32_t i = 0; i < NEXT_HOPS_NEIGHBOURS_MAX; i++)
		if (n->hops[i].live && n->hops[i].marked)
			neighbour_remove(n, i);
	for (unsigned i = 0; i < NEXT_HOPS_LINKS_MAX; i++)
		if (n->links[i].used && n->links[i].marked)
			link_remove(n, &n->links[i]);
	rte_rwlock_write_unlock(&n->lock);
}

// ---- workers ----

// Picks one of several ports by rendezvous hashing. If a port leaves or joins, the flows of the
// other ports stay where they are. The result does not depend on the choice among equal-cost hops.
static uint16_t pick_member(unsigned ports, uint32_t flow)
{
	const uint64_t golden = 0x9E3779B97F4A7C15u;
	uint64_t highest = 0;
	uint16_t picked = 0;
	for (; ports != 0; ports &= ports - 1) {
		const uint16_t port = (uint16_t)__builtin_ctz(ports);
		uint64_t score = ((uint64_t)flow * PORTS_MAX + port) * golden;
		score = (score ^ score >> 32) * golden;
		score = (score ^ score >> 32) * golden;
		if (score >= highest) {
			highest = score;
			picked = port;
		}
	}
	return picked;
}

// Returns the flow's port, or API_NO_PORT if that is the link's first, which its neighbours have.
static uint16_t member_of(const struct link *link, uint32_t flow)
{
	if ((link->ports & (link->ports - 1)) == 0)
		return API_NO_PORT;
	const uint16_t port = pick_member(link->ports, flow);
	return port == __builtin_ctz(link->ports) ? API_NO_PORT : port;
}

// Where a packet to the destination goes, before its MTU is looked at.
static enum next_hop_verdict choose(const struct next_hops *n, const struct fib_group *group,
	const struct net_address *destination, uint32_t flow, struct narrow_path *path,
	struct api_neighbour_wanted *wanted)
{
	// Beginning at the flow's own. One whose link is down is passed over, and one whose
	// neighbour is not known, unless none is.
	unsigned choice = fib_group_pick(group, flow);
	enum next_hop_verdict without_port = NEXT_HOP_LINK_DOWN;
	for (unsigned i = 0; i < group->count; i++) {
		const struct api_next_hop *hop = &group->hops[(choice + i) % group->count];
		const struct link *link = link_find(n, hop->ifindex);
		if (link == NULL || !link->up)
			continue;
		if (link->ports == 0) {
			without_port = NEXT_HOP_LOCAL; // a bond sends by members that are no ports
			continue;
		}
		struct neighbour_key key = {hop->ifindex,
			hop->gateway.family == NET_UNSPECIFIED ? destination : &hop->gateway};
		*path = (struct narrow_path){neighbour_find(n, &key), member_of(link, flow)};
		if (path->hop != FLOW_TABLE_NONE)
			return NEXT_HOP_FOUND;
		if (wanted->ifindex == 0)
			*wanted = (struct api_neighbour_wanted){key.ifindex, *key.address};
	}
	return wanted->ifindex != 0 ? NEXT_HOP_UNRESOLVED : without_port;
}

enum next_hop_verdict next_hops_resolve_path(struct next_hops *n, unsigned from,
	const struct net_address *destination, uint32_t flow, unsigned learnt, uint16_t *index,
	uint32_t *epoch, struct api_neighbour_wanted *wanted)
{
	struct narrow_path path;
	uint32_t line;
	bool writing = false;
	for (;;) {
		wanted->ifindex = 0;
		if ((writing ? rte_rwlock_write_trylock(&n->lock)
			     : rte_rwlock_read_trylock(&n->lock)) != 0)
			return NEXT_HOP_BUSY;
		const struct fib_group *group =
			fib_find(&n->fib, from < API_TABLES_EACH ? from + 1 : 0, destination);
		enum next_hop_verdict verdict =
			group == NULL       ? NEXT_HOP_NO_ROUTE
			: group->count == 0 ? (group->kernel ? NEXT_HOP_LOCAL : NEXT_HOP_BLACKHOLE)
					    : choose(n, group, destination, flow, &path, wanted);
		bool missing =
			verdict == NEXT_HOP_FOUND && !narrow_find(n, group, path, learnt, &line);
		if (missing && writing)
			narrow_make(n, group, path, learnt, &line);
		if (verdict == NEXT_HOP_FOUND && (writing || !missing))
			*index = (uint16_t)line;
		*epoch = atomic_load_explicit(&n->epoch, memory_order_relaxed);
		if (writing)
			rte_rwlock_write_unlock(&n->lock);
		else
			rte_rwlock_read_unlock(&n->lock);
		if (writing || !missing)
			return verdict;
		writing = true;
	}
}
