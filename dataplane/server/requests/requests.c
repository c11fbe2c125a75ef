// SPDX-License-Identifier: BSD-3-Clause
// The requests of dataplane/api/messages.h and what they do. Installs and packets to send become
// commands for the worker that the request names; everything else is done here at once. Main lcore.

#include "dataplane/server/requests/private.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/server/requests/settings.h"
#include "dataplane/server/mesh/site_settings.h"
#include "dataplane/server/requests/summary.h"
#include "dataplane/table/next_hops.h"
#include "lib/host/program_version.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static int answer(struct connection *connection, const struct api_frame *frame, int result)
{
	// There is room: connection_work made sure.
	connection_append_result(connection, frame->header.id, frame->header.type, result);
	return 0;
}

// ---- hello ----

static int refuse(struct connection *connection, const struct api_frame *frame, int result)
{
	connection->closing = true;
	return answer(connection, frame, result);
}

static int hello(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	struct api_server *server = connection->server;
	struct api_hello hello;
	memcpy(&hello, frame->payload, sizeof(hello));
	if (hello.version != API_VERSION)
		return refuse(connection, frame, -EPROTONOSUPPORT);
	if (hello.role != API_ROLE_CONTROL && hello.role != API_ROLE_OBSERVER)
		return refuse(connection, frame, -EINVAL);
	bool control = hello.role == API_ROLE_CONTROL;
	if (control ? !connection->may_control : !connection->may_observe)
		return refuse(connection, frame, -EPERM);
	if (control && server->control) {
		if (server->alive(server->control))
			return answer(connection, frame, -EBUSY);
		server->control->closing = true;
	}
	struct api_hello_answer out = {
		.version = API_VERSION,
		.workers = dataplane->worker_count,
		.ports = dataplane->port_count,
		.allocations_max = dataplane->config->dataplane.allocations,
		.instance = dataplane->instance,
		.uptime_ms = dataplane_now_ms() - dataplane->started_ms,
		.draining = dataplane->drain.on,
		.drain_left_ms = dataplane_drain_left(dataplane),
		.commit = program_version_commit(),
	};
	snprintf(out.program_version, sizeof(out.program_version), "%s", VERSION);
	if (control) {
		memcpy(out.tag_key, dataplane->tag_key, sizeof(out.tag_key));
		memcpy(out.secret, dataplane->secret, sizeof(out.secret));
		server->control = connection;
		next_hops_mark(dataplane->next_hops);
	}
	connection->role = hello.role;
	connection_append(connection, frame->header.id, API_HELLO, &out, sizeof(out), NULL, 0);
	explicit_bzero(&out, sizeof(out));
	return 0;
}

// ---- installs ----

static uint16_t worker_of(const struct api_frame *frame)
{
	size_t offset;
	uint16_t worker;
	switch (frame->header.type) {
	case API_ALLOCATION_INSTALL:
		offset = offsetof(struct api_allocation_install, worker);
		break;
	case API_PERMISSIONS_INSTALL:
		offset = offsetof(struct api_permissions_install, worker);
		break;
	case API_CHANNEL_BIND:
		offset = offsetof(struct api_channel_bind, worker);
		break;
	case API_PACKET_SEND:
		offset = offsetof(struct api_packet_send, worker);
		break;
	case API_NATIVE_DELIVER:
		offset = offsetof(struct api_native_deliver, worker);
		break;
	case API_WATCH:
		offset = offsetof(struct api_watch, worker);
		break;
	default:
		offset = offsetof(struct api_allocation_change, worker);
		break;
	}
	memcpy(&worker, frame->payload + offset, sizeof(worker));
	return worker;
}

