// SPDX-License-Identifier: BSD-3-Clause
// The kinds of ports, as rows of traits and operations. kinds/ has the rows. No other file of the
// dataplane asks which kind a port has.
#pragma once

#include "dataplane/port/port.h"

// What a search for faults may examine, beside the events that a driver has reported.
enum port_look : unsigned {
	PORT_LOOK_RINGS = 1,    // every STALL_LOOK_MS
	PORT_LOOK_DEVICE = 2,   // every NIC_STALL_LOOK_MS
	PORT_LOOK_SETTINGS = 4, // rarely, because these queries take the kernel's RTNL lock
};

struct port_fault {
	enum life_fault degree;
	const char *text; // for the log
};

// An operation that takes `error` returns 0, or a negative errno and a message. Each operation may
// be nullptr.
struct port_kind {
	const char *name; // as configured

	bool has_kernel;   // the kernel receives from the port's interface too, so it needs no TAP
	bool on_interface; // the device is a socket on a kernel interface, with a steering program
	bool on_bus;       // DPDK drives a NIC. It uses physical addresses, and keeps sent buffers
	bool by_sockets;   // there is no device: the workers use UDP sockets
	bool lends_pool;   // the kernel gets the pool in one piece, with a share for each queue
	bool without_bpf;  // it can serve without a steering program
	bool misses_icmp;  // ICMP errors go to the kernel
	enum steering_means steering;

	// Tells if the port can open now. -ENODEV and -ENETDOWN may pass. -ERESTART: its NIC needs
	// another kind.
	int (*check)(struct port *port, char error[static PORT_ERROR_SIZE]);
	// Tells if the machine lacks the port's NIC or interface. Without this operation, the relay
	// does not start without the port.
	bool (*is_missing)(const struct port *port);
	// Does what needs the privileges of the start. It runs once, also if the port is missing.
	int (*prepare)(struct port *port, const struct steer_config *steer,
		char error[static PORT_ERROR_SIZE]);

	// Opening has two steps, because the buffers depend on the device's queues and MTU.
	int (*make)(struct port *port, char error[static PORT_ERROR_SIZE]);
	int (*start)(struct port *port, char error[static PORT_ERROR_SIZE]);
	// Removes a stopped device, also one that is half made.
	void (*close)(struct port *port);
	// Waits about a second at most until the kernel has let go of a closed port's buffers.
	// Returns false if it still has them.
	bool (*release)(struct port *port);

	// Returns why an open port has to be opened again. `looks`: bits of enum port_look.
	struct port_fault (*fault)(struct port *port, unsigned looks);
	// Returns false while the driver must not be called, as during a reset.
	bool (*is_healthy)(const struct port *port);
	// Tells if the port's TAP should have a carrier. Without this operation, it always has.
	bool (*has_link)(const struct port *port);
	// Applies what the operator has changed on the kernel's interface. Writes what the log
	// should say into `notice`. Returns true if the port's flow rules need an update.
	bool (*follow)(struct port *port, unsigned looks, char notice[static PORT_ERROR_SIZE]);
	// Tells if the port can be opened with this MTU. Without this operation, its MTU is fixed.
	int (*check_mtu)(const struct port *port, uint16_t mtu, char error[static PORT_ERROR_SIZE]);
	// Returns the arguments for the driver of a NIC on the bus.
	const char *(*bus_arguments)(const struct config_port *config);
};

const struct port_kind *port_kind_of(const struct config_port *config);
