// SPDX-License-Identifier: BSD-3-Clause
// Looks for clients in two tables of the kernel that outlast a connection:
//
// - A connection that the relay has closed first stays in TIME_WAIT for a minute. The control plane
//   destroys these sockets, which sends no packet. TCP_LINGER2 or SO_LINGER would send a reset
//   instead, and a reset may make a client's system discard an answer that is still unread.
// - Connection tracking belongs to the operator's firewall, so the relay only warns of it.
//
// Both need CAP_NET_ADMIN. Only the event loop's thread calls these functions.
#pragma once

#include "controlplane/admin/warnings.h"
#include "lib/config/config.h"

struct client_tables {
	int time_wait_error;      // why sockets are left, as a negative errno; 0: none is
	uint8_t tracked_protocol; // of a tracked client: IPPROTO_TCP or IPPROTO_UDP
	uint16_t tracked_port;    // the relay's port that this client uses; 0: none was found
	bool lacks_ctnetlink;     // each further request would start modprobe
};

// Destroys the TIME_WAIT sockets of clients. Returns 0, or a negative errno if the kernel refuses.
// Blocks on netlink requests.
int client_tables_end_time_wait(const struct config *config);
// Does the same, and searches connection tracking. `tables` is zeroed before the first call.
void client_tables_check(struct client_tables *tables, const struct config *config);
// Adds a warning for each table that had a client at the last check.
void client_tables_warn(const struct client_tables *tables, struct warnings *warnings);
