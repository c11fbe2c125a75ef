// SPDX-License-Identifier: BSD-3-Clause
// See phone_driver.h.
#include "endpoint/phone/phone_driver.h"

#include "endpoint/io/driver_base.h"
#include "endpoint/io/socket_address.h"
#include "endpoint/phone/burst.h"
#include "endpoint/phone/hiding.h"
#include "endpoint/phone/interfaces.h"
#include "endpoint/phone/port_mapping.h"
#include "endpoint/phone/relay_moved.h"
#include "endpoint/quic/connection.h"

#include <uv.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

static_assert(
	(int)CORE_IO_SOCKETS == (int)PHONE_BASES_MAX, "a base is a socket of the same number");

struct phone_driver {
	struct driver_base base;
	struct phone *phone;
	uint8_t hops[PHONE_BASES_MAX];        // of what a base sends; 0: as many as usual
	struct endpoint_transport towards[2]; // a relay's address of each family
	bool bursting;
	struct endpoint_time burst_at;
	struct interfaces interfaces;
	struct port_mapping mapping;
	void (*event)(void *context, const struct phone_event *event);
	void *event_context;
};

struct endpoint_time phone_driver_now(void)
{
	return core_io_now();
}

struct phone *phone_driver_phone(const struct phone_driver *driver)
{
	return driver->phone;
}

// ---- what the phone asks for ----

static void send_datagram(void *context, unsigned number,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size)
{
	struct phone_driver *driver = context;

	if (driver_base_send_hidden(&driver->base, destination, data, size))
		return;
	if (quic_is_datagram(data[0])) {
		core_io_send_bulk(driver->base.io, number, destination, data, size);
	} else if (core_io_is_open(driver->base.io, number)) {
		core_io_send(
			driver->base.io, number, destination, data, size, driver->hops[number]);
		port_mapping_sent(&driver->mapping, destination);
	}
}

static void send_whole(void *context, bool whole)
{
	core_io_forbid_fragments(((struct phone_driver *)context)->base.io, whole);
}

static void suspect_relays(void *context)
{
	relay_detour_suspect(((struct phone_driver *)context)->base.detour);
}

static void note_observed(void *context, const struct endpoint_transport *observed)
{
	port_mapping_observed(&((struct phone_driver *)context)->mapping, observed);
}

static bool expect_mapping(void *context)
{
	return port_mapping_expected(&((struct phone_driver *)context)->mapping);
}

static void tell(void *context, const struct phone_event *event)
{
	struct phone_driver *driver = context;
	if (!core_io_closing(driver->base.io) && driver->event != NULL)
		driver->event(driver->event_context, event);
}

static int open_base(void *context, unsigned family)
{
	struct phone_driver *driver = context;
	const struct udp_socket_options options = {.family = (uint8_t)family};

	int number = core_io_open(driver->base.io, CORE_IO_ANY, &options);
	if (number >= 0)
		driver->hops[number] = 0;
	return number;
}

static void close_base(void *context, unsigned number)
{
	core_io_close_socket(((struct phone_driver *)context)->base.io, number);
}

static void set_hops(void *context, unsigned number, unsigned hops)
{
	if (number < PHONE_BASES_MAX)
		((struct phone_driver *)context)->hops[number] = (uint8_t)hops;
}

// ---- networks ----

static void tell_hosts(struct phone_driver *driver)
{
	struct endpoint_transport preferred[2] = {0};
	struct phone_host hosts[PHONE_HOSTS_MAX];

	// Without netlink the relays' answers are all that tells where we are.
	if (interfaces_read(&driver->interfaces) != 0)
		return;
	for (unsigned i = 0; i < 2; i++)
		if (driver->towards[i].family != 0)
			preferred[i] = socket_address_source(&driver->towards[i]);
	size_t count = interfaces_hosts(&driver->interfaces, preferred, hosts);
	phone_hosts(driver->phone, hosts, count, phone_driver_now());
	port_mapping_network_changed(&driver->mapping);
}

// ---- what it is told ----

static void receive(void *context, unsigned socket, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	const struct phone_driver *driver = context;

	phone_receive(driver->phone, socket, source, data, size,
		driver->bursting ? driver->burst_at : phone_driver_now());
}

static void burst(void *context, bool begins)
{
	struct phone_driver *driver = context;

	driver->bursting = begins;
	if (!begins) {
		phone_burst_end(driver->phone);
		return;
	}
	driver->burst_at = phone_driver_now();
	phone_burst_begin(driver->phone, driver->burst_at);
}

static uint64_t tick(void *context)
{
	return phone_tick(((struct phone_driver *)context)->phone, phone_driver_now());
}

