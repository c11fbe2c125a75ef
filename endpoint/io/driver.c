// SPDX-License-Identifier: BSD-3-Clause
// See driver.h.
#include "endpoint/driver.h"

#include "endpoint/io/family_sockets.h"
#include "endpoint/io/driver_base.h"

#include <errno.h>
#include <stdlib.h>

struct endpoint_driver {
	struct driver_base base;
	struct endpoint *core;
	struct family_sockets sockets;
	void (*event)(void *context, const struct endpoint_event *event);
	void *event_context;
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

	if (!driver_base_send_hidden(&driver->base, destination, data, size))
		family_sockets_send(&driver->sockets, destination, data, size);
}

static void tell(void *context, const struct endpoint_event *event)
{
	struct endpoint_driver *driver = context;
	if (!core_io_closing(driver->base.io) && driver->event != NULL)
		driver->event(driver->event_context, event);
}

// ---- what it is told ----

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	(void)socket;
	endpoint_receive(((struct endpoint_driver *)context)->core, source, data, size,
		endpoint_driver_now());
}

static uint64_t tick(void *context)
{
	return endpoint_tick(((struct endpoint_driver *)context)->core, endpoint_driver_now());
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

static void on_way(void *context, const struct relay_way_report *news)
{
	struct endpoint_driver *driver = context;

	(void)news;
	endpoint_network_changed(driver->core, endpoint_driver_now());
}

struct driver_base *endpoint_driver_base(struct endpoint_driver *driver)
{
	return &driver->base;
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
		.deadline = driver_base_deadline,
	};
	driver->event = event;
	driver->event_context = context;
	int result = endpoint_create(&driver->core, config, &output);
	if (result == 0)
		result = driver_base_open(&driver->base, loop, &calls, on_way);
	if (result != 0) {
		endpoint_free(driver->core);
		free(driver);
		return result;
	}
	bool wanted[2] = {false, false};
	for (size_t i = 0; i < config->relay_count; i++)
		wanted[config->relays[i].family == 6] = true;
	result = family_sockets_open(&driver->sockets, driver->base.io, wanted[0], wanted[1]);
	if (result != 0) {
		endpoint_driver_close(driver, NULL, NULL);
		return result;
	}
	*out = driver;
	return 0;
}

void endpoint_driver_close(
	struct endpoint_driver *driver, void (*closed)(void *context), void *context)
{
	driver_base_close(&driver->base, closed, context);
	endpoint_free(driver->core);
	driver->core = NULL;
}
