// SPDX-License-Identifier: BSD-3-Clause
// Sets the channels and the RSS of a NIC for its af_xdp port, and gives the NIC its own settings
// back afterwards. These are kept in a file of the run folder, so that a dataplane that follows a
// crash does not take the relay's settings for the NIC's own. Main lcore.
#pragma once

#include "lib/net/interface_verdict.h"

// Reads what a dataplane that crashed has left in `folder`. Call it first.
void nic_queues_begin(const char *folder);

// Makes the interface receive on `wanted` queues, or as near to that as its driver allows. No XDP
// program may be attached. Returns the number of queues that the port has to serve, which may
// exceed INTERFACE_XDP_QUEUES_MAX. Writes the reason into `warning` if the driver has refused.
unsigned nic_queues_arrange(const struct interface_facts *facts, unsigned wanted,
	char warning[static INTERFACE_TEXT_SIZE]);

// Saves the interface's settings, if that has not been done. Call it before you change `rxvlan`,
// or attach an XDP program. Restoring removes a program that a dead dataplane has left.
void nic_queues_save(const struct interface_facts *facts);

// Checks that the NIC's table still leads to the first `queues` queues only. A tuning script or the
// driver may have changed it. Returns 0 if so, 1 after it has corrected the table, or a negative
// errno if it could not.
int nic_queues_keep(const char *name, unsigned queues);

// Restores the NICs that a crash has left, and that are no ports any more.
void nic_queues_restore_unused(void);
// Restores all NICs. Call it after their ports are closed.
void nic_queues_restore_all(void);
