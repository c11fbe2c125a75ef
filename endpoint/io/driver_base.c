// SPDX-License-Identifier: BSD-3-Clause
// See driver_base.h.
#include "endpoint/io/driver_base.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

// ---- circuits ----

static void send_cell(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct driver_base *base = context;
	const unsigned number = base->sockets[destination->family == 6];
	const struct udp_socket_options options = {.family = destination->family};

	if (core_io_is_open(base->io, number) || core_io_open(base->io, (int)number, &options) >= 0)
		core_io_send(base->io, number, destination, data, size, 0);
}

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

static void deliver(
	void *context, const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	const struct driver_base *base = context;
	base->core->receive(context, base->sockets[source->family == 6], source, data, size);
}

static void tell(void *context, enum hidden_event event)
{
	const struct driver_base *base = context;
	if (!core_io_closing(base->io))
		base->event(base->event_context, event);
}

int driver_base_hide(struct driver_base *base, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context)
{
	const struct hidden_calls calls = {.context = base,
		.send = send_cell,
		.random = draw,
		.deliver = deliver,
		.event = tell};

	if (config->own_count == 0 || config->relay_count == 0)
		return -EINVAL;
	base->event = event;
	base->event_context = context;
	base->hidden = hidden_create(config, &calls, core_io_now().monotonic_ms);
	if (base->hidden == NULL)
		return -ENOMEM;
	driver_base_deadline(base, ENDPOINT_NEVER); // the circuits are due at once
	return 0;
}

bool driver_base_send_hidden(const struct driver_base *base,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size)
{
	if (base->hidden == NULL)
		return false;
	(void)hidden_send(
		base->hidden, destination, data, size, core_io_now().monotonic_ms); // or it is lost
	return true;
}

// ---- between the sockets and the core ----

static uint64_t next(const struct driver_base *base)
{
	return base->hidden != NULL && base->due < base->core_due ? base->due : base->core_due;
}

void driver_base_deadline(void *driver, uint64_t at)
{
	struct driver_base *base = driver;

	base->core_due = at;
	core_io_deadline(base->io, next(base));
}

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct driver_base *base = context;

	if (base->hidden == NULL) {
		base->core->receive(base, socket, source, data, size);
		return;
	}
	(void)hidden_receive(base->hidden, source, data, size, core_io_now().monotonic_ms);
	base->due = hidden_tick(base->hidden, core_io_now().monotonic_ms);
	core_io_deadline(base->io, next(base));
}

static uint64_t tick(void *context)
{
	struct driver_base *base = context;

	if (base->hidden != NULL)
		base->due = hidden_tick(base->hidden, core_io_now().monotonic_ms);
	base->core_due = base->core->tick(base);
	return next(base);
}

static void on_way(void *context, const struct relay_way_report *report)
{
	struct driver_base *base = context;

	relay_way_keep(&base->way, report);
	if (base->way_told != NULL)
		base->way_told(base->way_context, report);
	if (report->way == RELAY_WAY_NONE)
		return;
	if (base->hidden != NULL) {
		hidden_moved(base->hidden, &report->relay, core_io_now().monotonic_ms);
		base->due = 0;
		core_io_deadline(base->io, 0);
	}
	base->moved(base, report);
}

// ---- opening and closing ----

int driver_base_open(struct driver_base *base, struct uv_loop_s *loop,
	const struct core_io_calls *core, driver_way_fn *moved)
{
	*base = (struct driver_base){
		.core = core, .calls = *core, .moved = moved, .sockets = {0, 1}};
	base->calls.receive = receive;
	base->calls.tick = tick;
	base->io = core_io_create(loop, &base->calls, base);
	if (base->io != NULL && moved != NULL)
		base->detour = relay_detour_begin(base->io, on_way, base);
	return base->io != NULL ? 0 : -ENOMEM;
}

static void on_closed(void *driver)
{
	const struct driver_base base = *(struct driver_base *)driver;

	free(driver);
	if (base.closed != NULL)
		base.closed(base.closed_context);
}

void driver_base_close(struct driver_base *base, void (*closed)(void *context), void *context)
{
	base->closed = closed;
	base->closed_context = context;
	hidden_free(base->hidden);
	base->hidden = NULL;
	relay_detour_end(base->detour);
	core_io_close(base->io, on_closed);
}
