// SPDX-License-Identifier: BSD-3-Clause
// Choosing a way per port and family; see steering.h.
#include "dataplane/steering/steering.h"

#include "dataplane/steering/rss.h"
#include "dataplane/steering/rss_kernel.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "lib/config/config.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

static const enum net_family families[2] = {NET_IPV4, NET_IPV6};

struct listen_ports {
	uint16_t ports[2 + CONFIG_FRONT_PORTS_MAX + CONFIG_FRONT_LISTEN_MAX];
	unsigned count;
};

static struct listen_ports listen_of(const struct steering_relay *relay)
{
	const struct node_addresses *addresses = relay->addresses;
	return (struct listen_ports){
		.ports = {addresses->port, addresses->alternate_port},
		.count = own_has_alternate(addresses) ? 2 : 1,
	};
}

static unsigned count_addresses(const struct steering_relay *relay, enum net_family family)
{
	unsigned count = 0;
	for (unsigned i = 0; i < relay->addresses->listen_count; i++)
		count += relay->addresses->listen[i].family == family;
	return count;
}

// ---- RSS ----

static bool by_ethtool(const struct steering_port *port)
{
	return port->means == STEERING_BY_ETHTOOL;
}

// The NIC hashes TCP by the plan's key, too. Without a row that spreads, all clients of a TCP port
// would come to one queue, and so to one core.
static void add_tcp_ports(const struct config *config, struct listen_ports *listen)
{
	if (!config->front.enabled)
		return;
	for (unsigned i = 0; i < CONFIG_FRONT_PORTS_MAX && config->front.ports[i]; i++)
		listen->ports[listen->count++] = (uint16_t)config->front.ports[i];
	for (unsigned i = 0; i < config->front.listen_count; i++)
		listen->ports[listen->count++] = config->front.listen[i].port;
}

static unsigned table_of(const struct steering_relay *relay, const struct steering_port *port,
	enum net_family family)
{
	struct rte_eth_dev_info info;
	if (!port->made || port->ways->isolated.on || port->queues < relay->workers)
		return 0;
	if (by_ethtool(port))
		return rss_kernel_table_size(port->interface);
	return rte_eth_dev_info_get(port->id, &info) == 0 ? rss_table_size(&info, family) : 0;
}

void steering_plan(const struct steering_relay *relay)
{
	struct listen_ports listen = listen_of(relay);
	unsigned tables[PORTS_MAX];
	bool any_by_ethtool = false;
	unsigned workers = relay->workers, smallest = UINT32_MAX;
	// One key, one family (rss_plan.h): most of the world's peers are where IPv4 is.
	enum net_family family = count_addresses(relay, NET_IPV4) ? NET_IPV4 : NET_IPV6;
	for (unsigned p = 0; p < relay->port_count; p++) {
		tables[p] = table_of(relay, &relay->ports[p], family);
		if (tables[p] != 0 && tables[p] < smallest)
			smallest = tables[p];
		// A port that is away gets another port's plan when it comes.
		any_by_ethtool |=
			by_ethtool(&relay->ports[p]) && (tables[p] != 0 || !relay->ports[p].made);
	}
	if (smallest == UINT32_MAX)
		return;
	const unsigned udp_ports = listen.count;
	add_tcp_ports(relay->config, &listen);
	// Behind a pci port the workers can spread TCP themselves, so UDP gives up nothing for it.
	const unsigned class_bits = rss_class_bits(
		smallest, workers, listen.ports, any_by_ethtool ? listen.count : udp_ports);
	if (class_bits != rss_class_bits(smallest, workers, listen.ports, listen.count))
		listen.count = udp_ports;
	if (class_bits == 0)
		return;
	for (unsigned p = 0; p < relay->port_count; p++) {
		const struct steering_port *port = &relay->ports[p];
		const unsigned table = tables[p];
		if (table == 0)
			continue;
		port->ways->planned = true;
		rss_plan_make(&port->ways->plan, family, table, class_bits, workers, listen.ports,
			listen.count);
		if (family == NET_IPV4 && count_addresses(relay, NET_IPV6))
			rss_plan_level(&port->ways->plan);
		rss_plan_fit(&port->ways->plan, count_addresses(relay, family),
			relay->addresses->relay_first, relay->addresses->relay_last, listen.ports,
			listen.count);
	}
}

void steering_copy_plan(struct port_steering *to, const struct port_steering *from)
{
	to->planned = from->plan.class_bits != 0; // also if the NIC has refused it the last time
	to->plan = from->plan;
}

// The n-th of the port's queues that the worker serves, counted round and round.
static uint16_t queue_of(const void *context, unsigned worker, unsigned n)
{
	const struct steering_port *port = context;
	unsigned count = 0;
	for (uint16_t q = 0; q < port->queues; q++)
		count += port->queue_owner[q] == worker;
	unsigned left = count ? n % count : 0;
	for (uint16_t q = 0; q < port->queues; q++)
		if (port->queue_owner[q] == worker && left-- == 0)
			return q;
	return 0;
}

