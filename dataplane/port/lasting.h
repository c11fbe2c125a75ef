// SPDX-License-Identifier: BSD-3-Clause
// The descriptors that outlast the process, because the keeper holds a copy of each (api/keeper.h).
// During the gap, sockets and the door keep the kernel from sending "port unreachable", and a TAP
// keeps its addresses. Any thread may change the set, and the main lcore tells the keeper.
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { LASTING_GROUPS = 32768 }; // of 64 descriptors

// Sends the changes of one group, with a bit for each descriptor. Returns false if that fails.
typedef bool lasting_sender(int keeper, unsigned group, uint64_t changed, uint64_t added);

// Adds a descriptor. Ignores a negative one.
void lasting_add(int fd);
// Removes a descriptor. Call it before close(), unless the process is ending.
void lasting_remove(int fd);

// Marks the whole set as changed, for a new keeper. Main lcore.
void lasting_renew(void);
// Sends the changes. What the connection does not take waits for the next call. Main lcore.
void lasting_send(int keeper, lasting_sender *send);

// Notes whether the keeper holds the previous dataplane's set. Call it while no worker runs.
void lasting_set_inherited(bool inherited);
// Returns true while a port or an interface that is in use may be taken over.
bool lasting_inherited(void);