static int send_command(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	uint32_t type = frame->header.type;
	bool answered = type != API_PACKET_SEND;
	uint16_t worker = worker_of(frame);
	int refusal = 0;
	if (worker >= dataplane->worker_count)
		refusal = -EINVAL;
	else if (frame->size > COMMAND_PAYLOAD_MAX)
		refusal = -EMSGSIZE;
	else if (type == API_ALLOCATION_INSTALL && dataplane->drain.on)
		refusal = -ESHUTDOWN;
	if (refusal)
		return answered ? answer(connection, frame, refusal) : 0;
	struct worker_machine *machine = dataplane->workers[worker]->machine;
	struct command_lane *lane = &machine->lane;
	struct command *command = command_take(lane);
	if (!command)
		return -EAGAIN;
	command->kind = !answered                    ? COMMAND_SEND
			: type == API_NATIVE_DELIVER ? COMMAND_DELIVER
			: type == API_WATCH          ? COMMAND_WATCH
						     : COMMAND_INSTALL;
	command->type = type;
	command->id = frame->header.id;
	command->connection = answered ? connection->serial : 0;
	command->worker = worker;
	command->size = frame->size;
	memcpy(command->payload, frame->payload, frame->size);
	connection->outstanding += answered;
	command_submit(lane, command);
	doorbell_ring(&machine->rest.bell);
	return 0;
}

// ---- snapshot: one worker after the other, a lane's worth of items at a time ----

enum {
	SNAPSHOT_ROOM = COMMAND_SNAPSHOT_ITEMS *
			(sizeof(struct api_header) + sizeof(struct api_snapshot_item)),
};

void request_snapshot_continue(struct connection *connection)
{
	struct dataplane *dataplane = connection->server->dataplane;
	struct connection_stream *stream = &connection->stream;
	if (stream->asked ||
		connection_room(connection) < CONNECTION_ANSWER_RESERVE + SNAPSHOT_ROOM)
		return;
	if (stream->worker == dataplane->worker_count) {
		connection_append(connection, stream->id, API_SNAPSHOT, NULL, 0, NULL, 0);
		memset(stream, 0, sizeof(*stream));
		return;
	}
	struct worker_machine *machine = dataplane->workers[stream->worker]->machine;
	struct command_lane *lane = &machine->lane;
	struct command *command = command_take_snapshot(lane);
	if (!command)
		return;
	command->type = API_SNAPSHOT;
	command->id = stream->id;
	command->connection = connection->serial;
	command->worker = stream->worker;
	command->position = stream->position;
	command->size = 0;
	stream->asked = true;
	connection->outstanding++;
	command_submit(lane, command);
	doorbell_ring(&machine->rest.bell);
}

static void snapshot_completed(struct connection *connection, const struct command *command)
{
	struct connection_stream *stream = &connection->stream;
	const struct dataplane *dataplane = connection->server->dataplane;
	const struct api_snapshot_item *items =
		dataplane->workers[command->worker]->machine->lane.snapshot;
	stream->asked = false;
	for (int32_t i = 0; i < command->result; i++)
		connection_append(
			connection, stream->id, API_SNAPSHOT, &items[i], sizeof(*items), NULL, 0);
	bool at_end = command->result == 0 && command->position == stream->position;
	stream->position = command->position;
	if (at_end) {
		stream->worker++;
		stream->position = 0;
	}
}

void connection_completed(struct connection *connection, const struct command *command)
{
	const struct dataplane *dataplane = connection->server->dataplane;
	connection->outstanding--;
	// What goes to all workers is answered with the last of them.
	if (command->kind == COMMAND_SETTINGS && dataplane->publish.pending)
		return;
	if (command->kind == COMMAND_SNAPSHOT) {
		snapshot_completed(connection, command);
	} else if (command->kind == COMMAND_DELIVER && command->result >= 0) {
		const struct api_native_delivered delivered = {(uint32_t)command->result, 0};
		connection_append(connection, command->id, command->type, &delivered,
			sizeof(delivered), NULL, 0);
	} else if (command->kind == COMMAND_WATCH && command->result == 0) {
		connection_append(connection, command->id, command->type, command->payload,
			sizeof(struct api_watch_reading), NULL, 0);
	} else {
		connection_append_result(connection, command->id, command->type, command->result);
	}
}

// ---- what main does itself ----

static int drain(struct dataplane *dataplane, const struct api_frame *frame)
{
	struct api_drain drain;
	memcpy(&drain, frame->payload, sizeof(drain));
	if (drain.on > 1)
		return -EINVAL;
	dataplane->drain = (struct drain){
		.on = drain.on,
		.has_deadline = drain.on && drain.deadline_ms != UINT32_MAX,
		.deadline_ms = dataplane_now_ms() + drain.deadline_ms,
	};
	summary_save(dataplane);
	return 0;
}

