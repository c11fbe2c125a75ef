// SPDX-License-Identifier: BSD-3-Clause
// See relaymap_driver.h.
#include "endpoint/relaymap/relaymap_driver.h"

#include "endpoint/io/driver_base.h"
#include "endpoint/io/family_sockets.h"

#include <errno.h>
#include <stdlib.h>

struct relaymap_driver {
	struct driver_base base;
	struct relaymap *map;
	struct family_sockets sockets;
	void (*event)(void *context, const struct relaymap_event *event);
	void *event_context;
};

uint64_t relaymap_driver_now(void)
{
	return core_io_now().monotonic_ms;
}

struct relaymap *relaymap_driver_map(const struct relaymap_driver *driver)
{
	return driver->map;
}

// ---- what the map asks for ----

static bool send_datagram(void *context, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	return family_sockets_send(
		&((struct relaymap_driver *)context)->sockets, destination, data, size);
}

static void tell(void *context, const struct relaymap_event *event)
{
	struct relaymap_driver *driver = context;
	if (!core_io_closing(driver->base.io) && driver->event != NULL)
		driver->event(driver->event_context, event);
}

// ---- what it is told ----

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	(void)socket;
	relaymap_receive(((struct relaymap_driver *)context)->map, source, data, size,
		relaymap_driver_now());
}

static uint64_t tick(void *context)
{
	return relaymap_tick(((struct relaymap_driver *)context)->map, relaymap_driver_now());
}

static void network_changed(void *context)
{
	struct relaymap_driver *driver = context;

	if (family_sockets_moved(&driver->sockets))
		relaymap_network_changed(driver->map, relaymap_driver_now());
}

static const struct core_io_calls calls = {
	.receive = receive,
	.tick = tick,
	.network_changed = network_changed,
};

// ---- making and closing ----

int relaymap_driver_create(struct relaymap_driver **out, struct uv_loop_s *loop,
	const struct relaymap_config *config,
	void (*event)(void *context, const struct relaymap_event *event), void *context)
{
	*out = NULL;
	struct relaymap_driver *driver = calloc(1, sizeof(*driver));
	if (driver == NULL)
		return -ENOMEM;
	const struct relaymap_output output = {
		.context = driver,
		.send = send_datagram,
		.event = tell,
		.deadline = driver_base_deadline,
	};
	driver->event = event;
	driver->event_context = context;
	int result = relaymap_create(&driver->map, config, &output);
	if (result == 0)
		result = driver_base_open(&driver->base, loop, &calls, NULL);
	if (result != 0) {
		relaymap_free(driver->map);
		free(driver);
		return result;
	}
	result = family_sockets_open(&driver->sockets, driver->base.io, true, true);
	if (result != 0) {
		relaymap_driver_close(driver, NULL, NULL);
		return result;
	}
	*out = driver;
	return 0;
}

void relaymap_driver_close(
	struct relaymap_driver *driver, void (*closed)(void *context), void *context)
{
	driver_base_close(&driver->base, closed, context);
	relaymap_free(driver->map);
	driver->map = NULL;
}
