// SPDX-License-Identifier: BSD-3-Clause
// The relays that the core knows: those that the configuration names, and in open mode those that
// have come by themselves; and which of them may have a trunk.
#include "controlplane/mesh/private.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { OLD_MS = 7 * 24 * 3600 * 1000 };

struct mesh_relay *mesh_find(const struct mesh_core *core, const uint8_t *id)
{
	return (struct mesh_relay *)keyed_set_find(&core->by_id, id);
}

static bool has_trunk(const struct mesh_relay *relay, uint32_t slot, uint16_t generation)
{
	return relay->live && relay->trunk.slot == slot && relay->trunk.generation == generation;
}

// Each message asks. A table tells where the relay of a slot was last time.
struct mesh_relay *mesh_find_trunk(const struct mesh_core *core, uint32_t slot, uint16_t generation)
{
	uint16_t *last = ((struct mesh_core *)(uintptr_t)core)->found + slot % MESH_FOUND;
	if (*last < core->relay_count && has_trunk(core->relays[*last], slot, generation))
		return core->relays[*last];
	for (unsigned i = 0; i < core->relay_count; i++)
		if (has_trunk(core->relays[i], slot, generation)) {
			*last = (uint16_t)i;
			return core->relays[i];
		}
	return NULL;
}

struct mesh_relay *mesh_add(struct mesh_core *core, const uint8_t *id)
{
	struct mesh_relay *relay = mesh_find(core, id);
	if (relay)
		return relay;
	if (core->relay_count == core->relay_room) {
		unsigned room = core->relay_room ? core->relay_room * 2 : 16;
		struct mesh_relay **more =
			realloc(core->relays, room * sizeof(struct mesh_relay *));
		if (!more)
			return NULL;
		core->relays = more;
		core->relay_room = room;
	}
	relay = calloc(1, sizeof(*relay));
	if (!relay)
		return NULL;
	memcpy(relay->id, id, TRUNK_ID_SIZE);
	relay->since_ms = core->now_ms;
	keyed_set_insert(&core->by_id, &relay->node);
	core->relays[core->relay_count++] = relay;
	return relay;
}

void mesh_remove(struct mesh_core *core, struct mesh_relay *relay)
{
	unsigned i = 0;
	while (core->relays[i] != relay)
		i++;
	core->relays[i] = core->relays[--core->relay_count];
	keyed_set_remove(&core->by_id, &relay->node);
	mesh_dial_end(core, relay);
	if (relay->link)
		mesh_gossip_leave(&core->gossip, relay->link);
	sodium_memzero(relay, sizeof(*relay));
	free(relay);
}

// ---- who is admitted ----

static bool refused(const struct config *config, const uint8_t *id)
{
	for (unsigned i = 0; i < config->federation.refuse_count; i++)
		if (memcmp(config->federation.refuse[i], id, TRUNK_ID_SIZE) == 0)
			return true;
	return false;
}

static bool configured(const struct config *config, const uint8_t *id)
{
	for (unsigned i = 0; i < config->federation.peer_count; i++)
		if (memcmp(config->federation.peers[i].key, id, TRUNK_ID_SIZE) == 0)
			return true;
	return false;
}

bool mesh_admits(void *context, const uint8_t *id)
{
	const struct mesh_core *core = context;
	enum config_federation_mode mode = core->config->federation.mode;
	return mode != CONFIG_FEDERATION_OFF && !refused(core->config, id) &&
	       memcmp(id, core->key.public_key, TRUNK_ID_SIZE) != 0 &&
	       (mode == CONFIG_FEDERATION_OPEN || configured(core->config, id));
}

bool mesh_is_blocked(const struct mesh_core *core, const struct mesh_relay *relay)
{
	const struct mesh_output *output = &core->output;
	for (unsigned i = 0; output->blocks && i < relay->address_count + relay->known_count; i++)
		if (output->blocks(output->context, &mesh_address(relay, i)->address))
			return true;
	return false;
}

