// SPDX-License-Identifier: BSD-3-Clause
// The keeper's copies of the dataplane's sockets and TAPs (dataplane/port/lasting.h). The keeper
// never reads or writes them. The event loop's thread.
#pragma once

#include "dataplane/api/keeper.h"

#include <stddef.h>

struct copies {
	int *fds; // by the descriptor's number in the dataplane; -1: none
	size_t size;
	bool incomplete; // one was refused for lack of open files or memory
};

// Applies a message, and owns its descriptors.
void copies_change(
	struct copies *copies, const struct keeper_copies *change, int *fds, unsigned count);
// Makes the sockets drop all datagrams, and lets the next dataplane bind their ports. Call it when
// their dataplane has ended.
void copies_retire(const struct copies *copies);
// Closes the TAPs, so that their names become free.
void copies_close_taps(struct copies *copies);
// Closes all, and leaves an empty set.
void copies_close(struct copies *copies);
