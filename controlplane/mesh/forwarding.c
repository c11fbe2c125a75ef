// SPDX-License-Identifier: BSD-3-Clause
// What forwarded requests (services) need of the mesh: the sender of a FORWARD, the
// trunk to a target, and middle relays for hidden letters.
#include "controlplane/mesh/private.h"

#include "lib/wire/services.h"

#include <sodium.h>

#include <string.h>

enum { MIDDLES_ENOUGH = 4 };

// Returns an address at which the relay has proven its key, or zeros. The source of a frame is not
// enough, because the relay could forge it.
static struct net_endpoint proven_place(
	const struct mesh_core *core, const struct mesh_relay *relay)
{
	const unsigned family = relay->place.remote.address.family;
	if (family == NET_IPV4 || family == NET_IPV6)
		return relay->place.remote;
	if (relay->address_count > 0)
		return relay->addresses[0];
	// An earlier control plane has made the trunk.
	const struct mesh_entry *entry = mesh_book_find(core->book, relay->id, TRUNK_ID_SIZE);
	if (!relay->met && entry && mesh_book_is_proven(core->book, entry))
		for (unsigned i = 0; i < relay->known_count; i++)
			if (net_address_equal(&relay->known[i].address, &relay->heard_at.address))
				return relay->known[i];
	return (struct net_endpoint){0};
}

bool mesh_forwarding_take(
	struct mesh_core *core, const struct mesh_relay *relay, const uint8_t *message, size_t size)
{
	struct trunk_forward forward;
	if (trunk_forward_parse(message, size, &forward) != 0)
		return false;
	struct forward_sender from = {.place = proven_place(core, relay), .is_peer = relay->peer};
	memcpy(from.relay, relay->id, sizeof(from.relay));
	from.is_direct = from.place.port != 0;
	const struct mesh_relay *carrier = from.is_direct ? NULL : mesh_carrier(core, relay);
	if (carrier)
		from.place = proven_place(core, carrier);
	if (core->output.forward)
		core->output.forward(core->output.context, &from, message, size);
	return true;
}

unsigned mesh_core_reach_forwarding(struct mesh_core *core,
	const uint8_t relay[static TRUNK_ID_SIZE], struct api_trunk_name *trunk)
{
	const struct mesh_entry *entry = mesh_book_find(core->book, relay, TRUNK_ID_SIZE);
	if (sodium_is_zero(relay, TRUNK_ID_SIZE) || (entry && entry->own))
		return NATIVE_REFUSED_RELAY_UNKNOWN;
	if (entry && !(entry->flags & RECORD_FORWARDING))
		return SERVICES_OLD_RELEASE;
	return mesh_core_reach(core, relay, trunk);
}

struct drawing {
	const struct mesh_core *core;
	uint8_t (*keys)[RECORD_KEY_SIZE];
	unsigned count;
	bool is_choosy;                // only relays of other networks and operators
	uint32_t network, operator_id; // ours
};

static bool is_middle(const void *context, const struct mesh_entry *entry)
{
	const struct drawing *d = context;
	if (entry->own || !(entry->flags & RECORD_FORWARDING) ||
		!mesh_circuits_offers(d->core, entry))
		return false;
	for (unsigned i = 0; i < d->count; i++)
		if (memcmp(d->keys[i], entry->key, RECORD_KEY_SIZE) == 0)
			return false;
	return !d->is_choosy ||
	       (entry->network != d->network &&

		       (d->operator_id == 0 || entry->operator_id != d->operator_id));
}

static void draw(struct drawing *d, unsigned room)
{
	const struct mesh_entry *entry;
	while (d->count < room && (entry = mesh_book_draw(d->core->book, is_middle, d)))
		memcpy(d->keys[d->count++], entry->key, RECORD_KEY_SIZE);
}

unsigned mesh_core_middles(
	const struct mesh_core *core, uint8_t (*keys)[RECORD_KEY_SIZE], unsigned room)
{
	if (!mesh_serves(core))
		return 0;
	const struct mesh_entry *own =
		mesh_book_find(core->book, core->key.public_key, TRUNK_ID_SIZE);
	struct drawing d = {.core = core,
		.keys = keys,
		.is_choosy = true,
		.network = own ? own->network : 0,
		.operator_id = record_operator(core->config->federation.operator_word)};
	draw(&d, room);
	d.is_choosy = false;
	if (d.count < MIDDLES_ENOUGH)
		draw(&d, room);
	return d.count;
}