static bool every_worker_has_queue(
	const struct steering_relay *relay, const struct steering_port *port)
{
	for (unsigned w = 0; w < relay->workers; w++) {
		bool found = false;
		for (uint16_t q = 0; q < port->queues; q++)
			found |= port->queue_owner[q] == w;
		if (!found)
			return false;
	}
	return true;
}

static int program_rss(const struct steering_port *port)
{
	struct rte_eth_dev_info info;
	if (by_ethtool(port)) {
		const char *interface = port->interface;
		// The plan may have been made for another NIC.
		if (!rss_plan_resize(&port->ways->plan, rss_kernel_table_size(interface)))
			return -ENOTSUP;
		return rss_kernel_program(interface, &port->ways->plan, queue_of, port);
	}
	const int result = rte_eth_dev_info_get(port->id, &info);
	return result ? result : rss_program(port->id, &port->ways->plan, &info, queue_of, port);
}

static void make_plain(const struct steering_port *port)
{
	struct rte_eth_dev_info info;
	if (by_ethtool(port))
		rss_kernel_make_plain(port->interface, port->queues);
	else if (rte_eth_dev_info_get(port->id, &info) == 0)
		rss_make_plain(port->id, &info);
}

static bool try_rss(
	const struct steering_relay *relay, const struct steering_port *port, unsigned slot)
{
	struct port_steering *steering = port->ways;
	if (!steering->planned || steering->plan.family != families[slot] || program_rss(port) != 0)
		return false;
	struct steering_homes *homes = &relay->homes[slot];
	homes->known = true;
	for (unsigned pair = 0; pair < STEERING_PAIRS; pair++)
		homes->worker[pair] = rss_plan_home(&steering->plan, (uint16_t)(pair * 2));
	return true;
}

// ---- rules ----

static bool try_rules(
	const struct steering_relay *relay, const struct steering_port *port, unsigned slot)
{
	struct relay_range now, earlier;
	struct listen_ports listen = listen_of(relay);
	struct port_rule rules[PORT_RULES_MAX];
	uint16_t queues[WORKERS_MAX];
	if (port->ways->isolated.on) { // steering_update_isolated makes its rules
		port->ways->way[slot] = API_STEERING_RULES;
		return true;
	}
	for (unsigned w = 0; w < relay->workers; w++)
		queues[w] = queue_of(port, w, 0);
	relay_ports_ranges(relay->relay_ports, &now, &earlier);
	uint16_t first = now.first < earlier.first ? now.first : earlier.first;
	uint16_t last = now.last > earlier.last ? now.last : earlier.last;
	int count = port_rules_make(
		rules, &relay->homes[slot], first, last, listen.ports, listen.count);
	if (count <= 0)
		return false;
	if (port->means == STEERING_BY_NOTHING)
		return false;
	if (by_ethtool(port)) {
		port->ways->way[slot] = API_STEERING_NTUPLE;
		return ntuple_add(&port->ways->ntuple, port->interface, families[slot], rules,
			       (unsigned)count, queues) == 0;
	}
	port->ways->way[slot] = API_STEERING_RULES;
	return flow_rules_create(&port->ways->flows[slot], port->id, families[slot], rules,
		       (unsigned)count, queues) == 0;
}

void steering_update_isolated(const struct steering_relay *relay, unsigned port)
{
	const struct steering_port *own = &relay->ports[port];
	uint16_t queues[WORKERS_MAX];
	struct isolated_wish wish = {.port = own->id,
		.queues = own->queues,
		.addresses = relay->addresses,
		.relay_ports = relay->relay_ports,
		.queue_of_worker = queues};
	if (!own->started || !own->ways->isolated.on)
		return;
	for (unsigned w = 0; w < relay->workers; w++)
		queues[w] = queue_of(own, w, 0);
	for (unsigned slot = 0; slot < 2; slot++)
		if (own->ways->way[slot] == API_STEERING_RULES)
			wish.homes[slot] = &relay->homes[slot];
	isolated_rules_update(&own->ways->isolated, &wish);
}

// ---- the audit ----

static_assert((int)AUDIT_KEY_SIZE == RSS_KEY_MAX && (int)AUDIT_TABLE_MAX == RSS_TABLE_MAX &&
		      (int)AUDIT_ANY_WORKER == STEERING_NOBODY,
	"a promise holds a plan");

static void write_promise(
	struct port_steering *steering, unsigned slot, const struct steering_homes *homes)
{
	struct audit_promise *promise = &steering->audit.promises[slot];
	const struct rss_plan *plan = &steering->plan;
	const uint8_t way = steering->way[slot];
	const bool steers =
		way == API_STEERING_RSS || way == API_STEERING_RULES || way == API_STEERING_NTUPLE;
	promise->homes = steers ? homes->worker : NULL;
	promise->entries =
		way == API_STEERING_RSS ? 1u << (plan->class_bits + plan->spread_bits) : 0;
	memcpy(promise->key, plan->key, sizeof(promise->key));
	for (unsigned i = 0; i < promise->entries; i++)
		promise->table[i] = (uint8_t)rss_plan_entry(plan, i);
}

