// SPDX-License-Identifier: BSD-3-Clause
// See flow_relay.h. Both directions come mixed, and so do pairs and other flows. No branch of the
// main loop tells them apart, because it would be mispredicted for every other packet.
#include "dataplane/stage/flow_relay.h"

#include "dataplane/stage/flow_rewrite.h"
#include "dataplane/stage/meter.h"
#include "dataplane/table/cached_channels.h"
#include "dataplane/table/fetch.h"

// ---- one packet ----

static inline bool is_in_time(
	const struct pass *pass, const struct flow_entry *flow, unsigned generation)
{
	return flow->generation == generation && !ticks_passed(flow->deadline, pass->tick);
}

bool flow_is_usable(struct pass *pass, const struct flow_entry *flow, const struct flow_pair *pair)
{
	struct relay_hop hop;
	return is_in_time(pass, flow, pass->burst.worker->mappings->flows.generation) &&
	       (pair == NULL || flow_pair_is_current(pair)) &&
	       read_hop(pass, flow, out_family(flow), &hop);
}

static void count(struct pass *pass, enum api_direction direction, uint64_t packets, uint64_t bytes)
{
	uint64_t *events = pass->burst.worker->stats.event;
	const bool to_peer = direction == API_TO_PEER;
	const uint64_t completed = RTE_MIN(packets, pass->flows.completed);
	events[to_peer ? EVENT_relayed_to_peer_packets : EVENT_relayed_to_client_packets] +=
		packets;
	events[to_peer ? EVENT_relayed_to_peer_bytes : EVENT_relayed_to_client_bytes] += bytes;
	events[EVENT_checksum_completed] += completed;
	events[EVENT_checksum_incremental] += packets - completed;
	pass->flows.completed -= completed;
}

static inline struct meter_charge receiver_charge(const struct flow_pair *pair, unsigned bytes)
{
	return (struct meter_charge){pair->meters, pair->receiver & FLOW_SLOT_MASK, bytes};
}

bool flow_relay_one(
	struct pass *pass, unsigned n, const struct flow_entry *flow, const struct flow_pair *pair)
{
	struct worker *worker = pass->burst.worker;
	const struct flow_packet *p = &pass->flows.search.packet[n];
	if (p->ttl <= 1 + flow_is_pair(flow))
		return false;
	if (!meter_admit_one(pass, p->at, flow_slot(flow), p->direction))
		return true;
	// If the receiver's limit drops a packet, its sender has still relayed it.
	const struct meter_charge second =
		pair != NULL ? receiver_charge(pair, p->length) : (struct meter_charge){0};
	const bool is_dropped =
		pair != NULL && pass->meters != NULL &&
		!meters_are_far_below_limits(second.meters, second.slot) &&
		!meter_judge(pass, p->at, second.meters, second.slot, API_TO_CLIENT);
	if (!is_dropped && !rewrite(pass, p, flow, pair))
		return false;
	meter_charge_one(pass, flow_slot(flow), p->direction, p->length);
	count(pass, p->direction, 1, p->length);
	worker->stats.event[EVENT_hairpin] += pair != NULL;
	if (pair != NULL && !is_dropped) {
		if (pass->meters != NULL)
			meter_charge_all(pass, &second, 1, API_TO_CLIENT);
		count(pass, API_TO_CLIENT, 1, p->length);
	}
	return true;
}

// ---- a burst ----

// Leaves a packet to the general path. Later ones of its flow follow it, so that none overtakes it.
static __attribute__((noinline)) void leave(struct pass *pass, unsigned n)
{
	struct flow_packets *flows = &pass->flows;
	const struct flow_entry *flow = flows->search.line[n];
	const unsigned at = flows->search.packet[n].at;
	for (unsigned later = n + 1; flow->rest != 0 && later < flows->search.count; later++)
		if (flows->search.line[later] == flow) {
			flows->search.packet[later].marks |= FLOW_LEAVE;
			break;
		}
	flows->search.pairs &= ~(1ull << n);
	flows->left |= 1ull << at;
	flows->place[at] = (uint8_t)n;
	parse_leave(pass, at, key_family(flows->search.packet[n].key.rest));
}

