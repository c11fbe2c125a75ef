// SPDX-License-Identifier: BSD-3-Clause
// Dispatches a relayctl request to the service that answers it. The event loop's thread.
#pragma once

#include "controlplane/service.h"

// Finds the service that has the request's verb (relayctl command), and runs the verb. Exactly one
// admin_reply_end follows, at once or later. Its result is -EOPNOTSUPP for an unknown verb.
void service_verbs_run(const struct service_place *places, size_t count,
	const struct admin_request *request, struct admin_reply *reply);
