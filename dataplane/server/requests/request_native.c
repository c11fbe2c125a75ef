// SPDX-License-Identifier: BSD-3-Clause
// Requests about leases and handles, answered on the connection they came from. Main lcore.

#include "dataplane/server/requests/private.h"

#include "dataplane/server/dataplane.h"

#include <errno.h>
#include <string.h>

// There is room for any answer: connection_work made sure.

static void install(struct connection *connection, const struct api_frame *frame)
{
	struct api_handles_install in;
	struct api_handles_installed out;
	memcpy(&in, frame->payload, sizeof(in));
	int result = native_install(connection->server->dataplane, &in, &out);
	if (result == 0)
		connection_append(connection, frame->header.id, frame->header.type, &out,
			sizeof(out), NULL, 0);
	else
		connection_append_result(connection, frame->header.id, frame->header.type, result);
	explicit_bzero(&in, sizeof(in));
}

static void enter(struct connection *connection, const struct api_frame *frame)
{
	struct api_room_seat in;
	struct api_room_entered out;
	memcpy(&in, frame->payload, sizeof(in));
	int result = native_enter(connection->server->dataplane, &in, &out);
	if (result == 0)
		connection_append(connection, frame->header.id, frame->header.type, &out,
			sizeof(out), NULL, 0);
	else
		connection_append_result(connection, frame->header.id, frame->header.type, result);
	explicit_bzero(&in, sizeof(in));
}

int request_native(struct connection *connection, const struct api_frame *frame)
{
	if (frame->header.type == API_HANDLES_INSTALL) {
		install(connection, frame);
		return 0;
	}
	if (frame->header.type == API_ROOM_SEAT) {
		enter(connection, frame);
		return 0;
	}
	struct api_lease in;
	memcpy(&in, frame->payload, sizeof(in));
	connection_append_result(connection, frame->header.id, frame->header.type,
		native_lease(connection->server->dataplane, frame->header.type, &in));
	explicit_bzero(&in, sizeof(in));
	return 0;
}
