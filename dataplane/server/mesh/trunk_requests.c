// SPDX-License-Identifier: BSD-3-Clause
// What the control plane asks of trunks, see trunk_requests.h.
#include "dataplane/server/mesh/trunk_requests.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/connection.h"
#include "dataplane/stage/cookies.h"
#include "dataplane/stage/far.h"
#include "dataplane/table/trunks.h"
#include "dataplane/table/tsc.h"
#include "lib/wire/cell.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { RATE_MAX = 1000000000 };

static const struct node_addresses *addresses_of(const struct dataplane *dataplane)
{
	return &publish_current(dataplane)->addresses;
}

// ---- settings ----

// The table is made when it is asked for first, and stays.
static int make_table(struct dataplane *dataplane, uint32_t count)
{
	struct trunk_server *server = &dataplane->trunk;
	if (server->table != NULL)
		return 0;
	if (count == 0)
		count = TRUNKS_USUAL;
	if (count > TRUNKS_MAX)
		return -EINVAL;
	server->care = calloc(count, sizeof(*server->care));
	server->table = trunks_create(count, dataplane->worker_count, tsc_hz());
	if (server->care != NULL && server->table != NULL &&
		handles_far_open(dataplane->handles, count))
		return 0;
	trunk_server_close(dataplane);
	return -ENOMEM;
}

int trunk_settings(struct dataplane *dataplane, const struct api_mesh_settings *in,
	const struct command_request *from)
{
	const bool served = in->flags & API_MESH_SERVED;
	const struct native_settings *now = &publish_current(dataplane)->native;
	if (in->flags & ~(uint32_t)API_MESH_SERVED || in->trunk_bytes == 0 ||
		in->trunk_bytes > RATE_MAX || in->transit_bytes > RATE_MAX)
		return -EINVAL;
	if (served) {
		int result = make_table(dataplane, in->trunks);
		if (result)
			return result;
	}
	if (served == (now->trunks != NULL) && now->trunk_bytes == in->trunk_bytes &&
		now->transit_bytes == in->transit_bytes &&
		memcmp(now->relay_id, in->relay_id, sizeof(in->relay_id)) == 0)
		return 0;
	struct worker_settings *next = publish_next(dataplane);
	if (next == NULL)
		return -EAGAIN;
	next->native.trunks = served ? dataplane->trunk.table : NULL;
	next->native.trunk_bytes = in->trunk_bytes;
	next->native.trunk_bytes_tick = (in->trunk_bytes << TICKS_SHIFT) / tsc_hz() + 1;
	next->native.transit_bytes = in->transit_bytes;
	next->native.transit_bytes_tick = (in->transit_bytes << TICKS_SHIFT) / tsc_hz() + 1;
	memcpy(next->native.relay_id, in->relay_id, sizeof(in->relay_id));
	publish_all(dataplane, from);
	return 1;
}

// ---- to the workers ----

void trunk_publish(struct dataplane *dataplane, struct trunk *trunk)
{
	struct trunks *trunks = dataplane->trunk.table;
	const struct command_request request = {.id = trunks_slot(trunks, trunk)};
	const struct command_trunk payload = {trunks, request.id};
	trunk->pending = dataplane->worker_count;
	trunk_note(dataplane, request.id);
	command_all_submit(dataplane, COMMAND_TRUNK, &request, &payload, sizeof(payload));
}

void trunk_end(struct dataplane *dataplane, struct trunk *trunk)
{
	handles_far_lost(dataplane->handles, trunks_slot(dataplane->trunk.table, trunk));
	trunks_end(dataplane->trunk.table, trunk);
	trunk_publish(dataplane, trunk);
}

void trunk_adopted(struct dataplane *dataplane, uint32_t slot)
{
	struct trunks *trunks = dataplane->trunk.table;
	if (--trunks->trunks[slot].pending == 0)
		trunks_settled(trunks, &trunks->trunks[slot]);
}

static void submit(struct worker *worker, struct command *command)
{
	command->worker = worker->id;
	command_submit(&worker->machine->lane, command);
	doorbell_ring(&worker->machine->rest.bell);
}

