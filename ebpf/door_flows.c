// SPDX-License-Identifier: BSD-3-Clause
// See door_flows.h.
#include "ebpf/door_flows.h"

enum { FLOWS = STEER_DOOR_BUCKETS * STEER_DOOR_BUCKET_FLOWS };

static struct steer_door_hash hash_of(const struct steer_door_workers *map,
	const struct net_endpoint *client, const struct net_endpoint *server)
{
	return steer_door_hash_of(
		map, client->address.bytes, client->port, server->address.bytes, server->port);
}

static struct steer_door_flow *flow_at(struct steer_door_workers *map, unsigned index)
{
	return &map->flows[index / STEER_DOOR_BUCKET_FLOWS][index % STEER_DOOR_BUCKET_FLOWS];
}

void door_flows_add(struct steer_door_workers *map, const struct net_endpoint *client,
	const struct net_endpoint *server, unsigned worker, bool redirected)
{
	const struct steer_door_hash hash = hash_of(map, client, server);
	struct steer_door_flow *flow = steer_door_find(map, hash);

	if (!flow)
		flow = steer_door_find(map, (struct steer_door_hash){.bucket = hash.bucket});
	if (!flow)
		return;
	flow->redirected = redirected;
	flow->tag = hash.tag;
	__atomic_thread_fence(__ATOMIC_RELEASE);
	flow->socket = (uint8_t)(1 + worker); // last, because a worker reads the others from now on
}

bool door_flows_age(struct steer_door_workers *map)
{
	bool any = false;

	for (unsigned i = 0; i < FLOWS; i++) {
		struct steer_door_flow *flow = flow_at(map, i);
		if (!flow->tag)
			continue;
		// Two steps, because a worker needs the entry for a datagram that arrives just now.
		const unsigned idle = ++flow->idle;
		if (idle == DOOR_FLOW_IDLE_S)
			flow->socket = 0;
		if (idle > DOOR_FLOW_IDLE_S)
			*flow = (struct steer_door_flow){0};
		else
			any = true;
	}
	return any;
}

void door_flows_recall(struct steer_door_workers *map)
{
	for (unsigned i = 0; i < FLOWS; i++)
		flow_at(map, i)->socket = 0;
}

bool door_flows_redirected(struct steer_door_workers *map, const struct net_endpoint *client,
	const struct net_endpoint *server)
{
	const struct steer_door_flow *flow = steer_door_find(map, hash_of(map, client, server));

	return flow && flow->redirected;
}
