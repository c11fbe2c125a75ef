// SPDX-License-Identifier: BSD-3-Clause
// The table of routes_links.h.
#include "controlplane/routing/routes_links.h"

#include "controlplane/table/keyed_set.h"
#include "lib/config/config.h"

#include <stdlib.h>
#include <string.h>

struct link_entry {
	struct keyed_node node;
	uint32_t ifindex;
	uint32_t generation;
	struct routes_link link;
	bool gone;    // the kernel's is; ours stays until the dataplane was told
	bool matters; // as judged last
	bool is_refused;
	struct api_link_set wanted;
	struct api_link_set sent;
	bool is_sent;
};
static_assert(offsetof(struct link_entry, ifindex) == sizeof(struct keyed_node), "key");

struct routes_links {
	struct keyed_set set;
	uint32_t generation;
	bool changed; // to be judged again
	bool pending; // some link differs from what was sent
	size_t sent, refused;
	char ports[CONFIG_PORTS_MAX][ROUTES_NAME_SIZE];
	size_t port_count;
	uint32_t bonds[CONFIG_PORTS_MAX]; // ifindex of each port's bond, or 0; as judged last
};

struct routes_links *routes_links_create(void)
{
	struct routes_links *links = calloc(1, sizeof(*links));
	if (links && !keyed_set_init(&links->set, sizeof(uint32_t))) {
		free(links);
		return NULL;
	}
	return links;
}

static void entry_free(struct keyed_node *node)
{
	free(node);
}

void routes_links_free(struct routes_links *links)
{
	if (!links)
		return;
	keyed_set_free(&links->set, entry_free);
	free(links);
}

static struct link_entry *link_find(const struct routes_links *links, uint32_t ifindex)
{
	return (struct link_entry *)keyed_set_find(&links->set, &ifindex);
}

// Tells if the link is a port's interface, or a bond with a port as a member.
static bool is_port(const struct routes_links *links, const struct link_entry *entry)
{
	if (entry->gone || !entry->link.ethernet)
		return false;
	for (size_t i = 0; i < links->port_count; i++)
		if (strncmp(links->ports[i], entry->link.name, ROUTES_NAME_SIZE) == 0 ||
			links->bonds[i] == entry->ifindex)
			return true;
	return false;
}

// Whether the dataplane can send out of the link, and how it is to be told of it.
static bool judge(
	const struct routes_links *links, const struct link_entry *entry, struct api_link_set *out)
{
	if (entry->gone)
		return false;
	const struct link_entry *port = entry;
	uint16_t vlan = 0;
	if (!is_port(links, entry)) {
		port = entry->link.vlan ? link_find(links, entry->link.lower) : NULL;
		if (!port || !is_port(links, port))
			return false;
		vlan = entry->link.vlan;
	}
	*out = (struct api_link_set){
		.ifindex = entry->ifindex,
		.vlan = vlan,
		.mtu = entry->link.mtu,
		.up = entry->link.up,
	};
	memcpy(out->port_interface, port->link.name, sizeof(out->port_interface));
	memcpy(out->mac, entry->link.mac, sizeof(out->mac));
	return true;
}

bool routes_links_apply(
	struct routes_links *links, const struct routes_link *link, bool gone, bool *flapped)
{
	struct link_entry *entry = link_find(links, link->ifindex);
	*flapped = false;
	if (!entry) {
		if (gone)
			return true;
		entry = calloc(1, sizeof(*entry));
		if (!entry)
			return false;
		entry->ifindex = link->ifindex;
		keyed_set_insert(&links->set, &entry->node);
	} else if (!gone && !entry->gone && memcmp(&entry->link, link, sizeof(*link)) == 0) {
		entry->generation = links->generation;
		return true;
	}
	bool was_up = entry->link.up && !entry->gone;
	bool was_enabled = entry->link.enabled && !entry->gone;
	entry->generation = links->generation;
	entry->gone = gone;
	entry->link = *link;
	links->changed = true;
	*flapped = was_up != (!gone && link->up) || was_enabled != (!gone && link->enabled);
	return true;
}

struct judgement {
	struct routes_links *links;
	bool matters_changed;
};

static void judge_link(void *context, struct keyed_node *node)
{
	struct judgement *judgement = context;
	struct link_entry *entry = (struct link_entry *)node;
	struct api_link_set wanted = {0};
	bool matters = judge(judgement->links, entry, &wanted);
	if (matters != entry->matters)
		judgement->matters_changed = true;
	entry->matters = matters;
	entry->wanted = wanted;
	if (matters != entry->is_sent ||
		(matters && memcmp(&wanted, &entry->sent, sizeof(wanted)) != 0)) {
		judgement->links->pending = true;
	} else if (entry->gone) {
		keyed_set_remove(&judgement->links->set, node);
		free(entry);
	}
}

static void note_bond(void *context, struct keyed_node *node)
{
	struct routes_links *links = context;
	const struct link_entry *entry = (struct link_entry *)node;
	for (size_t i = 0; !entry->gone && entry->link.bond && i < links->port_count; i++)
		if (strncmp(links->ports[i], entry->link.name, ROUTES_NAME_SIZE) == 0)
			links->bonds[i] = entry->link.bond;
}

