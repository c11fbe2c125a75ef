// SPDX-License-Identifier: BSD-3-Clause
// Dispatches each command of relayctl, the operator's tool, to the control plane module that
// handles it. Such a module is called a service. Only the event loop's thread runs this code.
#pragma once

#include "controlplane/service.h"

// Finds the service that handles the command in `request`, and runs its handler. `places` lists the
// `count` services to search. Each request leads to exactly one call of admin_reply_end, now or
// later. An unknown command fails with -ENOENT, and an unknown message type with -EOPNOTSUPP.
void service_verbs_run(const struct service_place *places, size_t count,
	const struct admin_request *request, struct admin_reply *reply);
