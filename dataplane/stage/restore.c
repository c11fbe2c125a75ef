// SPDX-License-Identifier: BSD-3-Clause
// See restore.h.
#include "dataplane/stage/restore.h"

#include "dataplane/stage/install.h"
#include "dataplane/stage/worker.h"

#include <errno.h>
#include <string.h>

// Returns how many records were restored. An expired record is no loss, and neither is one whose
// allocation has ended.
static uint64_t restore_pool(struct worker *worker, const struct ledger_part *part,
	enum ledger_pool pool, uint64_t (*clock)(void), uint64_t *skipped)
{
	const uint32_t reached = ledger_reached(part, pool);
	struct ledger_record record;
	uint64_t restored = 0;
	for (uint32_t slot = 0; slot < reached; slot++) {
		int result = ledger_read(part, pool, slot, &record);
		if (result == 0)
			result = install_record(worker, pool, &record, clock());
		restored += result == 0;
		*skipped += result != 0 && result != -ENOENT;
	}
	explicit_bzero(&record, sizeof(record));
	return restored;
}

struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void))
{
	struct keeper_counts n = {0};
	for (unsigned w = worker->id; w < earlier->head.workers; w += workers) {
		const struct ledger_part part = ledger_part_of(earlier, w);
		n.allocations += restore_pool(worker, &part, LEDGER_ALLOCATIONS, clock, &n.skipped);
		// Channels precede permissions, because a permission tells them its deadline.
		n.channels += restore_pool(worker, &part, LEDGER_CHANNELS, clock, &n.skipped);
		n.permissions += restore_pool(worker, &part, LEDGER_PERMISSIONS, clock, &n.skipped);
	}
	return n;
}
