// SPDX-License-Identifier: BSD-3-Clause
// The mirror of the kernel's routing as a service: what routes.h finds out goes to the dataplane,
// and the host's addresses go to the other services.
#include "controlplane/routing/routing_service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/routing/routes.h"
#include "controlplane/routing/routes_warnings.h"
#include "lib/log/shell_word.h"
#include "lib/net/address_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct routing {
	struct service_context *context;
	struct routes *routes;
	char ports[CONFIG_PORTS_MAX][ROUTES_NAME_SIZE];
	size_t port_count;
	char listed[CONFIG_PORTS_MAX][ROUTES_NAME_SIZE]; // of an answer that is not complete yet
	size_t listed_count;
	bool synced;      // the dataplane has all of the kernel's
	uint64_t refused; // by this dataplane: it is full, or does not have the interface
	bool addresses_known;
	bool listen_missing[CONFIG_LISTEN_MAX]; // listen addresses that no interface has
};

static void routing_answered(void *context, const struct dataplane_answer *answer)
{
	struct routing *routing = context;
	struct routes_mirror_counts counts;
	routes_answered(routing->routes, answer->id, answer->result);
	routes_count(routing->routes, &counts);
	routing->refused = counts.refused;
}

static uint32_t routing_emit(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct routing *routing = context;
	return dataplane_link_request_bulk(
		routing->context->link, type, payload, size, routing_answered, routing);
}

static void synced_answered(void *context, const struct dataplane_answer *answer)
{
	struct routing *routing = context;
	if (answer->result == -ENOTCONN)
		return;
	routing->synced = true;
	routing->context->is_ready(routing->context->node);
}

static void routing_synced(void *context)
{
	struct routing *routing = context;
	// Not bulk: this one has to get through, and follows all that was emitted.
	if (!dataplane_link_request(
		    routing->context->link, API_ROUTING_SYNCED, NULL, 0, synced_answered, routing))
		dataplane_link_restart(routing->context->link);
}

static void routing_addresses(void *context, const struct net_address *addresses, size_t count)
{
	struct routing *routing = context;
	routing->context->has_addresses(routing->context->node, addresses, count);
	routing->addresses_known = true;
	for (unsigned i = 0; i < routing->context->config->address.listen_count; i++) {
		bool found = false;
		for (size_t j = 0; j < count && !found; j++)
			found = net_address_equal(
				&routing->context->config->address.listen[i], &addresses[j]);
		routing->listen_missing[i] = !found;
	}
}

static void attach(struct routing *routing)
{
	routes_listen(routing->routes, routing->context->config->address.listen,
		routing->context->config->address.listen_count);
	routes_attach(routing->routes, routing->ports, routing->port_count);
}

// Takes one part of the answer to API_PORTS. Returns true when routing->ports has all of it.
static bool take_port(struct routing *routing, const struct dataplane_answer *answer)
{
	if (!answer->last) {
		const struct api_port *port = (const struct api_port *)answer->payload;
		if (routing->listed_count < CONFIG_PORTS_MAX && port->kernel_interface[0]) {
			char *name = routing->listed[routing->listed_count++];
			memcpy(name, port->kernel_interface, ROUTES_NAME_SIZE);
			name[ROUTES_NAME_SIZE - 1] = '\0';
		}
		return false;
	}
	if (answer->result >= 0) {
		memcpy(routing->ports, routing->listed, sizeof(routing->ports));
		routing->port_count = routing->listed_count;
	} else if (answer->result != -ENOTCONN) {
		dataplane_link_restart(routing->context->link);
	}
	routing->listed_count = 0;
	return answer->result >= 0;
}

static void ports_answered(void *context, const struct dataplane_answer *answer)
{
	if (take_port(context, answer))
		attach(context);
}

static void ports_answered_again(void *context, const struct dataplane_answer *answer)
{
	struct routing *routing = context;
	if (take_port(routing, answer))
		routes_follow_ports(routing->routes, routing->ports, routing->port_count);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct routing *routing = self;
	(void)hello;
	(void)restarted; // it is told all in any case
	routing->synced = false;
	routing->refused = 0;
	routing->port_count = 0;
	if (!dataplane_link_request(
		    routing->context->link, API_PORTS, NULL, 0, ports_answered, routing))
		dataplane_link_restart(routing->context->link);
}

static void disconnected(void *self)
{
	struct routing *routing = self;
	routing->synced = false;
	routes_detach(routing->routes);
}

static bool ready(const void *self)
{
	const struct routing *routing = self;
	return routing->synced;
}

static void take_neighbour_wanted(void *self, const void *message, const uint8_t *packet)
{
	struct routing *routing = self;
	(void)packet;
	routes_neighbour_wanted(routing->routes, message);
}

// A port may have another interface now.
static void take_resync(void *self, const void *message, const uint8_t *packet)
{
	struct routing *routing = self;
	(void)message;
	(void)packet;
	if (!dataplane_link_request(
		    routing->context->link, API_PORTS, NULL, 0, ports_answered_again, routing))
		dataplane_link_restart(routing->context->link);
}

static const struct dataplane_event events[] = {
	DATAPLANE_EMPTY_EVENT(API_RESYNC, take_resync),
	DATAPLANE_EVENT(API_NEIGHBOUR_WANTED, struct api_neighbour_wanted, take_neighbour_wanted),
	{0},
};

static void room(void *self)
{
	struct routing *routing = self;
	routes_continue(routing->routes);
}