bool trunk_say(struct dataplane *dataplane, uint32_t slot, uint16_t generation,
	const struct net_endpoint *remote, const uint8_t *message, size_t size)
{
	struct worker *worker = dataplane->workers[0];
	struct command *command = command_take(&worker->machine->lane);
	if (command == NULL)
		return false;
	struct api_trunk_send *send = (struct api_trunk_send *)command->payload;
	*send = (struct api_trunk_send){
		.slot = slot, .generation = generation, .length = (uint16_t)size};
	if (remote != NULL)
		send->remote = *remote;
	memcpy(command->payload + sizeof(*send), message, size);
	command->kind = COMMAND_TRUNK_SEND;
	command->type = API_TRUNK_SEND;
	command->id = 0;
	command->connection = 0;
	command->size = (uint32_t)(sizeof(*send) + size);
	submit(worker, command);
	return true;
}

// ---- requests ----

// Whether a trunk may go by way of another one.
static int carrier_good(const struct dataplane *dataplane, const struct net_endpoint *remote)
{
	struct api_trunk_place place;
	memcpy(&place, remote->address.bytes, sizeof(place));
	const struct trunk *carrier =
		trunks_named(dataplane->trunk.table, place.slot, place.generation);
	return carrier != NULL && carrier->remote.address.family != NET_TRUNK ? 0 : -ENOENT;
}

// The index of the listen address, or -EINVAL: not ours, or the remote is none for it.
static int server_of(const struct dataplane *dataplane, const struct net_endpoint *server,
	const struct net_endpoint *remote)
{
	if (remote->address.family == NET_TRUNK) {
		const int good = carrier_good(dataplane, remote);
		const int at = own_server_find(addresses_of(dataplane), server);
		return good < 0 ? good : at < 0 || at & SERVER_ALTERNATE_PORT ? -EINVAL : at;
	}
	int own = own_server_of_client(addresses_of(dataplane), remote, server);
	return own < 0 || own & SERVER_ALTERNATE_PORT ? -EINVAL : own;
}

static int set(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	struct trunks *trunks = dataplane->trunk.table;
	struct api_trunk_set in;
	struct api_trunk_name name;
	struct trunk *changed = NULL;
	if (!command_all_free(dataplane))
		return -EAGAIN;
	memcpy(&in, frame->payload, sizeof(in));
	int result = server_of(dataplane, &in.server, &in.remote), server = result;
	const unsigned flags =
		API_TRUNK_WAIT | API_TRUNK_PEER | API_TRUNK_ONE_PORT | API_TRUNK_OURS;
	if (in.sequence_spaces < 1 || in.sequence_spaces > TRUNK_SPACES_MAX ||
		in.receive_index == 0 || in.lifetime_ms == 0 || in.lifetime_ms > TRUNK_KEYS_MS ||
		(in.room != TRUNK_ROOM_LARGE && in.room != TRUNK_ROOM_SMALL) || in.flags & ~flags)
		result = -EINVAL;
	const struct trunk *before = trunks_named(trunks, in.slot, in.generation);
	const bool reborn = before != NULL && before->instance != in.instance;
	if (result >= 0)
		result = trunks_set(
			trunks, &in, (unsigned)server, dataplane_now_tsc(), &name, &changed);
	explicit_bzero(&in, sizeof(in));
	// The far relay's dataplane has begun anew, and knows of no call.
	if (result == 0 && reborn)
		handles_far_lost(dataplane->handles, trunks_slot(trunks, before));
	if (changed != NULL)
		trunk_publish(dataplane, changed);
	if (result == -EAGAIN)
		return result;
	if (result < 0)
		connection_append_result(connection, frame->header.id, frame->header.type, result);
	else
		connection_append(connection, frame->header.id, frame->header.type, &name,
			sizeof(name), NULL, 0);
	return 0;
}

