// SPDX-License-Identifier: BSD-3-Clause
// See cache_upkeep.h. A review works out from the session alone what its entry has to be, and then
// writes or wipes the entry. So an entry cannot drift from its session for longer than a sweep.
#include "dataplane/stage/cache_upkeep.h"

#include "dataplane/stage/relay.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/table/cached_channels.h"
#include "dataplane/table/meters.h"

enum {
	STEP_LEAST = 64, // entries of a hurried step
	STEP_MOST = 4096,
	MILLISECOND = 1000000,
};

struct moment {
	uint64_t tsc;
	uint64_t kernel_ns;
};

// Both sides of a session, each as the relay sends to it.
struct sides {
	struct datagram packet[CACHE_DIRECTIONS];
	uint16_t channel[CACHE_DIRECTIONS];
};

static uint32_t ticks_in(const struct mappings *m, unsigned ms)
{
	return ticks_of(m->hz / 1000 * ms) + 1;
}

// Tells if both ends of the session are on the network, by UDP and in one family.
static bool is_plain(const struct worker *worker, const struct session *s)
{
	return server_way(s->server) == 0 &&
	       !(s->relay & (SESSION_PEER_OURS | SESSION_PEER_HOST)) &&
	       !(s->relay & SESSION_CLIENT_IPV6) == !(s->relay & SESSION_PEER_IPV6) &&
	       s->channel <= worker->addresses->channel_last;
}

static struct sides sides_of(const struct node_addresses *addresses, const struct session *s)
{
	const uint8_t family = s->relay & SESSION_PEER_IPV6 ? NET_IPV6 : NET_IPV4;
	return (struct sides){
		.packet[CACHE_TO_CLIENT] =
			{
				.source = addresses->listen[s->server & SERVER_INDEX_MASK].bytes,
				.destination = s->client,
				.source_port = own_server_port(addresses, s->server),
				.destination_port = s->client_port,
				.family = family,
			},
		.packet[CACHE_TO_PEER] =
			{
				.source = addresses->listen[s->relay & SESSION_RELAY_MASK].bytes,
				.destination = s->peer,
				.source_port = s->relayed_port,
				.destination_port = s->peer_port,
				.family = family,
			},
		.channel[CACHE_TO_CLIENT] = s->channel,
	};
}

// Returns the flow of what the relay sends to one side, or of what comes from there.
static union cache_flow flow_of(const struct sides *sides, enum cache_direction side, bool sent)
{
	const struct datagram *packet = &sides->packet[side];
	union cache_flow flow = {
		.source_port = datagram_be16(sent ? packet->source_port : packet->destination_port),
		.destination_port =
			datagram_be16(sent ? packet->destination_port : packet->source_port),
		.channel = datagram_be16(sides->channel[side]),
		.family = packet->family,
	};
	memcpy(sent ? flow.source : flow.destination, packet->source, 16);
	memcpy(sent ? flow.destination : flow.source, packet->destination, 16);
	return flow;
}

// Works out how the direction's frames leave. Returns false if an XDP program cannot send them.
static bool find_rewrite(struct worker *worker, struct session *s, const struct sides *sides,
	enum cache_direction direction, struct cache_rewrite *out)
{
	const struct datagram *packet = &sides->packet[direction];
	const struct hop_cache hops = {
		direction == CACHE_TO_PEER ? &s->to_peer : &s->to_client, s, &s->hop_epoch};
	const uint32_t flow = relay_packet_flow(worker->mappings, packet);
	struct next_hop_view hop;
	if (!transmit_hop(worker, &hops, packet, flow, &hop) || !hop.up || hop.port >= PORTS_MAX ||
		hop.header_length != sizeof(out->macs))
		return false;
	const struct cached_exit *exit = &worker->mappings->cached->exits[hop.port];
	*out = (struct cache_rewrite){
		.to = flow_of(sides, direction, true),
		.ifindex = exit->ifindex,
		.flow_label = flow & 0xFFFFF,
		.worker = (uint8_t)worker->id,
		.mtu = hop.mtu,
		.exit = exit->tally,
		.redirects = exit->redirects,
	};
	memcpy(out->macs, hop.header, sizeof(out->macs));
	return exit->ifindex != 0;
}

