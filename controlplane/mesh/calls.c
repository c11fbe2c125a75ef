// SPDX-License-Identifier: BSD-3-Clause
// See calls.h.
#include "controlplane/mesh/private.h"
#include "lib/wire/trunk_calls.h"

#include <sodium.h>

#include <assert.h>
#include <string.h>

static_assert(TRUNK_JOIN - TRUNK_CALL + 1 == MESH_CALL_TYPES, "one after the other");

static bool affords(const struct mesh_core *core, struct mesh_relay *relay, unsigned type)
{
	return relay->peer || token_bucket_take_one(&relay->calls.of_type[type], core->now_ms,
				      1000000 / MESH_CALLS_SECOND, MESH_CALLS_SECOND);
}

bool mesh_calls_take(
	struct mesh_core *core, struct mesh_relay *relay, const uint8_t *message, size_t size)
{
	struct native_header header;
	if (native_header_parse(message, size, &header) != 0 || header.type < TRUNK_CALL ||
		header.type > TRUNK_JOIN)
		return false;
	relay->carries = true;
	if (relay->wanted_ms < core->now_ms + MESH_CARRIES_MS)
		relay->wanted_ms = core->now_ms + MESH_CARRIES_MS;
	if (!affords(core, relay, header.type - (unsigned)TRUNK_CALL))
		mesh_count(core, MESH_COUNTER_calls_above_rate);
	else if (core->output.call)
		core->output.call(core->output.context, relay->id, &relay->trunk, message, size);
	return true;
}

static unsigned reach_any(const struct mesh_core *core)
{
	for (unsigned i = 0; i < core->relay_count; i++)
		if (core->relays[i]->heard)
			return 0;
	return mesh_serves(core) ? NATIVE_REFUSED_RELAY_SILENT : NATIVE_REFUSED_RELAY_UNKNOWN;
}

unsigned mesh_core_reach(struct mesh_core *core, const uint8_t relay_id[static TRUNK_ID_SIZE],
	struct api_trunk_name *trunk)
{
	*trunk = (struct api_trunk_name){0};
	if (sodium_is_zero(relay_id, TRUNK_ID_SIZE))
		return reach_any(core);
	const struct mesh_relay *relay = mesh_serves(core) ? mesh_carry(core, relay_id) : NULL;
	if (!relay)
		return NATIVE_REFUSED_RELAY_UNKNOWN;
	if (relay->heard)
		*trunk = relay->trunk;
	return relay->heard || mesh_is_coming(core, relay) ? 0 : NATIVE_REFUSED_RELAY_SILENT;
}
