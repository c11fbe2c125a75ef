// SPDX-License-Identifier: BSD-3-Clause
// Keeps clients out of the kernel's TCP metrics. That cache holds the address of each TCP peer with
// the time of its last connection, it never expires, and every local user can list it.
//
// The packages switch the cache off with a sysctl. Two kinds of entry remain: those from before,
// and those that Linux before 6.7 creates in spite of the sysctl. The control plane deletes both.
// Only the event loop's thread calls these functions.
#pragma once

#include "controlplane/admin/warnings.h"
#include "lib/config/config.h"

enum tcp_metrics_state {
	TCP_METRICS_HARMLESS, // the cache is empty, or no other host can connect by TCP
	TCP_METRICS_SAVED,    // net.ipv4.tcp_no_metrics_save is 0
	TCP_METRICS_LEFT,     // the cache is off, but has entries that this process cannot delete
};

// Empties the cache if it is switched off and the relay serves TCP. That needs CAP_NET_ADMIN.
// Blocks on netlink requests.
enum tcp_metrics_state tcp_metrics_flush(const struct config *config);

// Adds a warning, unless the state is TCP_METRICS_HARMLESS.
void tcp_metrics_warn(enum tcp_metrics_state state, struct warnings *warnings);
