// SPDX-License-Identifier: BSD-3-Clause
// Dispatches a request of relayctl, the operator's command, to the service (control plane module)
// that answers it. Only the event loop's thread calls this function.
#pragma once

#include "controlplane/service.h"

// Searches the `count` services in `places` for the request's verb (relayctl command), and runs the
// verb. The reply is ended by exactly one admin_reply_end, at once or later. For an unknown verb,
// the reply ends with -EOPNOTSUPP.
void service_verbs_run(const struct service_place *places, size_t count,
	const struct admin_request *request, struct admin_reply *reply);
