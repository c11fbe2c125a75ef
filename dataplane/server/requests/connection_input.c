// SPDX-License-Identifier: BSD-3-Clause
// Executes the requests that a connection has received; see ../connection.h.

#include "dataplane/server/requests/private.h"

#include <errno.h>
#include <string.h>

bool connection_wants_input(const struct connection *connection)
{
	return connection->in_length == 0 && !connection->closing && connection->stream.type == 0;
}

// Every command at a worker will want room for a result; a list keeps the connection to itself.
static bool may_go_on(const struct connection *connection)
{
	return connection->stream.type == 0 && !connection->closing &&
	       connection_room(connection) >=
		       CONNECTION_ANSWER_RESERVE +
			       connection->outstanding * (uint32_t)sizeof(struct api_header);
}

static void input_done(struct connection *connection)
{
	explicit_bzero(connection->in, connection->in_length);
	connection->in_length = connection->in_position = 0;
}

int connection_work(struct connection *connection)
{
	connection_tell_resync(connection);
	if (connection->stream.type == API_SNAPSHOT)
		request_snapshot_continue(connection);
	else if (connection->stream.type)
		reading_continue(connection);
	while (connection->in_length && may_go_on(connection)) {
		const uint8_t *position = connection->in + connection->in_position;
		struct api_frame frame;
		int result =
			api_frame_next(&position, connection->in + connection->in_length, &frame);
		if (result == 1)
			result = request_execute(connection, &frame);
		else if (result == 0)
			result = -ENODATA;
		if (result == -EAGAIN)
			return 0;
		if (result < 0 && result != -ENODATA) {
			input_done(connection);
			return result;
		}
		connection->in_position = (uint32_t)(position - connection->in);
		if (connection->in_position == connection->in_length)
			input_done(connection);
	}
	return 0;
}
