// SPDX-License-Identifier: BSD-3-Clause
// See browser_world.h. Call n has the ends 2n and 2n + 1. Relayed addresses are IPv4, as browsers
// ask for.
#include "perf/world/browser_world.h"

#include "lib/wire/channel_data.h"
#include "perf/generator/fail.h"
#include "perf/relayload/mix.h"
#include "perf/world/carrier.h"

#include <rte_jhash.h>

#include <assert.h>

struct browser_sender {
	uint32_t end;
	uint8_t rate; // packets/s
};

// Describes the mapping of an end that is a client.
static struct world_mapping mapping_of(
	const struct mapping_world *world, const struct mix_call *call, unsigned end)
{
	struct carrier near = *world->carrier, far = near;
	near.family = call->ipv6 ? NET_IPV6 : NET_IPV4;
	far.family = NET_IPV4;
	const struct net_address relay = carrier_listen(&far, end / WORLD_RELAY_COUNT);
	return (struct world_mapping){
		.client = carrier_host(&near, end),
		.server = carrier_listen(&near, 0),
		.relay = relay,
		.peer = call->paired ? relay : carrier_host(&far, end ^ 1),
		.client_port = 20000,
		.relayed_port = (uint16_t)(WORLD_RELAY_FIRST + end % WORLD_RELAY_COUNT),
		.peer_port = (uint16_t)(WORLD_RELAY_FIRST + (end ^ 1) % WORLD_RELAY_COUNT),
		.channel = call->firefox[end % 2] ? 0 : CHANNEL_NUMBER_FIRST,
	};
}

// Returns the end whose mapping takes this end's packets first.
static unsigned client_of(const struct mix_call *call, unsigned end)
{
	return call->paired ? end : end & ~1u;
}

void browser_world_install(
	struct mapping_world *world, unsigned calls, struct browser_senders *senders)
{
	assert(world->worker_count > 0);
	for (unsigned w = 0; w < world->worker_count; w++) {
		senders[w] = (struct browser_senders){
			.all = calloc(calls, 2 * sizeof(struct browser_sender))};
		if (senders[w].all == NULL)
			fail("no memory for the calls", NULL);
	}
	for (unsigned end = 0; end < 2 * calls; end++) {
		const struct mix_call call = mix_call(&MIX_BROWSERS, end / 2);
		const unsigned client = client_of(&call, end),
			       w = rte_jhash_1word(client, 0) % world->worker_count;
		const struct world_mapping mapping = mapping_of(world, &call, client);
		if (end == client)
			world_install(world, world->workers[w], &mapping, end, true);
		senders[w].all[senders[w].count++] = (struct browser_sender){
			end, (uint8_t)mix_rate(call.firefox[end % 2], call.video)};
	}
	for (unsigned w = 0; w < world->worker_count; w++)
		carrier_equip(world->carrier, world->workers[w]);
}

void browser_world_keep_pairs(struct browser_senders *senders)
{
	unsigned kept = 0;
	for (unsigned i = 0; i < senders->count; i++)
		if (mix_call(&MIX_BROWSERS, senders->all[i].end / 2).paired)
			senders->all[kept++] = senders->all[i];
	senders->count = kept;
}

bool browser_world_frame(const struct mapping_world *world, const struct browser_senders *senders,
	uint64_t random, struct rte_mbuf *mbuf)
{
	const struct browser_sender *sender = &senders->all[random / MIX_RATE_MAX % senders->count];
	const unsigned packet = random % MIX_RATE_MAX, end = sender->end;
	if (packet >= sender->rate)
		return false;
	const struct mix_call call = mix_call(&MIX_BROWSERS, end / 2);
	const bool is_firefox = call.firefox[end % 2];
	const struct world_mapping mapping = mapping_of(world, &call, client_of(&call, end));
	const enum world_way from_client =
		is_firefox ? WORLD_SEND_FINGERPRINT : WORLD_CLIENT_TO_PEER;
	world_frame_of(world, &mapping,
		end == client_of(&call, end) ? from_client : WORLD_PEER_TO_CLIENT,
		mix_size(is_firefox, packet), mbuf);
	return true;
}