static void network_changed(void *context)
{
	tell_hosts(context);
}

static const struct core_io_calls calls = {
	.receive = receive,
	.burst = burst,
	.tick = tick,
	.network_changed = network_changed,
};

static void on_way(void *context, const struct relay_way_report *news)
{
	struct phone_driver *driver = context;

	phone_relay_moved(
		driver->phone, &news->relay, news->way == RELAY_WAY_TLS, phone_driver_now());
}

struct driver_base *phone_driver_base(struct phone_driver *driver)
{
	return &driver->base;
}

// ---- making and closing ----

static void note_relays(struct phone_driver *driver, const struct phone_config *config)
{
	static const uint8_t far6[16] = {0x20, 0x01, 0x0d, 0xb8};

	// Without a relay of our own: somewhere else, where the default route leads.
	driver->towards[0] =
		(struct endpoint_transport){.family = 4, .address = {192, 0, 2, 1}, .port = 9};
	driver->towards[1] = (struct endpoint_transport){.family = 6, .port = 9};
	memcpy(driver->towards[1].address, far6, sizeof(far6));
	for (size_t i = config->relay_count; i-- > 0;)
		for (size_t k = config->relays[i].address_count; k-- > 0;)
			driver->towards[config->relays[i].addresses[k].family == 6] =
				config->relays[i].addresses[k];
}

static int open_first(struct phone_driver *driver, bool map)
{
	int failed = 0;
	bool opened = false;

	// A host without one of the families can still use the other.
	for (unsigned family = 4; family <= 6; family += 2) {
		int number = open_base(driver, family);
		if (number < 0) {
			failed = number;
			continue;
		}
		uint16_t port = core_io_port(driver->base.io, (unsigned)number);
		driver->base.sockets[family == 6] = (unsigned)number;
		phone_base_up(driver->phone, (unsigned)number, family, port);
		opened = true;
		if (family == 4 && map)
			driver->mapping = (struct port_mapping){
				.phone = driver->phone,
				.loop = core_io_loop(driver->base.io),
				.base = (unsigned)number,
				.port = port,
			};
	}
	return opened ? 0 : failed;
}

int phone_driver_create(struct phone_driver **out, struct uv_loop_s *loop,
	const struct phone_config *config,
	void (*event)(void *context, const struct phone_event *event), void *context)
{
	*out = NULL;
	struct phone_driver *driver = calloc(1, sizeof(*driver));
	if (driver == NULL)
		return -ENOMEM;
	const struct phone_output output = {
		.context = driver,
		.send = send_datagram,
		.base_open = open_base,
		.base_close = close_base,
		.hops = set_hops,
		.event = tell,
		.deadline = driver_base_deadline,
		.observed = note_observed,
		.mapping_expected = expect_mapping,
	};
	driver->event = event;
	driver->event_context = context;
	int result = phone_create(&driver->phone, config, &output);
	if (result == 0)
		result = driver_base_open(&driver->base, loop, &calls, on_way);
	if (result != 0) {
		phone_free(driver->phone);
		free(driver);
		return result;
	}
	phone_set_clock(driver->phone, uv_hrtime);
	phone_set_suspect(driver->phone, suspect_relays);
	phone_set_whole(driver->phone, send_whole);
	note_relays(driver, config);
	result = open_first(driver, !config->relay_only && !config->no_port_mapping);
	if (result != 0) {
		phone_driver_close(driver, NULL, NULL);
		return result;
	}
	tell_hosts(driver);
	*out = driver;
	return 0;
}

// ---- circuits ----

static void try_second_relay(void *context)
{
	const struct phone_driver *driver = context;

	if (driver->base.hidden != NULL)
		hidden_try_second_relay(driver->base.hidden, phone_driver_now().monotonic_ms);
}

int phone_driver_hide(struct phone_driver *driver, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context)
{
	phone_hide(driver->phone);
	phone_on_long_silence(driver->phone, try_second_relay);
	// The peer must not be able to cause a probe among cover traffic. There each incoming cell
	// answers one of ours, so a block of either direction shows as silence.
	if (config->cover)
		phone_set_suspect(driver->phone, NULL);
	return driver_base_hide(&driver->base, config, event, context);
}

static void on_mapping_closed(void *context)
{
	core_io_release(((struct phone_driver *)context)->base.io);
}

void phone_driver_close(struct phone_driver *driver, void (*closed)(void *context), void *context)
{
	driver_base_close(&driver->base, closed, context);
	phone_free(driver->phone);
	driver->phone = NULL;
	if (port_mapping_close(&driver->mapping, on_mapping_closed, driver))
		core_io_hold(driver->base.io);
}
