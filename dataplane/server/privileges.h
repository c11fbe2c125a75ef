// SPDX-License-Identifier: BSD-3-Clause
// Checks the Linux capabilities that the dataplane needs to start, and later drops most of them by
// entering the sandbox (lib/sandbox/sandbox.h). Only the main thread calls these functions.
#pragma once

#include "lib/config/config.h"
#include "lib/sandbox/sandbox.h"

// Returns the name of a capability that the process needs to open its network devices, but lacks,
// such as "CAP_NET_ADMIN". Returns NULL if none is missing. If all devices have the type af_packet,
// CAP_NET_RAW and CAP_CHOWN are enough.
const char *privileges_missing(const struct config *config);
// Returns true if the process lacks the capabilities to attach BPF programs. Returns false for the
// port type `socket`, which needs no such program. Call privileges_missing first.
bool privileges_without_programs(void);
// Allows workers to switch to real-time scheduling after the process has dropped its capabilities
// (real_time.h). Returns 0, or a negative errno if that is not permitted, as in containers. The
// caller then logs the error and goes on.
int privileges_real_time(void);
// Locks all current and future memory, and excludes DPDK's memory from core dumps. Call it once
// memory and devices are set up. Returns 0, or a negative errno if that is not permitted, as in
// containers. The caller then warns and goes on.
int privileges_lock_memory(void);
// Permanently drops most capabilities, and filters the process's system calls. Call it before the
// first packet is read. Returns 0, or a negative errno with a message in `error`.
int privileges_drop(char error[static SANDBOX_ERROR_SIZE]);
