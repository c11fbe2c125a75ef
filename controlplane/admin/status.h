// SPDX-License-Identifier: BSD-3-Clause
// Answers relayctl's queries about the whole relay: status, warnings, versions, counters, ports,
// workers. The answers combine the reports of all services (control plane modules) and of the
// dataplane. No answer contains client data. Only the event loop's thread runs this code.
#pragma once

#include "controlplane/service.h"

// The state that the handlers of relayctl's status queries need. `places` is an array of `count`
// services, which the handlers ask for their reports.
struct status_sources {
	const struct service_context *context;
	const struct service_place *places;
	size_t count;
	uint64_t started_ms;
};

// The callbacks that answer relayctl's status queries. Pass a struct status_sources as their
// context argument (`self`). The caller owns that struct.
extern const struct service status_service;

// Collects the warnings of all services into *warnings. A service first repeats its checks if their
// results are more than age_ms old. The result of a slow check appears only in a later call.
void status_gather(
	const struct status_sources *sources, uint64_t age_ms, struct warnings *warnings);
