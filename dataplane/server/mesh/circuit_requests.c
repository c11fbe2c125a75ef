// SPDX-License-Identifier: BSD-3-Clause
// See circuit_requests.h.
#include "dataplane/server/mesh/circuit_requests.h"

#include "dataplane/server/connection.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/mesh/native_requests.h"
#include "dataplane/server/connection.h"
#include "dataplane/stage/far.h"
#include "dataplane/table/circuits.h"
#include "dataplane/table/trunks.h"
#include "dataplane/table/tsc.h"

#include <errno.h>
#include <string.h>

enum { ENDED_AT_ONCE = 64 }; // in one turn of the loop

static const struct node_addresses *addresses_of(const struct dataplane *dataplane)
{
	return &publish_current(dataplane)->addresses;
}

// ---- settings ----

int circuit_settings(struct dataplane *dataplane, const struct api_circuit_settings *in,
	const struct command_request *from)
{
	struct circuit_server *server = &dataplane->circuit;
	if (in->circuits > API_CIRCUITS_MAX || in->reserved != 0)
		return -EINVAL;
	if (server->table == NULL && in->circuits == 0)
		return 0;
	if (server->table == NULL)
		server->table = circuits_create(in->circuits, dataplane->worker_count, tsc_hz());
	if (server->table == NULL)
		return -ENOMEM;
	// The table stays as large as it was made.
	circuits_limit(server->table,
		in->circuits < server->table->count ? in->circuits : server->table->count);
	if (publish_current(dataplane)->native.circuits == server->table)
		return 0;
	struct worker_settings *next = publish_next(dataplane);
	if (next == NULL)
		return -EAGAIN;
	next->native.circuits = server->table;
	publish_all(dataplane, from);
	return 1;
}

void circuit_server_close(struct dataplane *dataplane)
{
	circuits_free(dataplane->circuit.table);
	dataplane->circuit = (struct circuit_server){0};
}

// ---- requests ----

static bool trunk_live(void *context, uint32_t slot, uint16_t generation)
{
	const struct dataplane *dataplane = context;
	return dataplane->trunk.table != NULL &&
	       trunks_named(dataplane->trunk.table, slot, generation) != NULL;
}

// Of a circuit that goes on: its trunk is in use.
static bool trunk_in_use(void *context, uint32_t slot, uint16_t generation)
{
	struct dataplane *dataplane = context;
	if (!trunk_live(context, slot, generation))
		return false;
	if (dataplane->trunk.care[slot].generation == generation)
		dataplane->trunk.care[slot].paired_ms = dataplane->circuit.looked_ms;
	return true;
}

// The index of the listen address that the client talks to, or that its trunk leaves from.
static int server_of(struct dataplane *dataplane, const struct api_circuit_set *in)
{
	static const struct net_endpoint none;
	struct api_trunk_place place;
	if (in->client.address.family != NET_TRUNK) {
		const int own =
			own_server_of_client(addresses_of(dataplane), &in->client, &in->server);
		return own < 0 || own & SERVER_ALTERNATE_PORT ? -EINVAL : own;
	}
	memcpy(&place, in->client.address.bytes, sizeof(place));
	if (memcmp(&in->server, &none, sizeof(none)) != 0)
		return -EINVAL;
	if (!trunk_live(dataplane, place.slot, place.generation))
		return -ENOENT;
	return trunks_named(dataplane->trunk.table, place.slot, place.generation)->server;
}

static int set(
	struct dataplane *dataplane, const struct api_circuit_set *in, struct api_circuit_made *out)
{
	const int server = server_of(dataplane, in);
	if (server < 0)
		return server;
	if (dataplane->drain.on)
		return -ESHUTDOWN;
	return circuits_set(dataplane->circuit.table, in, (unsigned)server,
		addresses_of(dataplane)->listen[server & SERVER_INDEX_MASK].family,
		dataplane_now_tsc(), out);
}

int circuit_join(struct dataplane *dataplane, const struct api_handles_join *join)
{
	return dataplane->circuit.table != NULL &&
			       trunk_live(dataplane, join->slot, join->generation)
		       ? circuits_join(dataplane->circuit.table, join)
		       : -ENOENT;
}

// ---- ending ----

