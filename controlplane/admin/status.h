// SPDX-License-Identifier: BSD-3-Clause
// Answers relayctl's queries about the whole relay: status, warnings, versions, counters, ports,
// workers. The answers combine the reports of all services and of the dataplane. No answer contains
// client data. The event loop's thread.
#pragma once

#include "controlplane/service.h"

struct status_desk {
	const struct service_context *context;
	const struct service_place *places;
	size_t count;
	uint64_t started_ms;
};

// The service whose verbs (relayctl commands) answer these queries. Its callbacks get a struct
// status_desk as `self`, which the caller owns.
extern const struct service status_service;

// Collects the warnings of all services. First, each service refreshes its facts if they are older
// than age_ms.
void status_gather(const struct status_desk *desk, uint64_t age_ms, struct warnings *warnings);
