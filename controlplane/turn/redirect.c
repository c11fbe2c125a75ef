// SPDX-License-Identifier: BSD-3-Clause
// Sends an Allocate elsewhere with 300 (RFC 8656 7.2, RFC 8489 10): to a server of [turn]
// alternate-server, or with [turn] redirect from a site's shared address to this machine's own. A
// full machine names another one, unless the dataplane has forwarded the client there.
//
// This happens before authentication, so the answer is not signed. libwebrtc would take the nonce
// of a challenge to the other server, and give up at its 438.
#include "controlplane/turn/external_address.h"
#include "controlplane/turn/private.h"
#include "controlplane/turn/stun_reply.h"
#include "dataplane/api/ways.h"

enum transport { UDP, TCP, TLS }; // bits of enum config_transport

static enum transport transport_of(const struct turn_call *call)
{
	return !way_is_front(call->request.server.reserved) ? UDP : call->is_plain_tcp ? TCP : TLS;
}

// Returns the index of a listen address, or listen_count.
static unsigned listen_index(const struct config *config, const struct net_address *address)
{
	unsigned i = 0;
	while (i < config->address.listen_count &&
		!net_address_equal(&config->address.listen[i], address))
		i++;
	return i;
}

bool turn_is_from_relay(const struct turn_core *core, const struct turn_request *request)
{
	return listen_index(core->config, &request->client.address) <
	       core->config->address.listen_count;
}

// Returns the port that the client has dialled. A front's way names one of its ports.
static uint16_t dialled_port(const struct config *config, const struct net_endpoint *server)
{
	if (!way_is_front(server->reserved))
		return server->port;
	const unsigned port = config->front.ports[server->reserved % WAY_KERNEL - 1];
	return (uint16_t)(port ? port : config->front.ports[0]);
}

static bool names(const struct config *config, const struct net_endpoint *line,
	const struct net_endpoint *server)
{
	struct net_address told = server->address;
	external_tell(config, &told);
	return line->port == dialled_port(config, server) &&
	       (net_address_equal(&line->address, &told) ||
		       net_address_equal(&line->address, &server->address));
}

// Returns the next alternate server for the request, or NULL. All servers may have the same list,
// so a server that is in the list serves the client itself.
static const struct net_endpoint *next_alternate(
	struct turn_core *core, const struct turn_call *call)
{
	const struct config *config = core->config;
	const struct net_endpoint *fitting[CONFIG_ALTERNATES_MAX], *server = &call->request.server;
	const enum transport transport = transport_of(call);
	unsigned count = 0;

	for (unsigned i = 0; i < config->turn.alternate_count; i++) {
		const struct config_alternate *line = &config->turn.alternates[i];
		if (!(line->transports & 1u << transport) ||
			line->at.address.family != server->address.family)
			continue;
		if (names(config, &line->at, server))
			return NULL;
		fitting[count++] = &line->at;
	}
	unsigned *turn = &core->redirects[transport][server->address.family == NET_IPV6];
	return count ? fitting[(*turn)++ % count] : NULL;
}

// Returns this machine's own address of the server's family. The configuration guarantees one.
static struct net_endpoint own_server(
	const struct config *config, const struct net_endpoint *server)
{
	unsigned i = 0;
	while (config->address.listen[i].family != server->address.family)
		i++;
	struct net_endpoint own = {
		.address = config->address.listen[i], .port = dialled_port(config, server)};
	external_tell(config, &own.address);
	return own;
}

// Returns the next machine that takes a client in the place of this full one, or NULL.
static const struct net_address *next_machine(struct turn_core *core, const struct turn_call *call)
{
	const struct config_machines *others = core->output.overflow;
	const unsigned family = call->request.server.address.family;
	unsigned *turn = &core->redirects[transport_of(call)][family == NET_IPV6];

	for (unsigned i = 0; others && i < others->count; i++) {
		const struct net_address *address = &others->list[(*turn)++ % others->count];
		if (address->family == family)
			return address;
	}
	return NULL;
}

bool turn_redirect(struct turn_core *core, const struct turn_call *call)
{
	const struct config *config = core->config;
	const struct turn_request *request = &call->request;

	if (request->method != STUN_ALLOCATE || call->context->allocation_id != 0)
		return false;
	if (turn_is_from_relay(core, request)) // the health probe has to be served here
		return false;
	const struct net_endpoint *alternate = next_alternate(core, call);
	if (alternate) {
		turn_reply_redirect(core, request, alternate);
		return true;
	}
	const unsigned listen = listen_index(config, &request->server.address);
	if (listen < config_own_count(config) || listen == config->address.listen_count)
		return false;
	// The address is moving to another machine, which will get the retransmission.
	if (core->draining && transport_of(call) == UDP) {
		turn_count(core, TURN_COUNTER_allocate_delayed);
		return true;
	}
	// A client that does not follow would be refused anyway, so this applies to each transport.
	const struct net_address *other = next_machine(core, call);
	if ((!other && !(config->turn.redirect & 1u << transport_of(call))) || core->draining)
		return false;
	struct net_endpoint server = own_server(config, &request->server);
	if (other)
		server.address = *other;
	turn_reply_redirect(core, request, &server);
	return true;
}
