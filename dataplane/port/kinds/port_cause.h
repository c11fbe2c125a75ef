// SPDX-License-Identifier: BSD-3-Clause
// Why the kernel refused an AF_XDP socket or the XDP program. The kernel answers "Invalid argument"
// or "Operation not permitted" to most of it, and the driver passes on less. Computed from facts
// that the caller has read. No I/O.
#pragma once

#include <stddef.h>
#include <stdint.h>

struct port_circumstances {
	const char *release;   // of the kernel, as uname tells it: "5.10.0-28-amd64"
	bool may_lock;         // CAP_IPC_LOCK
	uint64_t lock_limit;   // RLIMIT_MEMLOCK in bytes
	uint64_t locked_bytes; // memory that the sockets register
};

// Writes what is missing and what to add. false: nothing known explains it.
bool port_cause(const struct port_circumstances *circumstances, char *out, size_t size);
