// SPDX-License-Identifier: BSD-3-Clause
// Writes the dataplane's log, which covers its start, its ports and its exit. The log must never
// mention a packet, a client or a peer. Only the main lcore logs.
#pragma once

#include <syslog.h> // LOG_ERR, LOG_WARNING, LOG_NOTICE, LOG_INFO

void dataplane_say(int priority, const char *format, ...) __attribute__((format(printf, 2, 3)));
