// SPDX-License-Identifier: BSD-3-Clause
// Code that all drivers share. A core is protocol code without I/O, and a driver runs a core on
// real sockets. This module provides:
// - the UDP sockets, and the fallback to TLS where UDP is blocked;
// - optional circuits: onion-routed paths through relays, which hide the client's IP address.
//
// Allocate a driver with calloc, and make struct driver_base its first member. The core's callbacks
// get the driver as their context. Call the functions on the loop's thread.
#pragma once

#include "endpoint/driver.h"
#include "endpoint/io/core_io.h"
#include "endpoint/io/relay_detour.h"
#include "endpoint/mesh/hidden.h"

typedef void driver_way_fn(void *context, const struct relay_way_report *report);

struct driver_base {
	struct core_io *io;
	const struct core_io_calls *core;
	// The callbacks for socket and timer events. They are the core's callbacks, except that
	// `receive` and `tick` are wrappers that also drive the circuits.
	struct core_io_calls calls;
	void (*closed)(void *context);
	void *closed_context;

	// ---- the fallback ----
	struct relay_detour *detour;
	// The latest switch between UDP and TLS for a relay's traffic. Until the first switch, its
	// relay address is empty (family 0).
	struct relay_way_report way;
	driver_way_fn *moved;
	// Optional callback that the driver's owner may set. It reports each switch between UDP and
	// TLS for a relay, before the core learns of the switch.
	driver_way_fn *way_told;
	void *way_context;

	// ---- circuits ----
	struct hidden *hidden; // the circuits (mesh/hidden.h), or NULL if the driver uses none
	// The circuits' UDP sockets for IPv4 and IPv6. These are socket indexes from core_io_open,
	// not file descriptors.
	unsigned sockets[2];
	// Deadlines in monotonic ms: `due` for the circuits, and `core_due` for the core.
	uint64_t due, core_due;
	void (*event)(void *context, enum hidden_event event);
	void *event_context;
};

// Initializes `base`, and creates base->io.
// core: the core's callbacks.
// moved: a callback that runs when the traffic to a relay switches between UDP and TLS. NULL
// disables the fallback to TLS.
// Returns 0 or -ENOMEM. After a failure, the caller frees the driver.
[[nodiscard]] int driver_base_open(struct driver_base *base, struct uv_loop_s *loop,
	const struct core_io_calls *core, driver_way_fn *moved);
// Closes circuits and sockets. The loop then frees the driver, and calls `closed` unless it is
// NULL.
void driver_base_close(struct driver_base *base, void (*closed)(void *context), void *context);
// Schedules the core's next `tick` for the time `at`, in monotonic ms. `driver` begins with a
// struct driver_base.
void driver_base_deadline(void *driver, uint64_t at);

// Routes all of the core's traffic through circuits. Call it before the core has sent anything. The
// callback `event` gets HIDDEN_EVENT_READY when the first circuit is up. Returns 0, -ENOMEM, or
// -EINVAL if config->own or config->relay has no address.
int driver_base_hide(struct driver_base *base, const struct hidden_config *config,
	void (*event)(void *context, enum hidden_event event), void *context);
// Sends a datagram of the core through the circuits. Returns false if the driver uses none.
bool driver_base_send_hidden(const struct driver_base *base,
	const struct endpoint_transport *destination, const uint8_t *data, size_t size);

struct phone_driver;
struct driver_base *phone_driver_base(struct phone_driver *driver);
struct driver_base *endpoint_driver_base(struct endpoint_driver *driver);
