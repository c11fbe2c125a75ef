// SPDX-License-Identifier: BSD-3-Clause
// Formats error messages about a port (DPDK device) that cannot be started. Only DPDK's main lcore
// calls these functions.
#pragma once

#include "dataplane/port/port.h"

// Writes "port NAME: " and the formatted message into `error`. Returns `result` unchanged, so that
// the caller can write `return port_fail(...)`.
int port_fail(char error[static PORT_ERROR_SIZE], const struct port *port, int result,
	const char *format, ...) __attribute__((format(printf, 4, 5)));
// Reports a failed DPDK call. Writes "port NAME: ", `what`, the text for the negative errno
// `result`, and the end of DPDK's log into `error`. Returns `result`.
int port_fail_device(
	char error[static PORT_ERROR_SIZE], const struct port *port, int result, const char *what);
