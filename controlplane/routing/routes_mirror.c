// SPDX-License-Identifier: BSD-3-Clause
// The parts of routes_mirror.h put together, and the addresses among them. Links are
// routes_links.c's, routes routes_prefixes.c's, neighbours routes_neighbours.c's.
#include "controlplane/routing/routes_mirror.h"

#include "controlplane/table/keyed_set.h"
#include "controlplane/routing/routes_links.h"
#include "controlplane/routing/routes_neighbours.h"
#include "controlplane/routing/routes_prefixes.h"
#include "dataplane/api/route_fields.h"
#include "lib/config/config.h"

#include <linux/rtnetlink.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	ROUTES_OF_BOTH = 1 << ROUTES_DUMP_ROUTES_V4 | 1 << ROUTES_DUMP_ROUTES_V6,
	ALL_ROUTES = 1 << ROUTES_DUMP_NEXTHOPS | ROUTES_OF_BOTH,
};

struct address_key {
	uint32_t ifindex;
	struct net_address address;
};
static_assert(sizeof(struct address_key) == 24, "no padding");

struct address_entry {
	struct keyed_node node;
	struct address_key key;
	uint32_t generation;
};
static_assert(offsetof(struct address_entry, key) == sizeof(struct keyed_node), "key");

struct routes_mirror {
	struct routes_prefixes *prefixes;
	struct routes_rules rules;
	struct routes_neighbours *neighbours;
	struct routes_links *links;
	struct keyed_set addresses;
	uint64_t dead_links; // have had dead hops, which the kernel revives without an event
	uint32_t generation; // counts dumps of addresses
	bool addresses_changed;
	bool in_part; // the last flush did not get to the end
};

struct routes_mirror *routes_mirror_create(void)
{
	struct routes_mirror *mirror = calloc(1, sizeof(*mirror));
	if (!mirror)
		return NULL;
	mirror->prefixes = routes_prefixes_create();
	mirror->neighbours = routes_neighbours_create();
	mirror->links = routes_links_create();
	if (!mirror->prefixes || !mirror->neighbours || !mirror->links ||
		!keyed_set_init(&mirror->addresses, sizeof(struct address_key))) {
		routes_mirror_free(mirror);
		return NULL;
	}
	return mirror;
}

static void entry_free(struct keyed_node *node)
{
	free(node);
}

void routes_mirror_free(struct routes_mirror *mirror)
{
	if (!mirror)
		return;
	routes_prefixes_free(mirror->prefixes);
	routes_rules_free(&mirror->rules);
	routes_links_free(mirror->links);
	keyed_set_free(&mirror->addresses, entry_free);
	routes_neighbours_free(mirror->neighbours);
	free(mirror);
}

// ---- links ----

static bool may_revive_hops(const struct routes_mirror *mirror, uint32_t ifindex)
{
	return mirror->dead_links & routes_link_bit(ifindex);
}

static unsigned apply_link(
	struct routes_mirror *mirror, const struct routes_link *link, bool gone, bool dumped)
{
	bool flapped;
	if (!routes_links_apply(mirror->links, link, gone, &flapped))
		return 1u << ROUTES_DUMP_LINKS;
	if (!flapped || dumped)
		return 0;
	// With a link, IPv4 routes, hops of groups and nexthop objects disappear without a word,
	// and hops come back so.
	return may_revive_hops(mirror, link->ifindex) ||
			       routes_prefixes_use_link(mirror->prefixes, link->ifindex)
		       ? ALL_ROUTES
		       : 0;
}

void routes_mirror_ports(
	struct routes_mirror *mirror, const char (*names)[ROUTES_NAME_SIZE], size_t count)
{
	routes_links_ports(mirror->links, names, count);
}

bool routes_mirror_port_up(struct routes_mirror *mirror, const char *name)
{
	return routes_links_port_up(mirror->links, name);
}

bool routes_mirror_port_enabled(struct routes_mirror *mirror, const char *name)
{
	return routes_links_port_enabled(mirror->links, name);
}

// ---- addresses ----