static void begin_audits(const struct steering_relay *relay)
{
	for (unsigned p = 0; p < relay->port_count; p++) {
		struct port_steering *steering = relay->ports[p].ways;
		for (unsigned slot = 0; slot < 2; slot++)
			write_promise(steering, slot, &relay->homes[slot]);
		steering_audit_begin(&steering->audit);
	}
}

bool steering_has_failed(const struct port_steering *steering)
{
	return steering_audit_has_failed(&steering->audit, 0) ||
	       steering_audit_has_failed(&steering->audit, 1);
}

void steering_give_up(const struct steering_relay *relay, unsigned port)
{
	struct port_steering *steering = relay->ports[port].ways;
	// The other family's rules would not outlive a restart of the device, so all are made anew.
	steering_leave(steering);
	for (unsigned slot = 0; slot < 2; slot++) {
		if (!steering_audit_has_failed(&steering->audit, slot))
			continue;
		if (steering->way[slot] == API_STEERING_RSS)
			make_plain(&relay->ports[port]);
		steering->way[slot] = API_STEERING_FAILED;
	}
	steering_range_changed(relay);
}

// ---- all ports ----

static bool is_candidate(const struct steering_relay *relay, const struct steering_port *port)
{
	return port->started && port->queues > 1 && every_worker_has_queue(relay, port);
}

static void apply_rules(const struct steering_relay *relay, unsigned slot)
{
	struct steering_homes *homes = &relay->homes[slot];
	bool any = homes->known;
	if (!any)
		port_rules_homes(homes, relay->workers);
	for (unsigned p = 0; p < relay->port_count; p++) {
		const struct steering_port *port = &relay->ports[p];
		if (port->ways->way[slot] != API_STEERING_HANDOFF || !is_candidate(relay, port))
			continue;
		if (try_rules(relay, port, slot))
			any = true;
		else
			port->ways->way[slot] = API_STEERING_HANDOFF;
	}
	homes->known = any;
}

static void apply_rss(
	const struct steering_relay *relay, const struct steering_port *port, unsigned slot)
{
	uint8_t *way = &port->ways->way[slot];
	if (port->queues == 1 || relay->workers == 1)
		*way = API_STEERING_ONE_WORKER;
	else if (is_candidate(relay, port) && try_rss(relay, port, slot))
		*way = API_STEERING_RSS;
	else
		*way = API_STEERING_HANDOFF;
}

static void apply_family(const struct steering_relay *relay, unsigned slot)
{
	relay->homes[slot].known = false;
	if (!count_addresses(relay, families[slot]))
		return;
	for (unsigned p = 0; p < relay->port_count; p++)
		apply_rss(relay, &relay->ports[p], slot);
	if (relay->workers > 1)
		apply_rules(relay, slot);
}

void steering_apply_rss(const struct steering_relay *relay, unsigned port)
{
	for (unsigned slot = 0; slot < 2; slot++)
		if (count_addresses(relay, families[slot]))
			apply_rss(relay, &relay->ports[port], slot);
}

void steering_apply(const struct steering_relay *relay)
{
	apply_family(relay, 0);
	apply_family(relay, 1);
	for (unsigned p = 0; p < relay->port_count; p++)
		steering_update_isolated(relay, p);
	begin_audits(relay);
}

void steering_range_changed(const struct steering_relay *relay)
{
	bool keeps_homes[2] = {false, false};
	for (unsigned p = 0; p < relay->port_count; p++) {
		struct port_steering *steering = relay->ports[p].ways;
		steering_leave(steering);
		for (unsigned slot = 0; slot < 2; slot++) {
			keeps_homes[slot] |= steering->way[slot] == API_STEERING_RSS ||
					     steering->way[slot] == API_STEERING_FAILED;
			if (steering->way[slot] == API_STEERING_RULES ||
				steering->way[slot] == API_STEERING_NTUPLE)
				steering->way[slot] = API_STEERING_HANDOFF;
		}
	}
	for (unsigned slot = 0; slot < 2; slot++) {
		relay->homes[slot].known = keeps_homes[slot];
		if (count_addresses(relay, families[slot]) && relay->workers > 1)
			apply_rules(relay, slot);
	}
	for (unsigned p = 0; p < relay->port_count; p++)
		steering_update_isolated(relay, p);
	begin_audits(relay);
}

void steering_leave(struct port_steering *steering)
{
	steering_audit_end(&steering->audit);
	flow_rules_destroy(&steering->flows[0]);
	flow_rules_destroy(&steering->flows[1]);
	ntuple_remove(&steering->ntuple);
}
