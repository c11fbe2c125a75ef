// SPDX-License-Identifier: BSD-3-Clause
// Builds the output table of `relayctl circuits`: statistics of onion routing. The table has only
// totals, and does not name any circuit or relay.
#pragma once

#include "controlplane/admin/table.h"

#include <inttypes.h>

struct onion_table_name {
	const char *key, *label;
};

// Adds `count` counters to the table. The JSON output gets all of them. The text output gets the
// non-zero counters if `is_shown` is true, and none otherwise.
static inline void onion_table_counters(struct admin_table *table,
	const struct onion_table_name *names, const uint64_t *values, size_t count, bool is_shown)
{
	for (size_t i = 0; i < count; i++) {
		admin_table_count(table, names[i].key, NULL, values[i]);
		if (is_shown && values[i] != 0)
			admin_table_text(table, NULL, names[i].label, "%" PRIu64, values[i]);
	}
}

// Adds the table of this relay's onion routing statistics. It counts circuits, and also boxes:
// onion-routed messages that travel without a circuit.
static inline void onion_table_circuits(
	struct admin_table *table, const struct admin_circuits *circuits)
{
	// The order matches the counters in struct admin_circuits.
	static const struct onion_table_name refusals[ADMIN_CIRCUIT_REFUSALS] = {
		{"refused.full", "refused: no room"},
		{"refused.busy", "refused: too many a second"},
		{"refused.draining", "refused: draining"},
		{"refused.not_served", "refused: not served"},
		{"refused.relay_unknown", "refused: next relay not known"},
		{"refused.relay_silent", "refused: next relay silent"},
		{"refused.hops", "refused: too many relays"},
	};
	static const struct onion_table_name boxes[ADMIN_BOX_COUNTS] = {
		{"boxes.passed_on", "boxes passed on"},
		{"boxes.delivered", "boxes delivered"},
		{"boxes.dropped.not_served", "boxes dropped: not served"},
		{"boxes.dropped.busy", "boxes dropped: too many a second"},
		{"boxes.dropped.full", "boxes dropped: no room"},
		{"boxes.dropped.not_opened", "boxes dropped: not for our keys"},
		{"boxes.dropped.stale", "boxes dropped: too old"},
		{"boxes.dropped.seen", "boxes dropped: seen before"},
		{"boxes.dropped.hops", "boxes dropped: too many relays"},
		{"boxes.dropped.not_reached", "boxes dropped: next relay not reached"},
		{"boxes.dropped.no_address", "boxes dropped: nobody registered there"},
	};
	const bool serves = circuits->most != 0;

	admin_table_record(table, NULL, NULL,
		"no circuits: see [federation] and [onion] in blindrelay.conf(5)");
	admin_table_count(table, "most", NULL, circuits->most);
	admin_table_count(table, "small.live", NULL, circuits->live[0]);
	admin_table_count(table, "small.begun", NULL, circuits->begun[0]);
	admin_table_count(table, "large.live", NULL, circuits->live[1]);
	admin_table_count(table, "large.begun", NULL, circuits->begun[1]);
	admin_table_count(table, "extended", NULL, circuits->extended);
	if (serves) {
		for (size_t i = 0; i < 2; i++)
			admin_table_text(table, NULL,
				i == 0 ? "small cells (calls)" : "large cells",
				"%u live, %" PRIu64 " begun", circuits->live[i],
				circuits->begun[i]);
		admin_table_text(table, NULL, "room", "for %u", circuits->most);
		admin_table_text(table, NULL, "went on from here", "%" PRIu64, circuits->extended);
	}
	onion_table_counters(table, refusals, circuits->refused, ADMIN_CIRCUIT_REFUSALS, serves);
	onion_table_counters(table, boxes, circuits->boxes, ADMIN_BOX_COUNTS, serves);
}
