// SPDX-License-Identifier: BSD-3-Clause
// See clones.h.
#include "controlplane/mesh/private.h"

#include <sodium.h>

// A relay dials again after 20 s of silence, and rests for a minute at most.
enum { TURN_MS = 180000 };

static bool share_address(const struct mesh_sighting *a, const struct mesh_sighting *b)
{
	for (unsigned i = 0; i < a->address_count; i++)
		for (unsigned k = 0; k < b->address_count; k++)
			if (net_address_equal(&a->addresses[i], &b->addresses[k]))
				return true;
	return false;
}

void mesh_clones_met(const struct mesh_core *core, struct mesh_relay *relay,
	const struct mesh_handshake *handshake, const struct net_endpoint *at)
{
	struct mesh_sighting *last = &relay->clones.sightings[0], *earlier = last + 1;
	struct mesh_sighting now = {handshake->remote.instance, core->now_ms, {at->address}, 1};
	struct record record;
	if (at->address.family == NET_TRUNK)
		return;
	// A site may dial from its home address of either family.
	if (record_parse(handshake->record.bytes, handshake->record.size, &record) == 0)
		for (unsigned i = 0; i < record.address_count; i++)
			now.addresses[now.address_count++] = record.addresses[i].address;
	if (now.instance != last->instance) {
		if (now.instance == earlier->instance && now.at_ms - last->at_ms < TURN_MS &&
			last->address_count > 0 && !share_address(&now, last))
			relay->clones.seen_until_ms = now.at_ms + TURN_MS;
		*earlier = *last;
	}
	*last = now;
}

void mesh_clones_tell(struct mesh_core *core, const struct mesh_relay *relay)
{
	uint8_t message[TRUNK_CLONE_SIZE], transaction[NATIVE_TRANSACTION_SIZE];
	// Only the handshake that has shown it counts, so that the warning ends with the copy.
	if (relay->clones.seen_until_ms != relay->clones.sightings[0].at_ms + TURN_MS)
		return;
	randombytes_buf(transaction, sizeof(transaction));
	mesh_say(core, &relay->trunk, NULL, message,
		trunk_clone_build(message, sizeof(message), &(struct trunk_clone){transaction}));
}

// Any stranger could send it, so only a configured peer is believed.
bool mesh_clones_take(
	const struct mesh_core *core, struct mesh_relay *relay, const uint8_t *message, size_t size)
{
	struct trunk_clone clone;
	if (trunk_clone_parse(message, size, &clone) != 0)
		return false;
	if (relay->peer)
		relay->clones.told_until_ms = core->now_ms + TURN_MS;
	return true;
}

bool mesh_clones_is_told(const struct mesh_core *core)
{
	for (unsigned i = 0; i < core->relay_count; i++)
		if (core->now_ms < core->relays[i]->clones.told_until_ms)
			return true;
	return false;
}
