// SPDX-License-Identifier: BSD-3-Clause
// What the kinds share that use an interface of the kernel. The threads of port.h call these
// functions. Those that take `error` return 0, or a negative errno and a message.
#pragma once

#include "dataplane/port/kind.h"

// Reads the interface's facts, has them judged for `use`, and takes its name, index and MTU.
// -ENODEV and -ENETDOWN may be temporary.
[[nodiscard]] int on_interface_check(struct port *port, enum interface_use use,
	struct interface_facts *facts, char error[static PORT_ERROR_SIZE]);
// Explains a failure with the steering program. `foreign` names another program on the interface,
// or is "". Returns `result`.
int on_interface_fail(char error[static PORT_ERROR_SIZE], const struct port *port, int result,
	const char *foreign);
// Sets port->mtu_limit to the highest MTU for which `holds` is true.
void on_interface_find_limit(struct port *port, bool (*holds)(const struct port *, unsigned mtu));
// Returns LIFE_BROKEN if the port's interface is gone, or is another one than at the opening.
// `is_unbound` tells if the kernel has unbound a socket, and may be nullptr. The kernel does so for
// good when the interface leaves the network namespace, even if that returns with the same index.
struct port_fault on_interface_fault(const struct port *port, bool (*is_unbound)(int socket));
// Takes the result of attaching an open port's steering program, in case it was removed.
void on_interface_tell_attached(struct port *port, int result, char notice[static PORT_ERROR_SIZE]);
// Returns true, and the new name, if the port's interface has been renamed since the opening.
bool on_interface_is_renamed(const struct port *port, char name[static INTERFACE_NAME_SIZE]);

// Operations of kind.h.
bool on_interface_is_missing(const struct port *port);
[[nodiscard]] int on_interface_check_mtu(
	const struct port *port, uint16_t mtu, char error[static PORT_ERROR_SIZE]);