// Whether it has proven its key again and again, for a week.
static bool is_old(const struct mesh_core *core, const uint8_t *id)
{
	const struct mesh_entry *entry = mesh_book_find(core->book, id, TRUNK_ID_SIZE);
	return entry && mesh_book_is_proven(core->book, entry) &&
	       entry->since_ms + OLD_MS <= core->now_ms + core->wall_offset_ms;
}

unsigned mesh_admission(
	const struct mesh_core *core, const uint8_t *id, const struct net_endpoint *at)
{
	const struct mesh_relay *known = mesh_find(core, id);
	const unsigned room = core->config->federation.trunks;
	unsigned strangers = 0, new = 0, alike = 0;
	// Behind an anchor are relays of any network.
	const unsigned most =
		at && at->address.family == NET_TRUNK ? MESH_CARRIED_MAX : MESH_PREFIX_TRUNKS;

	if (!mesh_admits((void *)(uintptr_t)core, id))
		return TRUNK_BYE_NOT_ADMITTED;
	if (known && known->live)
		return 0;
	if (core->draining)
		return TRUNK_BYE_DRAINING;
	if (configured(core->config, id))
		return 0;
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_relay *relay = core->relays[i];
		if (relay->peer || !relay->live)
			continue;
		strangers++;
		new += !is_old(core, relay->id);
		alike += at && mesh_same_prefix(&relay->place.remote.address, &at->address);
	}
	// Keys are cheap, so relays that have come lately never get more than half.
	if (strangers >= room || alike >= most || (new >= (room + 1) / 2 && !is_old(core, id)))
		return TRUNK_BYE_FULL;
	return 0;
}

bool mesh_is_peer_address(const struct mesh_core *core, const struct net_address *address)
{
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_relay *relay = core->relays[i];
		for (unsigned k = 0; k < relay->address_count; k++)
			if (net_address_equal(&relay->addresses[k].address, address))
				return true;
		if (relay->heard && net_address_equal(&relay->place.remote.address, address))
			return true;
	}
	return false;
}

// ---- those that the book knows ----

bool mesh_has_address(const struct mesh_relay *relay)
{
	return relay->address_count + relay->known_count > 0;
}

const struct net_endpoint *mesh_address(const struct mesh_relay *relay, unsigned i)
{
	return i < relay->address_count ? &relay->addresses[i]
					: &relay->known[i - relay->address_count];
}

bool mesh_is_among(
	const struct net_endpoint *places, unsigned count, const struct net_address *address)
{
	for (unsigned i = 0; i < count; i++)
		if (net_address_equal(&places[i].address, address))
			return true;
	return false;
}

bool mesh_has_way(const struct mesh_relay *relay)
{
	return mesh_has_address(relay) || relay->anchor_count > 0;
}

static bool same_anchors(const struct mesh_relay *relay, const struct record *record)
{
	bool same = relay->anchor_count == record->anchor_count;
	for (unsigned i = 0; same && i < record->anchor_count; i++)
		same = memcmp(relay->anchors[i], record->anchors[i], TRUNK_ID_SIZE) == 0;
	return same;
}

// Tells if the trunk goes to an address that the relay's last record had, and this one lacks.
static bool has_left(const struct mesh_relay *relay, const struct record *record)
{
	const struct net_address *at = &relay->place.remote.address;
	return mesh_is_among(relay->known, relay->known_count, at) &&
	       !mesh_is_among(record->addresses, record->address_count, at);
}

void mesh_know(struct mesh_core *core, struct mesh_relay *relay)
{
	const struct mesh_entry *entry = mesh_book_find(core->book, relay->id, sizeof(relay->id));
	struct record record;
	if (!entry || record_parse(entry->record, entry->size, &record) != 0)
		return;
	memcpy(relay->key, entry->key, sizeof(relay->key));
	if (relay->known_count == record.address_count &&
		memcmp(relay->known, record.addresses, sizeof(relay->known)) == 0 &&
		same_anchors(relay, &record))
		return;
	if (relay->live && has_left(relay, &record))
		relay->renew_ms = relay->rest_ms = core->now_ms;
	memcpy(relay->known, record.addresses, sizeof(relay->known));
	relay->known_count = record.address_count;
	for (unsigned i = 0; i < record.anchor_count; i++)
		memcpy(relay->anchors[i], record.anchors[i], TRUNK_ID_SIZE);
	relay->anchor_count = record.anchor_count;
	if (!relay->live) {
		relay->rest_ms = core->now_ms;
		relay->failures = 0;
	}
}