// ---- life ----

static int open_routes(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct routing *routing = calloc(1, sizeof(*routing));
	if (!routing)
		return -ENOMEM;
	routing->context = context;
	const struct routes_owner owner = {
		.context = routing,
		.emit = routing_emit,
		.synced = routing_synced,
		.addresses = routing_addresses,
	};
	int rc = routes_open(context->loop, &owner, &routing->routes);
	if (rc) {
		free(routing);
		return rc;
	}
	routes_listen(routing->routes, context->config->address.listen,
		context->config->address.listen_count);
	*self = routing;
	return 0;
}

static void stop(void *self)
{
	struct routing *routing = self;
	routes_close(routing->routes);
}

// ---- telling ----

void routing_service_count(const void *self, struct routes_mirror_counts *out)
{
	const struct routing *routing = self;
	routes_count(routing->routes, out);
}

static void counters(const void *self, struct admin_reply *reply)
{
	const struct routing *routing = self;
	const struct routes_counters *routes = routes_counters(routing->routes);
#define TELL(name)                                                                                 \
	admin_reply_counter(reply, API_COUNTER_EVENT, routes->name, "control_netlink_%s", #name);
	ROUTES_COUNTERS(TELL)
#undef TELL
	struct routes_mirror_counts counts;
	routes_count(routing->routes, &counts);
	admin_reply_counter(reply, API_COUNTER_EVENT, counts.links, "control_mirror_links");
	admin_reply_counter(reply, API_COUNTER_EVENT, counts.prefixes, "control_mirror_prefixes");
	admin_reply_counter(
		reply, API_COUNTER_EVENT, counts.neighbours, "control_mirror_neighbours");
	admin_reply_counter(reply, API_COUNTER_EVENT, routing->refused, "control_mirror_refused");
}

static void warn_of_port(
	struct routes *routes, const char *name, int priority, struct warnings *warnings)
{
	if (routes_mirror_port_enabled(routes_mirror_of(routes), name))
		status_warn_priority(warnings, priority,
			"interface %s has no link: check its cable and the device at the other end",
			name);
	else
		status_warn_priority(warnings, priority,
			"interface %s is down or gone: if \"ip link\" shows it, bring it up "
			"with \"ip link set %s up\"",
			name, SHELL_WORD(name));
}

static void warn_of_dataplane(const struct routing *routing, struct warnings *warnings)
{
	bool any_up = false;
	for (size_t i = 0; i < routing->port_count; i++)
		any_up |= routes_port_up(routing->routes, routing->ports[i]);
	for (size_t i = 0; i < routing->port_count; i++)
		if (!routes_port_up(routing->routes, routing->ports[i]))
			warn_of_port(routing->routes, routing->ports[i],
				any_up ? LOG_ERR : LOG_CRIT, warnings);
	if (!routing->synced)
		status_warn_priority(warnings, LOG_INFO,
			"the kernel's routes are still being copied to the dataplane");
	if (routing->refused)
		status_warn(warnings,
			"the dataplane cannot hold %llu of the kernel's routes, links or "
			"neighbours, and does not use them: raise [dataplane] routes (%u now) and "
			"restart relay-dataplane",
			(unsigned long long)routing->refused,
			routing->context->config->dataplane.routes);
}

// Returns why the machine's addresses can carry no call, or nullptr.
static const char *find_lack(const struct routing *routing)
{
	const struct config *config = routing->context->config;
	bool listens = false, relays = false;
	for (unsigned i = 0; i < config_own_count(config); i++) {
		if (routing->listen_missing[i])
			continue;
		listens |= config_role_of(config, i) == CONFIG_ROLE_OWN;
		relays |= config_relays_from(config, i);
	}
	return !listens  ? "no listen address is on this machine"
	       : !relays ? "no address of [address] relay is on this machine"
			 : nullptr;
}

static void health(const void *self, struct service_health *out)
{
	const struct routing *routing = self;
	const char *lack = find_lack(routing);
	for (unsigned i = 0; i < config_own_count(routing->context->config); i++)
		out->unprobed[i] |= routing->listen_missing[i];
	if (lack != nullptr)
		out->calls = lack;
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct routing *routing = self;
	const struct config *config = routing->context->config;
	// A standby lacks the home address, and the site service reports on entrances.
	const unsigned count = config_own_count(config);
	if (dataplane_link_up(routing->context->link))
		warn_of_dataplane(routing, warnings);
	for (unsigned i = 0; routing->addresses_known && i < count; i++) {
		char text[NET_ADDRESS_TEXT_SIZE];
		if (!routing->listen_missing[i])
			continue;
		net_address_format(&config->address.listen[i], text);
		// told: an address of the configuration
		status_warn_priority(warnings, find_lack(routing) ? LOG_CRIT : LOG_WARNING,
			"[address] %s %s is on no interface of this host: add it (ip address "
			"add) or correct the configuration",
			config_key_of_address(config, i), text);
	}
	routes_warn(routes_mirror_of(routing->routes), config->address.listen,
		config->address.listen_count, warnings);
}

const struct service routing_service = {
	.name = "routing",
	.what = "the kernel's routing (netlink)",
	.open = open_routes,
	.stop = stop,
	.free = free,
	.connected = connected,
	.disconnected = disconnected,
	.ready = ready,
	.events = events,
	.room = room,
	.counters = counters,
	.warn = warn,
	.health = health,
};
