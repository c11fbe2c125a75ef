// SPDX-License-Identifier: BSD-3-Clause
// From a relayed port to an allocation and its client, see peer_side.h. Owner worker.
#include "dataplane/stage/peer_side.h"

#include "dataplane/table/own_addresses.h"

struct allocation *peer_side_allocation(
	struct pass *pass, unsigned at, uint32_t slot, uint32_t handle)
{
	struct allocation *a = &pass->burst.worker->mappings->allocations[slot];
	if (a->id == 0 || mappings_handle(slot, a->generation) != handle) {
		pass_drop(pass, at, DROP_generation_stale);
		return NULL;
	}
	if (ticks_passed(a->deadline, pass->tick)) {
		pass_drop(pass, at, DROP_allocation_expired);
		return NULL;
	}
	return a;
}

const struct permission *peer_side_permission(const struct mappings *m, uint32_t handle,
	const uint8_t *peer, unsigned family, uint32_t tick)
{
	struct permission_key key;
	permission_key_set(&key, peer, family, handle);
	uint32_t index = mappings_find_permission(m, permission_key_hash(m, &key), &key);
	return permission_lives(m, &m->allocations[mappings_slot(handle)], index, tick)
		       ? &m->permissions[index]
		       : NULL;
}

void peer_side_to_client(
	const struct worker *worker, const struct allocation *a, struct datagram *out)
{
	out->source = worker->addresses->listen[a->server & SERVER_INDEX_MASK].bytes;
	out->source_port = own_server_port(worker->addresses, a->server);
	out->destination = a->client;
	out->destination_port = a->client_port;
	out->family = a->client_family;
	out->way = server_way(a->server);
}
