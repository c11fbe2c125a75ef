// SPDX-License-Identifier: BSD-3-Clause
// Sets up the ports (DPDK devices) that use an interface of the kernel: AF_XDP and AF_PACKET. The
// threads of port.h call these functions.
#pragma once

#include "dataplane/port/port.h"

enum { PORT_ARGUMENTS_SIZE = 256 };

bool port_sits_on_interface(const struct config_port *config);
// Checks that the port's interface exists and is usable. Returns 0, or a negative errno and a
// message. -ENODEV and -ENETDOWN may be temporary.
int port_kernel_check(struct port *port, char error[static PORT_ERROR_SIZE]);
// Writes the device arguments for DPDK's driver. Also sets the members of *port that depend on the
// interface, such as `queues` and `mtu`. Returns 0, or a negative errno and a message.
int port_kernel_arguments(struct port *port, char arguments[static PORT_ARGUMENTS_SIZE],
	char error[static PORT_ERROR_SIZE]);
// Configures the interface's BPF program (XDP or tc), so that the relay's packets go to this port
// and all others go to the kernel. The port must be started.
int port_kernel_steer(
	struct port *port, const struct steer_config *config, char error[static PORT_ERROR_SIZE]);
// Writes a message into `error` that explains a failed queue setup, with the cause if it is known.
// `result` is the driver's error, and is returned.
int port_kernel_explain(const struct port *port, const struct rte_mempool *pool, int result,
	char error[static PORT_ERROR_SIZE]);
// For a port that is away at the start: loads its steering program, while the process still may.
int port_kernel_prepare(
	struct port *port, const struct steer_config *config, char error[static PORT_ERROR_SIZE]);
// Loads the steering program of a port of `type` into *port, and attaches it nowhere. Returns 0 or
// a negative errno.
[[nodiscard]] int port_load_spare(
	struct port *port, enum config_port_type type, const struct steer_config *config);
// Attaches an open port's steering program again, if something has removed it. Returns 1 after
// that, 0 if a program is there, or a negative errno.
int port_kernel_keep_program(const struct port *port);
// Tells if the port's interface is gone, or is another one than when the port was opened. With
// `queues`, it also counts if a veth or TAP has got more queues.
bool port_kernel_has_changed(const struct port *port, bool queues);
// Tells if the kernel has unbound an open port's sockets. It does so for good when the interface
// leaves the network namespace, even if that returns with the same name and index.
bool port_kernel_is_unbound(const struct port *port);
