// SPDX-License-Identifier: BSD-3-Clause
// See port_details.h. The stream's `worker` is the port. Its `position` counts that port's kinds of
// detail, and then its extended counters.

#include "dataplane/server/requests/port_details.h"

#include "dataplane/port/kind.h"
#include "dataplane/server/connection.h"
#include "dataplane/server/dataplane.h"

#include <rte_ethdev.h>
#include <rte_version.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool has_device(const struct port *port)
{
	return port_is_healthy(port) && port->started;
}

// Returns false if the port has no detail of the kind out->kind.
static bool read_detail(const struct port *port, struct api_port_detail *out)
{
	struct rte_eth_burst_mode mode = {};

	if (out->kind == API_DETAIL_DPDK)
		return snprintf(out->text, sizeof(out->text), "%s", rte_version()) > 0;
	if (!has_device(port))
		return false;
	if (out->kind == API_DETAIL_FIRMWARE)
		return rte_eth_dev_fw_version_get(port->id, out->text, sizeof(out->text)) == 0;
	if (out->kind == API_DETAIL_ZERO_COPY) {
		out->value = port->zero_copy != 0;
		return port->kind->lends_pool;
	}
	const int result = out->kind == API_DETAIL_RX_BURST
				   ? rte_eth_rx_burst_mode_get(port->id, 0, &mode)
				   : rte_eth_tx_burst_mode_get(port->id, 0, &mode);
	memcpy(out->text, mode.info, sizeof(out->text) - 1);
	return result == 0;
}

// Appends a detail if it `exists`. Returns false if the stream has to wait.
static bool append(struct connection *connection, const struct api_port_detail *detail, bool exists)
{
	struct connection_stream *stream = &connection->stream;
	if (connection_room(connection) < CONNECTION_ANSWER_RESERVE)
		return false;
	if (exists)
		connection_append(
			connection, stream->id, stream->type, detail, sizeof(*detail), nullptr, 0);
	stream->position++;
	return true;
}

// Reads all counters at once, because a driver may ask its firmware for them.
static bool append_counters(struct connection *connection, const struct port *port)
{
	const int count = rte_eth_xstats_get_names(port->id, nullptr, 0);
	if (count <= 0)
		return true;
	const unsigned room = (unsigned)count;
	struct rte_eth_xstat_name *names = calloc(room, sizeof(*names));
	struct rte_eth_xstat *values = calloc(room, sizeof(*values));
	int filled = 0;
	if (names && values && rte_eth_xstats_get_names(port->id, names, room) == count)
		filled = rte_eth_xstats_get(port->id, values, room);
	// A higher number than `count` says that the counters do not fit.
	const unsigned end = filled > 0 && filled <= count ? (unsigned)filled : 0;
	bool fits = true;
	for (unsigned i = connection->stream.position + 1 - API_DETAIL_COUNTER; fits && i < end;
		i++) {
		struct api_port_detail detail = {
			.port = port->index, .kind = API_DETAIL_COUNTER, .value = values[i].value};
		memcpy(detail.text, names[i].name, sizeof(names[i].name));
		fits = append(connection, &detail, detail.value != 0);
	}
	free(names);
	free(values);
	return fits;
}

void port_details_continue(struct connection *connection)
{
	const struct dataplane *dataplane = connection->server->dataplane;
	struct connection_stream *stream = &connection->stream;

	// The main loop calls again and again while the peer does not read.
	if (connection_room(connection) < CONNECTION_ANSWER_RESERVE)
		return;
	for (; stream->worker < dataplane->port_count; stream->worker++, stream->position = 0) {
		const struct port *port = &dataplane->ports[stream->worker];
		while (stream->position + 1 < API_DETAIL_COUNTER) {
			struct api_port_detail detail = {
				.port = port->index, .kind = (uint16_t)(stream->position + 1)};
			if (!append(connection, &detail, read_detail(port, &detail)))
				return;
		}
		if (has_device(port) && !append_counters(connection, port))
			return;
	}
	connection_append(connection, stream->id, stream->type, nullptr, 0, nullptr, 0);
	*stream = (struct connection_stream){};
}
