// SPDX-License-Identifier: BSD-3-Clause
// The set of file descriptors that survive a restart of the dataplane. The control plane, called
// the keeper here, holds a copy of each (api/keeper.h). While no dataplane runs, the copies of the
// sockets and of the BPF sk_lookup program keep the kernel from sending ICMP "port unreachable".
// The copy of a TAP descriptor preserves the TAP and its addresses. Any thread may change the set,
// and the main lcore tells the keeper.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { LASTING_GROUPS = 32768 }; // the set holds descriptors below 64 times this number

// A callback that sends changes of the set to the control plane, over the socket `keeper`. Bit n of
// `changed` and `added` stands for the descriptor 64 * group + n. Returns false if sending fails.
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

// Records whether the control plane still holds the previous dataplane's descriptors. Call it while
// no worker runs.
void lasting_set_inherited(bool inherited);
// Returns true while the control plane holds the previous dataplane's descriptors. This dataplane
// may then take over a UDP port or an interface that is in use.
bool lasting_inherited(void);