// Tells if the next request of the datagram changes a rule of the guard. Consecutive changes reach
// the workers together, and only the answer to the last one waits for them.
static bool rule_follows(const struct connection *connection, const struct api_frame *frame)
{
	const uint8_t *position = frame->payload + api_padded(frame->size);
	struct api_frame next;
	return api_frame_next(&position, connection->in + connection->in_length, &next) == 1 &&
	       (next.header.type == API_GUARD_SET || next.header.type == API_GUARD_REMOVE);
}

// What goes to all workers: the last of them answers it (connection_completed).
static int settings(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	const struct command_request from = {
		frame->header.type, frame->header.id, connection->serial};
	union {
		struct api_settings settings;
		struct api_external external[API_EXTERNAL_MAX];
		struct api_stun stun;
		struct api_site site;
		struct api_native_settings native;
		struct api_mesh_settings mesh;
		struct api_circuit_settings circuit;
		struct api_guard_rule rule;
		struct net_prefix prefix;
	} in;
	int result;
	memcpy(&in, frame->payload, frame->size);
	switch (from.type) {
	case API_SETTINGS:
		result = settings_set(dataplane, &in.settings, &from);
		break;
	case API_EXTERNAL_SET:
		result = settings_external(dataplane, in.external, &from);
		break;
	case API_STUN_SET:
		result = settings_stun(dataplane, &in.stun, &from);
		break;
	case API_SITE_SET:
		result = site_settings_set(dataplane, &in.site, &from);
		break;
	case API_NATIVE_SETTINGS:
		result = native_settings_set(dataplane, &in.native, &from);
		break;
	case API_MESH_SETTINGS:
		result = trunk_settings(dataplane, &in.mesh, &from);
		break;
	case API_CIRCUIT_SETTINGS:
		result = circuit_settings(dataplane, &in.circuit, &from);
		break;
	case API_GUARD_SET:
		result = guard_set(
			dataplane, &in.rule, rule_follows(connection, frame) ? NULL : &from);
		break;
	default:
		result = guard_remove(
			dataplane, &in.prefix, rule_follows(connection, frame) ? NULL : &from);
	}
	if (result == -EAGAIN)
		return result;
	if (result <= 0)
		return answer(connection, frame, result);
	connection->outstanding += dataplane->publish.pending;
	return 0;
}

static int routing(struct next_hops *next_hops, const struct api_frame *frame)
{
	union {
		struct api_link_set link;
		struct api_link_delete unlink;
		struct api_route route;
		struct api_neighbour neighbour;
	} in;
	memset(&in, 0, sizeof(in));
	memcpy(&in, frame->payload, frame->size);
	switch (frame->header.type) {
	case API_LINK_SET:
		if (memchr(in.link.port_interface, 0, sizeof(in.link.port_interface)) == NULL)
			return -EINVAL;
		return next_hops_link_set(next_hops, &in.link);
	case API_LINK_DELETE:
		return next_hops_link_delete(next_hops, in.unlink.ifindex);
	case API_ROUTE_SET:
		if (in.route.count > API_NEXT_HOPS_MAX)
			return -EINVAL;
		return next_hops_route_set(next_hops, &in.route);
	case API_ROUTE_DELETE:
		return next_hops_route_delete(next_hops, &in.route.prefix);
	case API_NEIGHBOUR_SET:
		return next_hops_neighbour_set(next_hops, &in.neighbour);
	case API_NEIGHBOUR_DELETE: {
		int result = next_hops_neighbour_delete(next_hops, &in.neighbour);
		explicit_bzero(&in, sizeof(in));
		return result;
	}
	default:
		next_hops_sweep(next_hops);
		return 0;
	}
}

static int limits(struct dataplane *dataplane, const struct api_frame *frame)
{
	struct api_guard_limits limits;
	memcpy(&limits, frame->payload, sizeof(limits));
	return guard_limit(dataplane, &limits);
}

static int serve_front(struct dataplane *dataplane, const struct api_frame *frame)
{
	struct api_front_serve serve;
	memcpy(&serve, frame->payload, sizeof(serve));
	return front_server_set(dataplane, &serve);
}