static int hello(struct dataplane *dataplane, const struct api_trunk_hello *in)
{
	const struct native_settings *native = &publish_current(dataplane)->native;
	const struct cookie_holder holder = {
		in->remote.address.bytes, in->remote.port, in->remote.address.family};
	struct worker *worker = dataplane->workers[0];
	uint8_t cookie[TRUNK_COOKIE_SIZE];
	int server = server_of(dataplane, &in->server, &in->remote);
	if (server < 0)
		return server;
	cookie_make(native, &holder, dataplane_now_tsc(), cookie);
	const struct trunk_hello message = {
		{in->versions[0], in->versions[1]}, cookie, in->session, in->relay_id};
	struct command *command = command_take(&worker->machine->lane);
	if (command == NULL)
		return -EAGAIN;
	struct api_packet_send *send = (struct api_packet_send *)command->payload;
	*send = (struct api_packet_send){.source = in->server, .destination = in->remote};
	send->length = (uint16_t)trunk_hello_build(
		command->payload + sizeof(*send), TRUNK_HELLO_SIZE, &message);
	if (send->length == 0) {
		command_release(&worker->machine->lane, command);
		return -EINVAL;
	}
	command->kind = COMMAND_SEND;
	command->type = API_PACKET_SEND;
	command->id = 0;
	command->connection = 0;
	command->size = (uint32_t)sizeof(*send) + send->length;
	submit(worker, command);
	return 0;
}

static int move(struct dataplane *dataplane, const struct api_trunk_move *in)
{
	struct trunk *trunk =
		trunks_named(dataplane->trunk.table, in->trunk.slot, in->trunk.generation);
	const int server = server_of(dataplane, &in->server, &in->remote);
	if (trunk == NULL)
		return -ENOENT;
	if (server < 0)
		return server;
	if (trunk->pending || !command_all_free(dataplane))
		return -EAGAIN;
	trunks_move(trunk, (unsigned)server, &in->remote);
	trunk_publish(dataplane, trunk);
	return 0;
}

static int end(struct dataplane *dataplane, const struct api_trunk_name *in)
{
	struct trunks *trunks = dataplane->trunk.table;
	struct trunk *trunk = trunks_named(trunks, in->slot, in->generation);
	if (trunk == NULL)
		return 0;
	if (trunk->pending || !command_all_free(dataplane))
		return -EAGAIN;
	trunk_end(dataplane, trunk);
	return 0;
}

// If the pair has ended meanwhile, the far relay learns it at once.
static int join(struct dataplane *dataplane, const struct api_handles_join *in)
{
	static const uint8_t nothing[NATIVE_TRANSACTION_SIZE];
	struct api_trunk_place place = {.slot = in->slot, .generation = in->generation};
	uint8_t message[FAR_MESSAGE_MAX], reason = NATIVE_CLOSED_PEER_SILENT;
	const bool circuit = handles_far_decode(in->handle).index & CELL_INDEX_BIT;
	const int result = circuit ? circuit_join(dataplane, in)
				   : handles_far_join(dataplane->handles, in, &reason);
	memcpy(place.far_handle, in->far_handle, sizeof(place.far_handle));
	const size_t size = far_closed_build(message, &place, nothing, reason);
	if (result == -ENOENT &&
		trunks_named(dataplane->trunk.table, in->slot, in->generation) != NULL)
		trunk_say(dataplane, in->slot, in->generation, NULL, message, size);
	return result;
}

// Answered by the worker that sends it.
static int say(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	struct worker *worker = dataplane->workers[0];
	struct api_trunk_send in;
	memcpy(&in, frame->payload, sizeof(in));
	struct trunk *trunk = trunks_named(dataplane->trunk.table, in.slot, in.generation);
	int result = 0;
	if (trunk == NULL)
		result = -ENOENT;
	else if (in.length > TRUNK_ROOM_LARGE)
		result = -EMSGSIZE;
	else if (in.remote.address.family != NET_UNSPECIFIED &&
		 in.remote.address.family != addresses_of(dataplane)->listen[trunk->server].family)
		result = -EINVAL;
	if (result < 0) {
		connection_append_result(connection, frame->header.id, frame->header.type, result);
		return 0;
	}
	struct command *command = command_take(&worker->machine->lane);
	if (command == NULL)
		return -EAGAIN;
	command->kind = COMMAND_TRUNK_SEND;
	command->type = frame->header.type;
	command->id = frame->header.id;
	command->connection = connection->serial;
	command->size = frame->size;
	memcpy(command->payload, frame->payload, frame->size);
	connection->outstanding++;
	submit(worker, command);
	return 0;
}