static const struct config_peer *find_seed(const struct config *config, const uint8_t *id)
{
	for (unsigned i = 0; i < config->federation.seed_count; i++)
		if (memcmp(config->federation.seeds[i].key, id, TRUNK_ID_SIZE) == 0)
			return &config->federation.seeds[i];
	return NULL;
}

struct mesh_relay *mesh_reach(struct mesh_core *core, const uint8_t *id, uint64_t until_ms)
{
	struct mesh_relay *relay = mesh_find(core, id);
	const struct config_peer *seed = find_seed(core->config, id);
	if (!relay) {
		if ((!seed && !mesh_book_find(core->book, id, TRUNK_ID_SIZE)) ||
			mesh_admission(core, id, NULL) != 0)
			return NULL;
		relay = mesh_add(core, id);
		if (!relay)
			return NULL;
		relay->ours = true;
	}
	if (seed && !relay->peer) {
		memcpy(relay->key, seed->key, sizeof(relay->key));
		memcpy(relay->addresses, seed->addresses, sizeof(relay->addresses));
		relay->address_count = seed->address_count;
	}
	mesh_know(core, relay);
	if (relay->wanted_ms < until_ms)
		relay->wanted_ms = until_ms;
	if (!relay->live && !relay->dial)
		mesh_relay_tick(core, relay);
	return relay;
}

struct mesh_relay *mesh_carry(struct mesh_core *core, const uint8_t *id)
{
	struct mesh_relay *relay = mesh_reach(core, id, core->now_ms + MESH_CARRIES_MS);
	if (relay)
		relay->carries = true;
	return relay;
}

// ---- the configuration ----

static void take_peer(struct mesh_core *core, const struct config_peer *peer)
{
	// All relays may have been given the same list.
	if (memcmp(peer->key, core->key.public_key, sizeof(peer->key)) == 0)
		return;
	struct mesh_relay *relay = mesh_add(core, peer->key);
	if (!relay)
		return; // with the next configuration
	bool moved = relay->address_count != peer->address_count ||
		     memcmp(relay->addresses, peer->addresses, sizeof(relay->addresses)) != 0;
	// The dataplane learns with the next keys that other limits hold for it.
	if (!relay->peer && relay->live)
		relay->renew_ms = core->now_ms;
	relay->peer = true;
	memcpy(relay->key, peer->key, sizeof(relay->key));
	memcpy(relay->addresses, peer->addresses, sizeof(relay->addresses));
	relay->address_count = peer->address_count;
	mesh_know(core, relay);
	if (moved) {
		relay->rest_ms = core->now_ms;
		relay->failures = 0;
	}
}

void mesh_take_peers(struct mesh_core *core)
{
	const struct config *config = core->config;
	for (unsigned i = core->relay_count; i-- > 0;) {
		struct mesh_relay *relay = core->relays[i];
		bool is_peer = configured(config, relay->id);
		if (mesh_admission(core, relay->id, NULL) == TRUNK_BYE_NOT_ADMITTED) {
			mesh_dismiss(core, relay, TRUNK_BYE_NOT_ADMITTED);
		} else if (!is_peer && !relay->live) {
			mesh_remove(core, relay);
		} else if (!is_peer && relay->peer) {
			relay->peer = false;
			relay->address_count = 0;
			relay->renew_ms = core->now_ms;
		}
	}
	if (config->federation.mode == CONFIG_FEDERATION_OFF || core->standby)
		return;
	for (unsigned i = 0; i < config->federation.peer_count; i++)
		take_peer(core, &config->federation.peers[i]);
}
