// SPDX-License-Identifier: BSD-3-Clause
// The set of file descriptors that stay open while the dataplane process restarts. The control
// plane process holds a duplicate of each (api/keeper.h). This has two purposes:
// - The UDP sockets and the BPF sk_lookup program stay, so the kernel sends no ICMP "port
//   unreachable" during the restart.
// - TAP interfaces stay, with their addresses.
//
// Any thread may change the set. The main lcore sends the changes to the control plane.
#pragma once

#include <stdint.h>

// The size of the set's bitmap, in words of 64 bits. Each bit stands for one descriptor.
enum { LASTING_GROUPS = 32768 };

// A callback that reports changes of the set to the control plane, over the socket `keeper`.
// Returns false if sending fails. One call covers 64 descriptors, starting at number 64 * `group`.
// - `changed` has a bit set for each descriptor that was added or removed.
// - `added` has a bit set for each descriptor that was added.
typedef bool lasting_sender(int keeper, unsigned group, uint64_t changed, uint64_t added);

// Adds a descriptor to the set that survives a restart. Ignores a negative one.
void lasting_add(int fd);
// Removes a descriptor from the set. Call it before close(), unless the process is ending.
void lasting_remove(int fd);

// Marks every descriptor of the set as changed, so that lasting_send sends all to a newly connected
// control plane. Main lcore.
void lasting_renew(void);
// Sends the set's changes to the control plane over the socket `keeper`. If the socket is full, the
// next call sends the rest. Main lcore.
void lasting_send(int keeper, lasting_sender *send);

// Records whether the control plane still keeps the old dataplane's descriptors open after a
// restart. Call it only while no packet thread runs.
void lasting_set_inherited(bool inherited);
// Returns true just after a restart, while the control plane still keeps the old dataplane's
// descriptors open. The new dataplane may then use a UDP port or an interface even though it
// appears to be busy.
bool lasting_inherited(void);