// False without memory.
static bool apply_address(
	struct routes_mirror *mirror, const struct routes_address *address, bool gone)
{
	struct address_key key = {address->ifindex, address->address};
	struct address_entry *entry =
		(struct address_entry *)keyed_set_find(&mirror->addresses, &key);
	if (gone && entry) {
		keyed_set_remove(&mirror->addresses, &entry->node);
		free(entry);
		mirror->addresses_changed = true;
	}
	if (gone)
		return true;
	if (!entry) {
		entry = calloc(1, sizeof(*entry));
		if (!entry)
			return false;
		entry->key = key;
		keyed_set_insert(&mirror->addresses, &entry->node);
		mirror->addresses_changed = true;
	}
	entry->generation = mirror->generation;
	return true;
}

bool routes_mirror_addresses_changed(struct routes_mirror *mirror)
{
	bool changed = mirror->addresses_changed;
	mirror->addresses_changed = false;
	return changed;
}

struct address_list {
	struct net_address *out;
	size_t max, count;
};

static void list_address(void *context, struct keyed_node *node)
{
	struct address_list *list = context;
	const struct net_address *address = &((struct address_entry *)node)->key.address;
	for (size_t i = 0; i < list->count && i < list->max; i++)
		if (net_address_equal(&list->out[i], address))
			return;
	if (list->count < list->max)
		list->out[list->count] = *address;
	list->count++;
}

size_t routes_mirror_addresses(struct routes_mirror *mirror, struct net_address *out, size_t max)
{
	struct address_list list = {out, max, 0};
	keyed_set_for_each(&mirror->addresses, list_address, &list);
	return list.count;
}

// ---- neighbours ----

// False without memory.
static bool apply_neighbour(
	struct routes_mirror *mirror, const struct routes_neighbour *neighbour, bool gone)
{
	bool lost = gone || !neighbour->usable;
	if (!lost || neighbour->failed)
		routes_prefixes_neighbour(
			mirror->prefixes, neighbour->ifindex, &neighbour->address, lost);
	return routes_neighbours_apply(mirror->neighbours, neighbour, gone);
}

enum routes_wanted routes_mirror_wanted(
	struct routes_mirror *mirror, uint32_t ifindex, const struct net_address *address)
{
	bool unicast = (address->family == NET_IPV4 && address->bytes[0] > 0 &&
			       address->bytes[0] < 224 && address->bytes[0] != 127) ||
		       (address->family == NET_IPV6 && address->bytes[0] != 0xFF);
	if (!unicast || !routes_links_matter(mirror->links, ifindex))
		return ROUTES_WANTED_REFUSED;
	if (routes_neighbours_tell_again(mirror->neighbours, ifindex, address))
		return ROUTES_WANTED_KNOWN;
	return routes_prefixes_has_gateway(mirror->prefixes, ifindex, address)
		       ? ROUTES_WANTED_GATEWAY
		       : ROUTES_WANTED_RESOLVE;
}

// ---- what the kernel says ----

static unsigned apply_route(
	struct routes_mirror *mirror, const struct routes_event *event, bool dumped)
{
	struct routes_route route = event->route;
	uint8_t tables[API_TABLES];
	unsigned count = routes_rules_tables(&mirror->rules, route.table,
		route.prefix.address.family, route.source.length ? &route.source : NULL, tables);
	bool unclear = false;
	mirror->dead_links |= route.dead_links;
	for (unsigned i = 0; i < count; i++) {
		route.prefix.reserved[API_PREFIX_TABLE] = tables[i];
		unclear |= routes_prefixes_apply(mirror->prefixes, &route, event->gone, dumped);
	}
	if (!unclear)
		return 0;
	return event->route.prefix.address.family == NET_IPV4 ? 1u << ROUTES_DUMP_ROUTES_V4
							      : 1u << ROUTES_DUMP_ROUTES_V6;
}

unsigned routes_mirror_apply(
	struct routes_mirror *mirror, const struct routes_event *event, bool dumped)
{
	switch (event->kind) {
	case ROUTES_LINK:
		return apply_link(mirror, &event->link, event->gone, dumped);
	case ROUTES_ADDRESS:
		if (!apply_address(mirror, &event->address, event->gone))
			return 1u << ROUTES_DUMP_ADDRESSES;
		if (dumped || event->address.address.family != NET_IPV4)
			return 0;
		// IPv4 routes and hops go silently with an address, and hops come back with it.
		return event->gone || may_revive_hops(mirror, event->address.ifindex)
			       ? 1u << ROUTES_DUMP_ROUTES_V4
			       : 0;
	case ROUTES_NEXTHOP:
		return routes_prefixes_nexthop(mirror->prefixes, &event->nexthop, event->gone)
			       ? 0
			       : 1u << ROUTES_DUMP_NEXTHOPS;
	case ROUTES_ROUTE:
		return apply_route(mirror, event, dumped);
	case ROUTES_NEIGHBOUR:
		return apply_neighbour(mirror, &event->neighbour, event->gone)
			       ? 0
			       : 1u << ROUTES_DUMP_NEIGHBOURS;
	case ROUTES_RULE:
		// There are few, and their order counts.
		return dumped && routes_rules_add(&mirror->rules, &event->rule)
			       ? 0
			       : 1u << ROUTES_DUMP_RULES;
	case ROUTES_KINDS:
		break;
	}
	return 0;
}