// Takes a packet that is near a bandwidth limit. Returns false if it is left to the general path.
static __attribute__((noinline)) bool relay_judged(struct pass *pass, unsigned n)
{
	const struct flow_entry *flow = pass->flows.search.line[n];
	const struct flow_pair *pair =
		flow_is_pair(flow) ? flow_pair_of(&pass->burst.worker->mappings->flows, flow)
				   : NULL;
	pass->flows.search.pairs &= ~(1ull << n);
	if (flow_is_usable(pass, flow, pair) && flow_relay_one(pass, n, flow, pair))
		return true;
	leave(pass, n);
	return false;
}

// Compares the peers of the Send indications.
static void check_sends(struct pass *pass)
{
	const struct flow_cache *cache = &pass->burst.worker->mappings->flows;
	struct flow_packets *flows = &pass->flows;
	for (uint64_t left = flows->sends; left != 0; left &= left - 1) {
		const unsigned n = (unsigned)__builtin_ctzll(left);
		if (!flow_names_peer(cache, flows->search.line[n], flows->peer[n]))
			flows->search.packet[n].marks |= FLOW_LEAVE;
	}
}

// The receivers' cache lines are read in a short loop, so that their misses overlap.
static inline __attribute__((always_inline)) void check_pairs(struct pass *pass, bool metered)
{
	const struct flow_cache *cache = &pass->burst.worker->mappings->flows;
	struct flow_packets *flows = &pass->flows;
	for (uint64_t left = flows->search.pairs; left != 0; left &= left - 1) {
		const struct flow_pair *pair =
			flow_pair_of(cache, flows->search.line[__builtin_ctzll(left)]);
		fetch_start(&pair->meters->allocations[pair->receiver & FLOW_SLOT_MASK]);
	}
	for (uint64_t left = flows->search.pairs; left != 0; left &= left - 1) {
		const unsigned n = (unsigned)__builtin_ctzll(left);
		const struct flow_pair *pair = flow_pair_of(cache, flows->search.line[n]);
		if (__builtin_expect(!flow_pair_is_current(pair), 0))
			flows->search.packet[n].marks |= FLOW_LEAVE;
		else if (metered && __builtin_expect(!meters_are_far_below_limits(pair->meters,
							     pair->receiver & FLOW_SLOT_MASK),
					    0))
			flows->search.packet[n].marks |= FLOW_JUDGE;
	}
}

// What a burst has relayed, by direction.
struct relayed {
	uint64_t sum[API_DIRECTIONS];    // packets << 32 | bytes
	uint64_t judged[API_DIRECTIONS]; // further packets, which relay_judged has counted and
					 // charged
	struct meter_charge charges[API_DIRECTIONS][BURST_MAX];
};

static inline __attribute__((always_inline)) void note(
	struct relayed *relayed, size_t direction, struct meter_charge charge, bool metered)
{
	if (metered)
		relayed->charges[direction][relayed->sum[direction] >> 32] = charge;
	relayed->sum[direction] += 1ull << 32 | charge.bytes;
}

// Counts and charges a burst. A pair's packet counts in both directions.
static inline __attribute__((always_inline)) void settle(
	struct pass *pass, struct relayed *relayed, bool metered)
{
	struct worker *worker = pass->burst.worker;
	const struct flow_packets *flows = &pass->flows;
	worker->stats.event[EVENT_hairpin] += (unsigned)__builtin_popcountll(flows->search.pairs);
	for (uint64_t left = flows->search.pairs; left != 0; left &= left - 1) {
		const unsigned n = (unsigned)__builtin_ctzll(left);
		note(relayed, API_TO_CLIENT,
			receiver_charge(
				flow_pair_of(&worker->mappings->flows, flows->search.line[n]),
				flows->search.packet[n].length),
			metered);
	}
	for (enum api_direction d = 0; d < API_DIRECTIONS; d++) {
		if (relayed->sum[d] == 0)
			continue;
		count(pass, d, relayed->sum[d] >> 32, (uint32_t)relayed->sum[d]);
		if (metered)
			meter_charge_all(pass, relayed->charges[d], relayed->sum[d] >> 32, d);
	}
}

