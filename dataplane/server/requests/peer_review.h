// SPDX-License-Identifier: BSD-3-Clause
// Applies changed rules about peers to live permissions and channels. No message tells a peer's
// address, so the control plane sends its rules, and each worker walks its own tables
// (stage/revoke.h). Rules that have not changed cost the workers nothing. Main lcore.
#pragma once

#include "lib/net/peer_lists.h"

struct command;
struct dataplane;

struct peer_review {
	struct peer_lists staged; // main: rw
	struct peer_lists lists;  // workers: ro; main: rw while `walking` is 0
	// main: rw
	unsigned walking; // workers that are still scanning their tables
	bool turn_off;
	bool current; // false: the rules are outdated, and the walks end early
};

// Takes the bytes of a struct api_peer_list. Returns 0 or -EINVAL.
int peer_review_stage(struct dataplane *dataplane, const void *payload);
// Takes the bytes of a struct api_peer_review, and starts the walks. Returns 0, -EINVAL, or -EAGAIN
// if it has to be called again after a worker has reported.
int peer_review_start(struct dataplane *dataplane, const void *payload);
// Takes a COMMAND_REVOKE that a worker has given back. Returns true if the caller has to submit it
// again.
bool peer_review_reported(struct dataplane *dataplane, struct command *command);