void routes_mirror_dump_begin(struct routes_mirror *mirror, enum routes_dump dump)
{
	switch (dump) {
	case ROUTES_DUMP_LINKS:
		routes_links_dump_begin(mirror->links);
		break;
	case ROUTES_DUMP_ADDRESSES:
		mirror->generation++;
		break;
	case ROUTES_DUMP_RULES:
		routes_rules_begin(&mirror->rules);
		break;
	case ROUTES_DUMP_NEXTHOPS:
		routes_prefixes_nexthops_dump_begin(mirror->prefixes);
		break;
	case ROUTES_DUMP_ROUTES_V4:
		routes_prefixes_dump_begin(mirror->prefixes, NET_IPV4);
		break;
	case ROUTES_DUMP_ROUTES_V6:
		routes_prefixes_dump_begin(mirror->prefixes, NET_IPV6);
		break;
	case ROUTES_DUMP_NEIGHBOURS:
		routes_neighbours_dump_begin(mirror->neighbours);
		break;
	case ROUTES_DUMPS:
		break;
	}
}

static void sweep_address(void *context, struct keyed_node *node)
{
	struct routes_mirror *mirror = context;
	struct address_entry *entry = (struct address_entry *)node;
	if (entry->generation == mirror->generation)
		return;
	keyed_set_remove(&mirror->addresses, node);
	free(entry);
	mirror->addresses_changed = true;
}

unsigned routes_mirror_dump_end(struct routes_mirror *mirror, enum routes_dump dump)
{
	switch (dump) {
	case ROUTES_DUMP_LINKS:
		routes_links_dump_end(mirror->links);
		return 0;
	case ROUTES_DUMP_ADDRESSES:
		keyed_set_for_each(&mirror->addresses, sweep_address, mirror);
		return 0;
	case ROUTES_DUMP_RULES:
		return routes_rules_end(&mirror->rules) ? ROUTES_OF_BOTH : 0;
	case ROUTES_DUMP_NEXTHOPS:
		routes_prefixes_nexthops_dump_end(mirror->prefixes);
		return 0;
	case ROUTES_DUMP_ROUTES_V4:
		routes_prefixes_dump_end(mirror->prefixes, NET_IPV4);
		return 0;
	case ROUTES_DUMP_ROUTES_V6:
		routes_prefixes_dump_end(mirror->prefixes, NET_IPV6);
		return 0;
	case ROUTES_DUMP_NEIGHBOURS:
		routes_neighbours_dump_end(mirror->neighbours);
		return 0;
	case ROUTES_DUMPS:
		break;
	}
	return 0;
}

unsigned routes_mirror_listen(
	struct routes_mirror *mirror, const struct net_address *listen, unsigned count)
{
	return routes_rules_listen(&mirror->rules, listen, count) ? ROUTES_OF_BOTH : 0;
}

struct routes_lookup routes_mirror_lookup(const struct routes_mirror *mirror, unsigned n)
{
	return n < mirror->rules.listen_count ? mirror->rules.lookups[n]
					      : (struct routes_lookup){0};
}

bool routes_mirror_leads_elsewhere(const struct routes_mirror *mirror)
{
	return routes_rules_lead_elsewhere(&mirror->rules);
}

struct vrf_search {
	const struct routes_mirror *mirror;
	const struct net_address *address;
	bool found;
};

static void search_vrf(void *context, struct keyed_node *node)
{
	struct vrf_search *search = context;
	const struct address_key *key = &((const struct address_entry *)node)->key;
	if (!net_address_equal(&key->address, search->address))
		return;
	search->found |= routes_links_in_vrf(search->mirror->links, key->ifindex);
}