static void tell_trunk(
	struct dataplane *dataplane, const struct api_trunk_place *place, uint8_t reason)
{
	static const uint8_t nothing[NATIVE_TRANSACTION_SIZE];
	uint8_t message[FAR_MESSAGE_MAX];
	const size_t size = far_closed_build(message, place, nothing, reason);
	if (size != 0 && trunk_live(dataplane, place->slot, place->generation))
		trunk_say(dataplane, place->slot, place->generation, NULL, message, size);
}

static void tell_client(struct dataplane *dataplane, const struct circuit_ended *ended)
{
	struct handles_ended as = {.handle = ended->handle};
	memcpy(as.end[0].client, ended->client, sizeof(as.end[0].client));
	memcpy(as.end[0].key, ended->path_key, sizeof(as.end[0].key));
	as.end[0].client_port = ended->client_port;
	as.end[0].server = ended->server;
	as.end[0].family = ended->family;
	as.end[0].reason = ended->reason;
	native_tell_client(dataplane, &as, 0);
	explicit_bzero(&as, sizeof(as));
}

// Both sides hear of it, unless they have said so themselves.
static void tell(struct dataplane *dataplane, const struct circuit_ended *ended)
{
	struct api_trunk_place place;
	memcpy(&place, ended->client, sizeof(place));
	if (ended->next.slot != API_TRUNK_NEW && !ended->told[CIRCUIT_BACK])
		tell_trunk(dataplane, &ended->next, NATIVE_CLOSED_BY_PEER);
	if (ended->told[CIRCUIT_AWAY])
		return;
	if (ended->family == NET_TRUNK)
		tell_trunk(dataplane, &place, ended->reason);
	else
		tell_client(dataplane, ended);
}

static int end(struct dataplane *dataplane, const struct api_circuit_name *name)
{
	struct circuit_ended ended;
	if (name->handle[0] != NATIVE_FIRST_HANDLE || name->handle[1] != 0)
		return -EINVAL;
	if (circuits_end(dataplane->circuit.table, handles_far_decode(name->handle), &ended))
		tell(dataplane, &ended);
	explicit_bzero(&ended, sizeof(ended));
	return 0;
}

bool circuit_tick(struct dataplane *dataplane, struct connection *control)
{
	struct circuit_server *server = &dataplane->circuit;
	struct circuit_ended ended;
	const uint64_t now_ms = dataplane_now_ms();
	if (server->table == NULL ||
		(server->position == 0 && now_ms - server->looked_ms < CIRCUITS_SWEEP_MS))
		return false;
	server->looked_ms = now_ms;
	circuits_settle(server->table);
	for (unsigned i = 0; i < ENDED_AT_ONCE; i++) {
		if (!circuits_expire(server->table, dataplane_now_tsc(), trunk_in_use, dataplane,
			    dataplane->drain.ended, &server->position, &ended))
			break;
		struct api_circuit_name name;
		native_handle_write(name.handle, &ended.handle);
		tell(dataplane, &ended);
		if (control != NULL)
			connection_event(control, API_CIRCUIT_ENDED, &name, sizeof(name));
	}
	explicit_bzero(&ended, sizeof(ended));
	// A worker wakes main when it has sent the notices. Going on before that could fill its
	// command queue.
	for (unsigned w = 0; w < dataplane->worker_count; w++)
		if (dataplane->workers[w]->machine->lane.free_count < COMMAND_SLOTS)
			return false;
	return server->position != 0;
}

int request_circuit(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	const uint32_t id = frame->header.id, type = frame->header.type;
	union {
		struct api_circuit_set set;
		struct api_circuit_name name;
	} in;
	struct api_circuits counts = {0};
	struct api_circuit_made made;
	int result = -EOPNOTSUPP;
	if (type == API_CIRCUITS) {
		if (dataplane->circuit.table != NULL)
			circuits_count(dataplane->circuit.table, &counts);
		connection_append(connection, id, type, &counts, sizeof(counts), NULL, 0);
		return 0;
	}
	memcpy(&in, frame->payload, frame->size);
	if (dataplane->circuit.table != NULL)
		result = type == API_CIRCUIT_SET ? set(dataplane, &in.set, &made)
						 : end(dataplane, &in.name);
	explicit_bzero(&in, sizeof(in));
	if (type == API_CIRCUIT_SET && result == 0)
		connection_append(connection, id, type, &made, sizeof(made), NULL, 0);
	else
		connection_append_result(connection, id, type, result);
	return 0;
}