bool routes_links_judge(struct routes_links *links)
{
	struct judgement judgement = {.links = links};
	if (!links->changed)
		return false;
	memset(links->bonds, 0, sizeof(links->bonds));
	keyed_set_for_each(&links->set, note_bond, links);
	keyed_set_for_each(&links->set, judge_link, &judgement);
	links->changed = false;
	return judgement.matters_changed;
}

void routes_links_ports(
	struct routes_links *links, const char (*names)[ROUTES_NAME_SIZE], size_t count)
{
	links->port_count = count < CONFIG_PORTS_MAX ? count : CONFIG_PORTS_MAX;
	memcpy(links->ports, names, links->port_count * ROUTES_NAME_SIZE);
	links->changed = true;
}

bool routes_links_matter(void *context, uint32_t ifindex)
{
	const struct link_entry *entry = link_find(context, ifindex);
	return entry && entry->matters;
}

bool routes_links_up(const struct routes_links *links, uint32_t ifindex)
{
	const struct link_entry *entry = link_find(links, ifindex);
	return entry && entry->matters && entry->link.up;
}

bool routes_links_in_vrf(const struct routes_links *links, uint32_t ifindex)
{
	const struct link_entry *entry = link_find(links, ifindex);
	return entry && entry->link.vrf;
}

void routes_links_dump_begin(struct routes_links *links)
{
	links->generation++;
}

static void sweep_link(void *context, struct keyed_node *node)
{
	struct routes_links *links = context;
	struct link_entry *entry = (struct link_entry *)node;
	if (entry->gone || entry->generation == links->generation)
		return;
	entry->gone = true;
	links->changed = true;
}

void routes_links_dump_end(struct routes_links *links)
{
	keyed_set_for_each(&links->set, sweep_link, links);
}

// ---- what the dataplane is told ----

static void forget_link(void *context, struct keyed_node *node)
{
	struct routes_links *links = context;
	((struct link_entry *)node)->is_sent = ((struct link_entry *)node)->is_refused = false;
	links->changed = true;
}

void routes_links_forget_sent(struct routes_links *links)
{
	links->sent = links->refused = 0;
	links->changed = true;
	keyed_set_for_each(&links->set, forget_link, links);
}

struct link_flush {
	struct routes_links *links;
	const struct routes_output *output;
	bool deletes; // only those, else only sets
	bool full;
};

static void flush_link(void *context, struct keyed_node *node)
{
	struct link_flush *flush = context;
	struct link_entry *entry = (struct link_entry *)node;
	const struct routes_output *output = flush->output;
	if (flush->full)
		return;
	if (!flush->deletes) {
		if (!entry->matters || (entry->is_sent && memcmp(&entry->wanted, &entry->sent,
								  sizeof(entry->sent)) == 0))
			return;
		if (!output->emit(
			    output->context, API_LINK_SET, &entry->wanted, sizeof(entry->wanted))) {
			flush->full = true;
			return;
		}
		flush->links->sent += !entry->is_sent;
		entry->is_sent = true;
		entry->sent = entry->wanted;
		return;
	}
	if (entry->matters)
		return;
	const struct api_link_delete message = {.ifindex = entry->ifindex};
	if (entry->is_sent &&
		!output->emit(output->context, API_LINK_DELETE, &message, sizeof(message))) {
		flush->full = true;
		return;
	}
	flush->links->sent -= entry->is_sent;
	entry->is_sent = false;
	if (entry->gone) {
		keyed_set_remove(&flush->links->set, node);
		free(entry);
	}
}

bool routes_links_flush(
	struct routes_links *links, const struct routes_output *output, bool deletes)
{
	struct link_flush flush = {.links = links, .output = output, .deletes = deletes};
	if (links->pending)
		keyed_set_for_each(&links->set, flush_link, &flush);
	return !flush.full;
}

void routes_links_flushed(struct routes_links *links)
{
	links->pending = false;
}

void routes_links_refused(struct routes_links *links, uint32_t ifindex)
{
	struct link_entry *entry = link_find(links, ifindex);
	if (!entry || !entry->is_sent)
		return;
	entry->is_sent = false;
	entry->is_refused = true;
	links->sent--;
	links->refused++;
}

static void retry_link(void *context, struct keyed_node *node)
{
	struct routes_links *links = context;
	links->changed |= ((struct link_entry *)node)->is_refused;
	((struct link_entry *)node)->is_refused = false;
}

void routes_links_retry(struct routes_links *links)
{
	if (links->refused)
		keyed_set_for_each(&links->set, retry_link, links);
	links->refused = 0;
}

// ---- looking ----

size_t routes_links_count(const struct routes_links *links)
{
	return links->sent;
}

size_t routes_links_refused_count(const struct routes_links *links)
{
	return links->refused;
}

struct port_search {
	const char *name;
	bool enabled, up;
};

static void find_port(void *context, struct keyed_node *node)
{
	struct port_search *search = context;
	const struct link_entry *entry = (struct link_entry *)node;
	if (entry->gone || strncmp(entry->link.name, search->name, ROUTES_NAME_SIZE) != 0)
		return;
	search->enabled |= entry->link.enabled;
	search->up |= entry->link.up;
}

bool routes_links_port_up(struct routes_links *links, const char *name)
{
	struct port_search search = {.name = name};
	keyed_set_for_each(&links->set, find_port, &search);
	return search.up;
}

bool routes_links_port_enabled(struct routes_links *links, const char *name)
{
	struct port_search search = {.name = name};
	keyed_set_for_each(&links->set, find_port, &search);
	return search.enabled;
}
