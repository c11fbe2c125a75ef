// SPDX-License-Identifier: BSD-3-Clause
// See publish.h.
#include "dataplane/server/publish.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/table/guard_rules.h"
#include "dataplane/table/next_hops.h"

#include <assert.h>

const struct worker_settings *publish_current(const struct dataplane *dataplane)
{
	return &dataplane->publish.slots[dataplane->publish.current];
}

void publish_start(struct dataplane *dataplane)
{
	struct worker_settings *settings = &dataplane->publish.slots[dataplane->publish.current];
	settings->blocked = dataplane->guard_rules->table;
	for (unsigned w = 0; w < dataplane->worker_count; w++) {
		struct worker *worker = dataplane->workers[w];
		worker->addresses = &settings->addresses;
		worker->native = &settings->native;
		worker->blocked = settings->blocked;
	}
	guard_rules_reclaim(dataplane->guard_rules);
}

struct worker_settings *publish_next(struct dataplane *dataplane)
{
	struct publish *publish = &dataplane->publish;
	if (publish->pending || !command_all_free(dataplane))
		return NULL;
	struct worker_settings *next = &publish->slots[!publish->current];
	*next = publish->slots[publish->current];
	return next;
}

void publish_all(struct dataplane *dataplane, const struct command_request *from)
{
	struct publish *publish = &dataplane->publish;
	publish->current = !publish->current;
	publish->pending = dataplane->worker_count;
	publish->slots[publish->current].blocked = dataplane->guard_rules->table;
	const struct command_settings payload = {&publish->slots[publish->current]};
	command_all_submit(dataplane, COMMAND_SETTINGS, from, &payload, sizeof(payload));
}

void publish_reported(struct dataplane *dataplane)
{
	assert(dataplane->publish.pending > 0);
	if (--dataplane->publish.pending > 0)
		return;
	// No worker goes by the old rules now, so none can cache a hop to a blocked address again.
	if (!dataplane->guard_rules->in_use && dataplane->next_hops != NULL)
		next_hops_invalidate(dataplane->next_hops);
	guard_rules_reclaim(dataplane->guard_rules);
}
