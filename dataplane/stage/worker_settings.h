// SPDX-License-Identifier: BSD-3-Clause
// The settings that all workers share, in a double buffer. The main lcore fills the unused copy,
// and each worker switches to it between two bursts (server/publish.h). So workers read without a
// lock.
#pragma once

#include "dataplane/table/native_settings.h"
#include "dataplane/table/own_addresses.h"

struct guard_table; // table/guard_rules.h: the source prefixes whose packets are dropped

struct worker_settings {
	struct node_addresses addresses;
	struct native_settings native;
	const struct guard_table *blocked; // the blocked source prefixes; NULL: none
	bool may_rest;                     // an idle worker may sleep: the setting `idle = sleep`
	unsigned latency_us; // how long a worker may sleep to collect packets into one burst
};
