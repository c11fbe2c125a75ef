// SPDX-License-Identifier: BSD-3-Clause
// Sets a NIC up for its af_xdp port: channels, RSS, rings, interrupts, and what its driver asks of
// XDP. Gives the NIC its own settings back afterwards. These are kept in a file of the run folder,
// so that the next dataplane does not take the relay's settings for the NIC's own. A setting that
// is right already is not written, because most drivers restart the NIC for it. Main lcore.
#pragma once

#include "lib/net/interface_verdict.h"

// Reads what the previous process has left in `folder`. Call it first.
void nic_queues_begin(const char *folder);

// Makes the interface receive on `wanted` queues, or as near to that as its driver allows. Also
// raises small rings, and meets the driver's interface_xdp_rules.
// Returns the number of queues that the port has to serve, which may exceed
// INTERFACE_XDP_QUEUES_MAX. Writes the reason into `warning` if the driver has refused them.
unsigned nic_queues_arrange(const struct interface_facts *facts, unsigned wanted,
	char warning[static INTERFACE_TEXT_SIZE]);

// Saves the interface's settings, if that has not been done. Call it before you change `rxvlan`,
// or attach an XDP program. Restoring removes a program that a dead dataplane has left.
void nic_queues_save(const struct interface_facts *facts);

// Checks that the NIC's table still leads to the first `queues` queues only. A tuning script or the
// driver may have changed it. Returns 0 if so, 1 after it has corrected the table, or a negative
// errno if it could not. Unless the port is `steered` by RSS, the NIC loses an earlier port's key.
int nic_queues_keep(const char *name, unsigned queues, bool steered);
// Lowers the MTU to interface_xdp_mtu again. gve lets a DHCP client raise it under XDP, and then
// refuses even to detach the program. Returns the NIC's own MTU once after each lowering, or 0.
uint32_t nic_queues_keep_mtu(const char *name);
// Gives the interrupts of queue q to cpus[q]. Call it after the port has started, because drivers
// set their own affinities when they take an XDP program. Returns the first trouble of each port
// once: a negative errno, or how many interrupts another program has moved. Otherwise returns 0.
int nic_queues_keep_interrupts(const char *name, const unsigned *cpus, unsigned queues);

// Restores the NICs that the previous process has left, and that are no ports any more.
void nic_queues_restore_unused(void);
// Restores all NICs. Call it after their ports are closed.
void nic_queues_restore_all(void);
// Tells if the next dataplane could restore the NICs instead. It could not if the file is missing.
bool nic_queues_may_stay(void);
