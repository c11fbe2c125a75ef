// SPDX-License-Identifier: BSD-3-Clause
// What the files around the TURN core share: the core in its place between the dataplane's link,
// the store of tokens and the clock. Private to controlplane/turn. The event loop's thread.
#pragma once

#include "controlplane/service.h"
#include "controlplane/turn/turn.h"

struct turn_service {
	struct service_context *context;
	struct turn_core *core;
	struct turn_change *change; // prepared; NULL: none
	bool snapshot_running, snapshot_again;
	bool counted;    // the first snapshot of this connection is complete
	bool review_due; // the link was too busy for the rules about peers
	uint64_t resyncs;
};

// Users by token, for struct turn_output, whose context is a struct turn_service; empty without a
// store.
struct turn_tokens turn_service_tokens(const struct turn_service *turn);