// Returns for how many ms an entry may relay from now on.
static uint32_t lease_of(
	const struct mappings *m, uint32_t session, enum cache_direction direction, uint64_t now)
{
	const struct session *s = &m->sessions[session];
	if (m->session_pool.due[session] == 0)
		return 0;
	uint32_t left = ticks_left_ms(s->deadline, now, m->hz);
	if (direction == CACHE_TO_CLIENT)
		left = RTE_MIN(left, ticks_left_ms(s->permission_deadline, now, m->hz));
	return left > CACHE_MARGIN_MS ? RTE_MIN(left - CACHE_MARGIN_MS, (uint32_t)CACHE_LEASE_MS)
				      : 0;
}

static void review(struct worker *worker, uint32_t session, enum cache_direction direction,
	const struct moment *now)
{
	struct mappings *m = worker->mappings;
	struct session *s = &m->sessions[session];
	struct cached_channel *channel = cached_channels_find(m->cached, session, direction);
	const uint32_t lease = lease_of(m, session, direction, now->tsc);
	const struct sides sides = sides_of(worker->addresses, s);
	struct cache_rewrite rewrite;
	// The XDP program does not meter, so metered packets have to reach a worker.
	if (lease == 0 || meter_limits_on(worker->limits) || meter_limits_node(worker->limits) ||
		(worker->watched && watch_count_is_on(m->meters, mappings_slot(s->handle))) ||
		!is_plain(worker, s) || !find_rewrite(worker, s, &sides, direction, &rewrite)) {
		if (channel != NULL)
			cached_channels_remove(m->cached, channel);
		return;
	}
	const union cache_flow from = flow_of(
		&sides, direction == CACHE_TO_PEER ? CACHE_TO_CLIENT : CACHE_TO_PEER, false);
	if (channel == NULL) {
		channel = cached_channels_add(m->cached, session, direction, &from);
		if (channel == NULL)
			return;
		channel->used_at = ticks_of(now->tsc);
	}
	cached_channel_write(
		channel, &from, &rewrite, now->kernel_ns + (uint64_t)lease * MILLISECOND);
}

// Returns how many entries the sweep has to review in this step.
static uint32_t sweep_budget(const struct worker *worker, uint32_t tick)
{
	struct cached_channels *cached = worker->mappings->cached;
	struct cached_sweep *sweep = &cached->sweep;
	const struct next_hops *hops = worker->next_hops;
	const uint32_t epochs = atomic_load_explicit(&hops->epoch, memory_order_acquire);
	if (epochs != sweep->epochs)
		sweep->hurried = cached->count;
	const uint32_t period =
		ticks_in(worker->mappings, sweep->hurried ? CACHE_HURRY_MS : CACHE_SWEEP_MS);
	// Removals must not slow a pass down.
	const uint64_t length = RTE_MAX(cached->count, sweep->length);
	sweep->credit += length * RTE_MIN(tick - sweep->tick, period);
	uint32_t budget = (uint32_t)RTE_MIN(sweep->credit / period, (uint64_t)STEP_MOST);
	if (sweep->hurried && budget < STEP_LEAST)
		budget = STEP_LEAST;
	budget = RTE_MIN(budget, cached->count);
	sweep->credit %= period;
	sweep->hurried -= RTE_MIN(budget, sweep->hurried);
	sweep->epochs = epochs;
	sweep->tick = tick;
	return budget;
}

// Reviews one entry. The cursor moves down, because a removal moves the last entry to its place.
static void sweep_one(struct worker *worker, const struct moment *now)
{
	struct cached_channels *cached = worker->mappings->cached;
	struct cached_sweep *sweep = &cached->sweep;
	const uint32_t tick = ticks_of(now->tsc);
	if (sweep->cursor == 0 || sweep->cursor > cached->count)
		sweep->cursor = sweep->length = cached->count;
	struct cached_channel *channel = &cached->list[--sweep->cursor];
	if (cached_channel_was_used(channel))
		channel->used_at = tick;
	if (tick - channel->used_at > ticks_in(worker->mappings, CACHE_IDLE_MS))
		cached_channels_remove(cached, channel);
	else
		review(worker, channel->session, channel->direction, now);
}

void cache_upkeep(struct worker *worker, uint64_t now, uint64_t kernel_ns)
{
	struct cached_channels *cached = worker->mappings->cached;
	const uint32_t tick = ticks_of(now);
	const uint32_t budget = tick == cached->sweep.tick ? 0 : sweep_budget(worker, tick);
	if (budget == 0 && cached->note_count == 0)
		return;
	const struct moment moment = {now, kernel_ns};
	for (uint32_t i = 0; i < budget && cached->count > 0; i++)
		sweep_one(worker, &moment);
	for (uint32_t i = 0; i < cached->note_count; i++)
		review(worker, cached->notes[i].session, cached->notes[i].direction, &moment);
	cached->note_count = 0;
}
