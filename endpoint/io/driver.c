// SPDX-License-Identifier: BSD-3-Clause
// See driver.h.
#include "endpoint/driver.h"

#include "endpoint/io/family_sockets.h"
#include "endpoint/io/hidden_way.h"
#include "endpoint/io/driver_way.h"

#include <errno.h>
#include <stdlib.h>

struct endpoint_driver {
	struct endpoint *core;
	struct core_io *io;
	struct family_sockets sockets;
	struct hidden_way hidden;
	struct relay_detour *detour;
	struct relay_way_news way; // told last
	void (*way_told)(void *context, const struct relay_way_news *news);
	void *way_context;
	void (*event)(void *context, const struct endpoint_event *event);
	void *event_context;
	void (*closed)(void *context);
	void *closed_context;
};

struct endpoint_time endpoint_driver_now(void)
{
	return core_io_now();
}

struct endpoint *endpoint_driver_core(const struct endpoint_driver *driver)
{
	return driver->core;
}

// ---- what the core asks for ----

static void send_datagram(void *context, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct endpoint_driver *driver = context;

	if (driver->hidden.hidden != NULL)
		hidden_way_send(&driver->hidden, destination, data, size);
	else
		family_sockets_send(&driver->sockets, destination, data, size);
}

static void tell(void *context, const struct endpoint_event *event)
{
	struct endpoint_driver *driver = context;
	if (!core_io_closing(driver->io) && driver->event != NULL)
		driver->event(driver->event_context, event);
}

static void set_deadline(void *context, uint64_t at)
{
	struct endpoint_driver *driver = context;

	if (driver->hidden.hidden != NULL)
		hidden_way_deadline(&driver->hidden, at);
	else
		core_io_deadline(driver->io, at);
}

// ---- what it is told ----

static void take(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	(void)socket;
	endpoint_receive(((struct endpoint_driver *)context)->core, source, data, size,
		endpoint_driver_now());
}

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	struct endpoint_driver *driver = context;

	if (driver->hidden.hidden != NULL)
		hidden_way_receive(&driver->hidden, source, data, size);
	else
		take(driver, socket, source, data, size);
}

static uint64_t tick(void *context)
{
	struct endpoint_driver *driver = context;

	if (driver->hidden.hidden == NULL)
		return endpoint_tick(driver->core, endpoint_driver_now());
	hidden_way_tick(&driver->hidden);
	return hidden_way_next(&driver->hidden, endpoint_tick(driver->core, endpoint_driver_now()));
}

static void network_changed(void *context)
{
	struct endpoint_driver *driver = context;

	if (family_sockets_moved(&driver->sockets))
		endpoint_network_changed(driver->core, endpoint_driver_now());
}

static const struct core_io_calls calls = {
	.receive = receive,
	.tick = tick,
	.network_changed = network_changed,
};

static void on_way(void *context, const struct relay_way_news *news)
{
	struct endpoint_driver *driver = context;

	relay_way_keep(&driver->way, news);
	if (driver->way_told != NULL)
		driver->way_told(driver->way_context, news);
	if (news->way == RELAY_WAY_NONE)
		return;
	hidden_way_moved(&driver->hidden, &news->relay);
	endpoint_network_changed(driver->core, endpoint_driver_now());
}

const struct relay_way_news *endpoint_driver_way(const struct endpoint_driver *driver)
{
	return &driver->way;
}

void endpoint_driver_on_way(struct endpoint_driver *driver,
	void (*told)(void *context, const struct relay_way_news *news), void *context)
{
	driver->way_told = told;
	driver->way_context = context;
}

// ---- making and closing ----

int endpoint_driver_create(struct endpoint_driver **out, struct uv_loop_s *loop,
	const struct endpoint_config *config,
	void (*event)(void *context, const struct endpoint_event *event), void *context)
{
	*out = NULL;
	struct endpoint_driver *driver = calloc(1, sizeof(*driver));
	if (driver == NULL)
		return -ENOMEM;
	const struct endpoint_output output = {
		.context = driver,
		.send = send_datagram,
		.event = tell,
		.deadline = set_deadline,
	};
	driver->event = event;
	driver->event_context = context;
	int result = endpoint_create(&driver->core, config, &output);
	if (result != 0) {
		free(driver);
		return result;
	}
	driver->io = core_io_create(loop, &calls, driver);
	if (driver->io == NULL) {
		endpoint_free(driver->core);
		free(driver);
		return -ENOMEM;
	}
	driver->detour = relay_detour_begin(driver->io, on_way, driver);
	bool wanted[2] = {false, false};
	for (size_t i = 0; i < config->relay_count; i++)
		wanted[config->relays[i].family == 6] = true;
	result = family_sockets_open(&driver->sockets, driver->io, wanted[0], wanted[1]);
	if (result != 0) {
		endpoint_driver_close(driver, NULL, NULL);
		return result;
	}
	*out = driver;
	return 0;
}

int endpoint_driver_hide(struct endpoint_driver *driver, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context)
{
	driver->hidden = (struct hidden_way){
		.io = driver->io, .sockets = {0, 1}, .deliver = take, .context = driver};
	return hidden_way_begin(&driver->hidden, config, event, context);
}

const struct hidden *endpoint_driver_hidden(const struct endpoint_driver *driver)
{
	return driver->hidden.hidden;
}

static void on_closed(void *context)
{
	struct endpoint_driver *driver = context;
	void (*closed)(void *context) = driver->closed;
	void *closed_context = driver->closed_context;

	free(driver);
	if (closed != NULL)
		closed(closed_context);
}

void endpoint_driver_close(
	struct endpoint_driver *driver, void (*closed)(void *context), void *context)
{
	driver->closed = closed;
	driver->closed_context = context;
	hidden_way_end(&driver->hidden);
	relay_detour_end(driver->detour);
	core_io_close(driver->io, on_closed);
	endpoint_free(driver->core);
	driver->core = NULL;
}
