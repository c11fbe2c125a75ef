// SPDX-License-Identifier: BSD-3-Clause
// The descriptors that outlast the process, because the
// control plane (the keeper) holds a copy of each (api/keeper.h). While no dataplane runs, the
// sockets and the sk_lookup program keep the kernel from sending "port unreachable", and a TAP
// keeps its addresses. Any thread may change the set, and the main lcore tells the keeper.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { LASTING_GROUPS = 32768 }; // of 64 descriptors

// Sends the changes of one group, with a bit for each descriptor. Returns false if that fails.
typedef bool lasting_sender(int keeper, unsigned group, uint64_t changed, uint64_t added);

// Adds a descriptor to the set that survives a restart. Ignores a negative one.
void lasting_add(int fd);
// Removes a descriptor from the set. Call it before close(), unless the process is ending.
void lasting_remove(int fd);

// Marks the whole set as changed, for a new keeper. Main lcore.
void lasting_renew(void);
// Sends the set's changes to the keeper. If the connection is full, the next call sends the rest.
// Main lcore.
void lasting_send(int keeper, lasting_sender *send);

// Notes whether the keeper holds the previous dataplane's set. Call it while no worker runs.
void lasting_set_inherited(bool inherited);
// Returns true while the keeper holds the previous dataplane's descriptors. A port or an interface
// that is in use may then be taken over.
bool lasting_inherited(void);