static int reach(struct dataplane *dataplane, const struct api_relay_set *in)
{
	struct trunks *trunks = dataplane->trunk.table;
	struct relay_way way = {
		.slot = in->slot, .generation = in->generation, .hops = (uint8_t)in->hops};
	memcpy(way.id, in->relay_id, sizeof(way.id));
	if (in->slot == API_TRUNK_NEW)
		way.generation = 0;
	else if (in->hops < 1 || in->hops >= TRUNK_TRANSIT_HOPS)
		return -EINVAL;
	else if (trunks_named(trunks, in->slot, in->generation) == NULL)
		return -ENOENT;
	return relay_ways_set(&trunks->ways, &way);
}

int request_trunk(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	union {
		struct api_trunk_hello hello;
		struct api_trunk_move move;
		struct api_trunk_name name;
		struct api_handles_join join;
		struct api_relay_set reach;
	} in;
	int result;
	if (dataplane->trunk.table == NULL) {
		connection_append_result(
			connection, frame->header.id, frame->header.type, -EOPNOTSUPP);
		return 0;
	}
	switch (frame->header.type) {
	case API_TRUNK_SET:
		return set(connection, frame);
	case API_TRUNK_SEND:
		return say(connection, frame);
	case API_TRUNK_HELLO:
		memcpy(&in.hello, frame->payload, sizeof(in.hello));
		result = hello(dataplane, &in.hello);
		break;
	case API_TRUNK_MOVE:
		memcpy(&in.move, frame->payload, sizeof(in.move));
		result = move(dataplane, &in.move);
		break;
	case API_RELAY_SET:
		memcpy(&in.reach, frame->payload, sizeof(in.reach));
		result = reach(dataplane, &in.reach);
		break;
	case API_HANDLES_JOIN:
		memcpy(&in.join, frame->payload, sizeof(in.join));
		result = join(dataplane, &in.join);
		break;
	default:
		memcpy(&in.name, frame->payload, sizeof(in.name));
		result = end(dataplane, &in.name);
	}
	if (result == -EAGAIN && frame->header.type != API_TRUNK_HELLO)
		return result;
	connection_append_result(connection, frame->header.id, frame->header.type, result);
	return 0;
}

// ---- reading ----

static uint32_t ms_of(uint64_t cycles, uint64_t hz)
{
	return (uint32_t)(cycles / (hz / 1000));
}

bool trunk_item(const struct dataplane *dataplane, uint32_t *position, struct api_trunk *out)
{
	const struct trunks *trunks = dataplane->trunk.table;
	const uint64_t now = dataplane_now_tsc();
	while (trunks != NULL && *position < trunks->count && !trunks->trunks[*position].live)
		++*position;
	if (trunks == NULL || *position >= trunks->count)
		return false;
	const struct trunk *trunk = &trunks->trunks[*position];
	const struct trunk_care *care = &dataplane->trunk.care[*position];
	const struct trunk_set *keys = trunk_current_keys(trunk);
	if (keys == NULL)
		keys = &trunk->sets[0];
	*out = (struct api_trunk){
		.slot = *position,
		.generation = trunk->generation,
		.sequence_spaces = trunk->sequence_spaces,
		.instance = trunk->instance,
		.age_ms = ms_of(now - keys->since, trunks->hz),
		.left_ms = ticks_left_ms(keys->deadline, now, trunks->hz),
		.flags = (uint16_t)(trunk->flags |
				    (trunk->remote.address.family == NET_TRUNK ? API_TRUNK_CARRIED
									       : 0)),
		.room = trunk->room,
		.round_trip_us = care->round_trip_us,
		.pings = care->pings,
		.lost = care->lost,
		.silent_ms = trunk_silent_ms(trunks, trunk, now),
		.idle = trunk_idle(dataplane, trunk, now),
		.up_ms = ms_of(now - trunk->made, trunks->hz),
	};
	memcpy(out->relay_id, trunk->id, sizeof(out->relay_id));
	for (unsigned w = 0; w < trunks->workers; w++) {
		const struct trunk_line *line = trunks_line(trunks, w, *position);
		out->sent_packets += line->sent_packets;
		out->sent_bytes += line->sent_bytes;
		out->received_packets += line->received_packets;
		out->received_bytes += line->received_bytes;
	}
	return true;
}
