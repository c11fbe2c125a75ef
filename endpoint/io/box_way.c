// SPDX-License-Identifier: BSD-3-Clause
// See box_way.h.
#include "endpoint/io/box_way.h"

#include "endpoint/io/family_sockets.h"
#include "endpoint/io/relay_detour.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

struct box_way {
	struct hidden_boxes *boxes;
	struct core_io *io;
	struct family_sockets sockets;
	struct relay_detour *detour;
	struct hidden_boxes_calls calls; // the owner's
};

static void send_datagram(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	struct box_way *way = context;
	family_sockets_send(&way->sockets, destination, data, size);
}

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct box_way *way = context;
	(void)socket;
	if (hidden_boxes_receive(way->boxes, source, data, size, core_io_now().monotonic_ms))
		box_way_wake(way);
}

static uint64_t tick(void *context)
{
	return hidden_boxes_tick(((struct box_way *)context)->boxes, core_io_now().monotonic_ms);
}

// Boxes keep no state at the relay, so the next one just takes the new transport.
static void on_way(void *context, const struct relay_way_report *report)
{
	(void)report;
	box_way_wake(context);
}

static void network_changed(void *context)
{
	box_way_wake(context);
}

static const struct core_io_calls io_calls = {
	.receive = receive, .tick = tick, .network_changed = network_changed};

static void tell(void *context, enum hidden_boxes_event event)
{
	const struct box_way *way = context;
	if (way->calls.event && !core_io_closing(way->io))
		way->calls.event(way->calls.context, event);
}

static size_t write_message(void *context, uint8_t *address, uint8_t *payload)
{
	const struct box_way *way = context;
	return way->calls.write(way->calls.context, address, payload);
}

int box_way_open(struct box_way **out, struct uv_loop_s *loop,
	const struct hidden_boxes_config *config, const struct hidden_boxes_calls *calls)
{
	struct box_way *way = calloc(1, sizeof(*way));
	*out = NULL;
	if (!way)
		return -ENOMEM;
	const struct hidden_boxes_calls own = {.context = way,
		.send = send_datagram,
		.random = draw,
		.event = tell,
		.write = write_message};
	bool wanted[2] = {false, false};
	for (size_t i = 0; i < config->own_count; i++)
		wanted[config->own[i].family == 6] = true;
	way->calls = *calls;
	way->io = core_io_create(loop, &io_calls, way);
	if (!way->io) {
		free(way);
		return -ENOMEM;
	}
	way->detour = relay_detour_begin(way->io, on_way, way);
	way->boxes = hidden_boxes_create(config, &own, core_io_now().monotonic_ms);
	int result = way->boxes ? family_sockets_open(&way->sockets, way->io, wanted[0], wanted[1])
				: -ENOMEM;
	if (result != 0) {
		box_way_close(way);
		return result;
	}
	core_io_deadline(way->io, 0);
	*out = way;
	return 0;
}

struct hidden_boxes *box_way_boxes(const struct box_way *way)
{
	return way->boxes;
}

void box_way_wake(struct box_way *way)
{
	if (!core_io_closing(way->io))
		core_io_deadline(way->io, tick(way));
}

void box_way_close(struct box_way *way)
{
	if (!way)
		return;
	hidden_boxes_free(way->boxes);
	way->boxes = NULL;
	relay_detour_end(way->detour);
	core_io_close(way->io, free);
}
