// SPDX-License-Identifier: BSD-3-Clause
// See hidden_way.h.
#include "endpoint/io/hidden_way.h"

#include <sodium.h>

#include <errno.h>

static uint64_t now(void)
{
	return core_io_now().monotonic_ms;
}

static void send_cell(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct hidden_way *way = context;
	const unsigned which = destination->family == 6, number = way->sockets[which];
	const struct udp_socket_options options = {.family = destination->family};

	if (core_io_is_open(way->io, number) || core_io_open(way->io, (int)number, &options) >= 0)
		core_io_send(way->io, number, destination, data, size, 0);
}

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

static void deliver(
	void *context, const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	const struct hidden_way *way = context;
	way->deliver(way->context, way->sockets[source->family == 6], source, data, size);
}

static void tell(void *context, enum hidden_event event)
{
	const struct hidden_way *way = context;
	if (!core_io_closing(way->io))
		way->event(way->event_context, event);
}

int hidden_way_begin(struct hidden_way *way, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context)
{
	const struct hidden_calls calls = {.context = way,
		.send = send_cell,
		.random = draw,
		.deliver = deliver,
		.event = tell};

	if (config->own_count == 0 || config->relay_count == 0)
		return -EINVAL;
	way->event = event;
	way->event_context = context;
	way->core_due = ENDPOINT_NEVER;
	way->hidden = hidden_create(config, &calls, now());
	if (way->hidden == NULL)
		return -ENOMEM;
	way->due = 0;
	core_io_deadline(way->io, 0);
	return 0;
}

void hidden_way_end(struct hidden_way *way)
{
	hidden_free(way->hidden);
	way->hidden = NULL;
}

void hidden_way_send(struct hidden_way *way, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	(void)hidden_send(way->hidden, destination, data, size, now()); // or it is lost
}

static uint64_t next(const struct hidden_way *way)
{
	return way->due < way->core_due ? way->due : way->core_due;
}

void hidden_way_receive(struct hidden_way *way, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	(void)hidden_receive(way->hidden, source, data, size, now());
	hidden_way_tick(way);
	core_io_deadline(way->io, next(way));
}

void hidden_way_moved(struct hidden_way *way, const struct endpoint_transport *relay)
{
	if (way->hidden == NULL)
		return;
	hidden_moved(way->hidden, relay, now());
	way->due = 0;
	core_io_deadline(way->io, 0);
}

void hidden_way_deadline(struct hidden_way *way, uint64_t at)
{
	way->core_due = at;
	core_io_deadline(way->io, next(way));
}

void hidden_way_tick(struct hidden_way *way)
{
	way->due = hidden_tick(way->hidden, now());
}

uint64_t hidden_way_next(struct hidden_way *way, uint64_t core_due)
{
	way->core_due = core_due;
	return next(way);
}