// metered: a constant, so that the loop without limits has no trace of them.
static inline __attribute__((always_inline)) void relay_all(
	struct pass *pass, struct relayed *relayed, bool metered)
{
	const struct worker *worker = pass->burst.worker;
	const struct flow_cache *cache = &worker->mappings->flows;
	struct flow_packets *flows = &pass->flows;
	if (flows->sends != 0)
		check_sends(pass);
	check_pairs(pass, metered);
	const size_t count = flows->search.count;
	for (size_t n = 0; n < count; n++) {
		const struct flow_packet *p = &flows->search.packet[n];
		const struct flow_entry *flow = flows->search.line[n];
		const unsigned slot = flow_slot(flow);
		if (__builtin_expect(p->marks & FLOW_LEAVE, 0))
			goto general;
		if (__builtin_expect(!flow_has_key(flow, &p->key) ||
					     !is_in_time(pass, flow, cache->generation),
			    0))
			goto general;
		if (metered) {
			__builtin_prefetch(&pass->meters->allocations[slot]);
			if (__builtin_expect(p->marks & FLOW_JUDGE || !meters_are_far_below_limits(
									      pass->meters, slot),
				    0)) {
				relayed->judged[p->direction] += relay_judged(pass, (unsigned)n);
				continue;
			}
		}
		if (rewrite_fast(pass, p, flow)) {
			note(relayed, p->direction,
				(struct meter_charge){pass->meters, slot, p->length}, metered);
			continue;
		}
	general:
		leave(pass, (unsigned)n);
	}
}

static __attribute__((noinline)) void relay_metered(struct pass *pass, struct relayed *relayed)
{
	relay_all(pass, relayed, true);
	settle(pass, relayed, true);
}

// Offers the channels that have just been served to the XDP programs' channel cache.
static __attribute__((noinline)) void offer(const struct pass *pass)
{
	const struct mappings *m = pass->burst.worker->mappings;
	for (unsigned n = 0; n < pass->flows.search.count; n++) {
		const struct flow_packet *p = &pass->flows.search.packet[n];
		const struct flow_entry *flow = pass->flows.search.line[n];
		if (!(pass->flows.left >> p->at & 1))
			cached_channels_offer(m->cached,
				p->direction == API_TO_PEER ? CACHE_TO_PEER : CACHE_TO_CLIENT,
				&m->flows.links[flow - m->flows.flows].session, 1);
	}
}

static void count_stage(
	struct worker *worker, enum stats_stage stage, uint64_t packets, uint64_t cycles)
{
	worker->stats.stage[stage].packets += packets;
	worker->stats.stage[stage].cycles += cycles;
}

uint64_t stage_flows(struct pass *pass, uint64_t start)
{
	struct worker *worker = pass->burst.worker;
	const unsigned all = (unsigned)pass->flows.search.count;

	struct relayed relayed;
	for (enum api_direction d = 0; d < API_DIRECTIONS; d++)
		relayed.sum[d] = relayed.judged[d] = 0;
	flow_cache_fetch(&worker->mappings->flows, &pass->flows.search);
	start = pass_count(worker, STAGE_look_up, 0, start);
	if (pass->meters != NULL) {
		relay_metered(pass, &relayed);
	} else {
		relay_all(pass, &relayed, false);
		settle(pass, &relayed, false);
	}
	if (pass_offers_channels(pass))
		offer(pass);
	// The packets share the cycles equally. Those that were left have only been looked up.
	const uint64_t now = tsc_now(), each = (uint32_t)(now - start) / all;
	const uint64_t served = all - (unsigned)__builtin_popcountll(pass->flows.left);
	const uint64_t to_peer = (relayed.sum[API_TO_PEER] >> 32) + relayed.judged[API_TO_PEER];
	count_stage(worker, STAGE_client_to_peer, to_peer, each * to_peer);
	count_stage(worker, STAGE_peer_to_client, served - to_peer, each * (served - to_peer));
	count_stage(worker, STAGE_look_up, served, now - start - each * served);
	return now;
}
