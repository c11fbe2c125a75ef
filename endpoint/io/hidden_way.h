// SPDX-License-Identifier: BSD-3-Clause
// Circuits (endpoint/mesh) on the sockets of a driver: what its core sends goes by them instead of
// straight, and what comes by them is the core's. On the loop's thread.
#pragma once

#include "endpoint/driver.h"
#include "endpoint/io/core_io.h"
#include "endpoint/mesh/hidden.h"

// Zeros: the driver's datagrams leave as they are.
struct hidden_way {
	struct hidden *hidden;
	struct core_io *io;
	unsigned sockets[2];    // of IPv4 and IPv6
	uint64_t due, core_due; // deadlines of the circuits and of the core
	void (*deliver)(void *context, unsigned socket, const struct endpoint_transport *source,
		const uint8_t *data, size_t size);
	void *context;
	void (*event)(void *context, enum hidden_event event);
	void *event_context;
};

// way: io, sockets, deliver and context are set. 0; -EINVAL: no address; -ENOMEM.
int hidden_way_begin(struct hidden_way *way, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context);
void hidden_way_end(struct hidden_way *way); // says goodbye

void hidden_way_send(struct hidden_way *way, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size);
void hidden_way_receive(struct hidden_way *way, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);
// Calls hidden_moved, if the driver uses circuits.
void hidden_way_moved(struct hidden_way *way, const struct endpoint_transport *relay);
// The core's next deadline is this one. The way's own is looked after, too.
void hidden_way_deadline(struct hidden_way *way, uint64_t at);
// Before the core's own tick.
void hidden_way_tick(struct hidden_way *way);
// After it: the next deadline of both.
uint64_t hidden_way_next(struct hidden_way *way, uint64_t core_due);

// Nothing of an endpoint driver leaves straight from now on. To be called at once after
// endpoint_driver_create, whose relays are those of config. HIDDEN_EVENT_READY tells when it is
// reached.
int endpoint_driver_hide(struct endpoint_driver *driver, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context);
const struct hidden *endpoint_driver_hidden(const struct endpoint_driver *driver);