int request_execute(struct connection *connection, const struct api_frame *frame)
{
	struct dataplane *dataplane = connection->server->dataplane;
	uint32_t type = frame->header.type;
	if (frame->header.length < 0 || !request_size_is_right(frame) ||
		(frame->header.id == 0 && type != API_PACKET_SEND) ||
		(connection->role == 0) != (type == API_HELLO))
		return -EBADMSG;
	if (type == API_HELLO)
		return hello(connection, frame);
	if (request_needs_control(type) && connection->role != API_ROLE_CONTROL)
		return answer(connection, frame, -EPERM);
	switch (type) {
	case API_ALLOCATION_INSTALL:
	case API_ALLOCATION_REFRESH:
	case API_ALLOCATION_REMOVE:
	case API_PERMISSIONS_INSTALL:
	case API_CHANNEL_BIND:
	case API_PACKET_SEND:
	case API_NATIVE_DELIVER:
	case API_WATCH:
		return send_command(connection, frame);
	case API_SNAPSHOT:
	case API_COUNTERS:
	case API_PORTS:
	case API_PORT_DETAILS:
	case API_WORKERS:
	case API_STEERING:
	case API_CONFIG_KEYS:
	case API_GUARD_RULES:
	case API_TRUNKS:
	case API_TENANTS:
		connection->stream =
			(struct connection_stream){.id = frame->header.id, .type = type};
		if (type == API_SNAPSHOT)
			request_snapshot_continue(connection);
		else
			reading_continue(connection);
		// The ledger gets the sums before the answer leaves, so a crash never lowers them.
		if (type == API_TENANTS)
			summary_save(dataplane);
		return 0;
	case API_GAUGES:
		reading_gauges(connection, frame->header.id);
		return 0;
	case API_OPEN_FILES:
		reading_open_files(connection, frame->header.id);
		return 0;
	case API_DRAIN:
		return answer(connection, frame, drain(dataplane, frame));
	case API_SETTINGS:
	case API_EXTERNAL_SET:
	case API_STUN_SET:
	case API_SITE_SET:
	case API_NATIVE_SETTINGS:
	case API_MESH_SETTINGS:
	case API_CIRCUIT_SETTINGS:
	case API_GUARD_SET:
	case API_GUARD_REMOVE:
		return settings(connection, frame);
	case API_GUARD_LIMITS_SET:
		return answer(connection, frame, limits(dataplane, frame));
	case API_BANDWIDTH_SET:
		bandwidth_set(dataplane, frame->payload);
		summary_save(dataplane); // also of the tenants, which precede this request
		return answer(connection, frame, 0);
	case API_BANDWIDTH_CHARGE: {
		const struct api_bandwidth_bytes spare =
			bandwidth_charge(dataplane, frame->payload);
		connection_append(connection, frame->header.id, frame->header.type, &spare,
			sizeof(spare), NULL, 0);
		return 0;
	}
	case API_TENANT_SET:
		return answer(connection, frame, bandwidth_set_tenant(dataplane, frame->payload));
	case API_PEER_LIST:
		return answer(connection, frame, peer_review_stage(dataplane, frame->payload));
	case API_PEER_REVIEW: {
		const int result = peer_review_start(dataplane, frame->payload);
		return result == -EAGAIN ? result : answer(connection, frame, result);
	}
	case API_FRONT_SERVE:
		return answer(connection, frame, serve_front(dataplane, frame));
	case API_LEASE_SET:
	case API_LEASE_REMOVE:
	case API_HANDLES_INSTALL:
	case API_ROOM_SEAT:
		return request_native(connection, frame);
	case API_TRUNK_HELLO:
	case API_TRUNK_SET:
	case API_TRUNK_MOVE:
	case API_TRUNK_END:
	case API_RELAY_SET:
	case API_TRUNK_SEND:
	case API_HANDLES_JOIN:
		return request_trunk(connection, frame);
	case API_CIRCUIT_SET:
	case API_CIRCUIT_END:
	case API_CIRCUITS:
		return request_circuit(connection, frame);
	case API_GUARD_LIMITS:
		connection_append(connection, frame->header.id, type, &dataplane->guard_limits,
			sizeof(dataplane->guard_limits), NULL, 0);
		return 0;
	default:
		return answer(connection, frame, routing(dataplane->next_hops, frame));
	}
}