bool routes_mirror_in_vrf(struct routes_mirror *mirror, const struct net_address *address)
{
	struct vrf_search search = {mirror, address, false};
	keyed_set_for_each(&mirror->addresses, search_vrf, &search);
	return search.found;
}

// ---- what the dataplane is told ----

void routes_mirror_forget_sent(struct routes_mirror *mirror)
{
	routes_links_forget_sent(mirror->links);
	routes_neighbours_forget_sent(mirror->neighbours);
	routes_prefixes_forget_sent(mirror->prefixes);
}

bool routes_mirror_flush(struct routes_mirror *mirror, routes_emit emit, void *context)
{
	if (routes_links_judge(mirror->links)) {
		routes_prefixes_judge_all(mirror->prefixes);
		routes_neighbours_judge_all(mirror->neighbours);
	}
	const struct routes_output output = {.context = context,
		.emit = emit,
		.matters_context = mirror->links,
		.matters = routes_links_matter};
	mirror->in_part = false;
	if (!routes_links_flush(mirror->links, &output, false) ||
		!routes_neighbours_flush(mirror->neighbours, &output) ||
		!routes_prefixes_flush(mirror->prefixes, &output, &mirror->in_part) ||
		!routes_links_flush(mirror->links, &output, true))
		return false;
	routes_links_flushed(mirror->links);
	return true;
}

bool routes_mirror_in_part(const struct routes_mirror *mirror)
{
	return mirror->in_part;
}

// ---- what the dataplane had no room for ----

static_assert(sizeof(struct api_link_set) <= ROUTES_MESSAGE_KEY &&
		      sizeof(struct api_neighbour) <= ROUTES_MESSAGE_KEY &&
		      sizeof(struct net_prefix) <= ROUTES_MESSAGE_KEY,
	"all that tells one from another");

void routes_mirror_refused(struct routes_mirror *mirror, enum api_type type, const void *payload)
{
	if (type == API_LINK_SET)
		routes_links_refused(
			mirror->links, ((const struct api_link_set *)payload)->ifindex);
	else if (type == API_NEIGHBOUR_SET)
		routes_neighbours_refused(mirror->neighbours, payload);
	else if (type == API_ROUTE_SET)
		routes_prefixes_refused(
			mirror->prefixes, &((const struct api_route *)payload)->prefix);
}

void routes_mirror_retry(struct routes_mirror *mirror, size_t routes)
{
	routes_prefixes_retry(mirror->prefixes, routes);
	routes_neighbours_retry(mirror->neighbours);
	routes_links_retry(mirror->links);
}

// ---- looking ----

struct neighbour_walk {
	struct routes_mirror *mirror;
	routes_callback callback;
	void *context;
};

// Gateways have questions of their own.
static bool walk_stale(void *context, uint32_t ifindex, const struct net_address *address)
{
	struct neighbour_walk *callback = context;
	if (!routes_links_up(callback->mirror->links, ifindex) ||
		routes_prefixes_has_gateway(callback->mirror->prefixes, ifindex, address))
		return false;
	callback->callback(callback->context, ifindex, address);
	return true;
}

static void walk_gateway(void *context, uint32_t ifindex, const struct net_address *address)
{
	struct neighbour_walk *callback = context;
	if (!routes_neighbours_fresh(callback->mirror->neighbours, ifindex, address) &&
		routes_links_up(callback->mirror->links, ifindex))
		callback->callback(callback->context, ifindex, address);
}

void routes_mirror_for_each_stale(
	struct routes_mirror *mirror, size_t max, routes_callback callback, void *context)
{
	struct neighbour_walk state = {mirror, callback, context};
	routes_neighbours_for_each_stale(mirror->neighbours, max, walk_stale, &state);
}

void routes_mirror_for_each_gateway(
	struct routes_mirror *mirror, routes_callback callback, void *context)
{
	struct neighbour_walk state = {mirror, callback, context};
	routes_prefixes_for_each_gateway(mirror->prefixes, walk_gateway, &state);
}

void routes_mirror_count(const struct routes_mirror *mirror, struct routes_mirror_counts *out)
{
	out->links = routes_links_count(mirror->links);
	out->neighbours = routes_neighbours_count(mirror->neighbours);
	out->prefixes = routes_prefixes_count(mirror->prefixes);
	out->refused = routes_links_refused_count(mirror->links) +
		       routes_neighbours_refused_count(mirror->neighbours) +
		       routes_prefixes_refused_count(mirror->prefixes);
}
