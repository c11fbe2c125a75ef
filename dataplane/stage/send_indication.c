// SPDX-License-Identifier: BSD-3-Clause
// Send indications (RFC 8656 11.2): DATA to XOR-PEER-ADDRESS, under a permission. An indication is
// never answered; whatever is wrong with it, it is dropped. The allocations of a burst are looked
// up together, and then its permissions. Only a client's messages are parsed. Owner worker.
#include "dataplane/stage/elsewhere.h"
#include "dataplane/stage/fingerprints.h"
#include "dataplane/stage/hold.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay_usual.h"
#include "lib/wire/send_indication.h"

// Replaces an external address of the relay by its listen address.
static __attribute__((noinline)) void translate(
	const struct node_addresses *addresses, struct send_indication *send)
{
	struct net_address peer = {.family = send->peer_family};
	memcpy(peer.bytes, send->peer, sizeof(send->peer));
	own_address_take(addresses, &peer);
	memcpy(send->peer, peer.bytes, sizeof(send->peer));
}

// Prefetches the slot that relay_usual_hop reads after a route has changed.
static inline void fetch_route_change(const struct pass *pass, const struct send_indication *send)
{
	const struct route_changes *changes = &pass->burst.worker->next_hops->changes;
	if (send->peer_family == NET_IPV4)
		fetch_start(
			changes->regions + route_changes_slot(send->peer[0], ROUTE_REGION_IPV4));
}

static inline __attribute__((always_inline)) bool parse(const struct pass *pass, unsigned n,
	struct send_indication *send, struct fingerprints *fingerprints)
{
	const unsigned at = pass->send.at[n];
	const uint8_t *message = pass_frame(pass, at) +
				 (n < pass->plain_sends ? pass->plain_offset[at]
							: pass->burst.headers[at].payload_offset);
	const unsigned size = (unsigned)headers_number(message - 4) - HEADERS_UDP_LENGTH;
	if (__builtin_expect(!send_indication_parse_usual(message, size, send), 0))
		return send_indication_parse(message, size, send);
	if (send->unchecked)
		fingerprints_add(fingerprints, message, size);
	return true;
}

// Parses the messages of live allocations, and makes the keys of their permissions. `at` gets
// positions in pass->send.
static __attribute__((noinline)) void want_permissions(struct pass *pass,
	struct send_indication *restrict sends, struct mappings_wanted *restrict wanted,
	struct fingerprints *restrict fingerprints)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const struct allocation *allocations = pass->burst.worker->mappings->allocations;
	unsigned count = 0;
	for (unsigned n = 0; n < pass->send.count; n++) {
		const uint32_t slot = pass->send.session[n];
		struct send_indication *send = &sends[count];
		if (__builtin_expect(slot == MAPPINGS_NONE, 0)) {
			if (!elsewhere_hand_off_to(pass, pass->send.at[n], &pass->send.key[n]))
				pass_drop(pass, pass->send.at[n], DROP_no_allocation);
		} else if (ticks_passed(allocations[slot].deadline, pass->tick)) {
			pass_drop(pass, pass->send.at[n], DROP_allocation_expired);
		} else if (!parse(pass, n, send, fingerprints)) {
			pass_drop(pass, pass->send.at[n], DROP_send_malformed);
		} else {
			if (__builtin_expect(addresses->translated, 0))
				translate(addresses, send);
			permission_key_of_words(&wanted->permission[count], send->peer,
				send->peer_family,
				mappings_handle(slot, allocations[slot].generation));
			fetch_route_change(pass, send);
			if (pass->meters)
				fetch_start(&pass->meters->allocations[slot]);
			wanted->at[count++] = (uint8_t)n;
		}
	}
	wanted->count = count;
}

// Describes the outgoing datagram. family: the peer's.
static inline __attribute__((always_inline)) struct relay_usual outgoing(const struct pass *pass,
	const struct headers *h, const struct send_indication *send, const struct allocation *a,
	const struct permission *permission, unsigned family)
{
	const unsigned side = family == NET_IPV6;
	const uint8_t *source = pass->burst.worker->addresses->listen[a->relayed_index[side]].bytes;
	return (struct relay_usual){
		.source = source,
		.destination = permission->peer,
		.source_port = a->relayed_port[side],
		.destination_port = send->peer_port,
		.hop = permission->to_peer,
		.epoch = permission->hop_epoch,
		.offset = h->payload_offset + send->offset,
		.length = send->length,
		.goes = relay_received_sum(h) + send->wrapping,
		.comes = relay_side_sum(source, permission->peer, family,
			a->relayed_port[side] + send->peer_port, send->length),
	};
}

// Relays a packet by the fast path. False: it is unchanged. plain and the peer's family are
// constants.
static inline __attribute__((always_inline)) bool forward_usual(struct pass *pass, unsigned at,
	const struct relay_usual *u, unsigned ours, bool plain, unsigned family)
{
	struct relay_received as;
	return relay_received_turn(pass, at, plain, family, u->length, &as) &&
	       (ours ? relay_usual_hairpin(pass, at, family, u, &as, ours)
		     : relay_usual_write(pass, at, family, u, &as));
}

static void forward_unusual(struct pass *pass, unsigned at, const struct relay_usual *u,
	struct permission *permission, bool dont_fragment)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	struct relay_path path = {
		.packet =
			{
				.source = u->source,
				.destination = u->destination,
				.source_port = (uint16_t)u->source_port,
				.destination_port = (uint16_t)u->destination_port,
				.family = permission->peer_family,
			},
		.cache = {&permission->to_peer, NULL, &permission->hop_epoch},
		.ours = permission->peer_ours,
		.payload_offset = (uint16_t)u->offset,
		.payload_length = (uint16_t)u->length,
	};
	header_fields_translate(&path.packet, h, u->length);
	// RFC 8656 section 14; where a translation takes place the attribute is ignored (13).
	if (dont_fragment && h->family == NET_IPV4)
		path.packet.dont_fragment = true;
	if (!relay_admit(pass, at, &path))
		return;
	const uint32_t checksum = relay_checksum(pass, at, path.packet.family, u->goes, u->comes);
	worker->stats.event[EVENT_relayed_to_peer_packets]++;
	worker->stats.event[EVENT_relayed_to_peer_bytes] += u->length;
	meter_charge_one(pass, mappings_slot(permission->handle), API_TO_PEER, u->length);
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

// Relays, holds or drops any packet. Returns true if it took the fast path.
static __attribute__((noinline)) bool forward(
	struct pass *pass, unsigned n, const struct send_indication *send, uint32_t index)
{
	struct mappings *m = pass->burst.worker->mappings;
	const unsigned at = pass->send.at[n], family = send->peer_family;
	const uint32_t slot = pass->send.session[n];
	const struct allocation *a = &m->allocations[slot];
	if (n < pass->plain_sends)
		pass_describe(pass, &pass->send, n);
	if (!permission_lives(m, a, index, pass->tick)) {
		if (a->relayed_port[family == NET_IPV6] == 0)
			pass_drop(pass, at, DROP_send_peer_family);
		else if (!held_send(pass, at, slot))
			pass_drop(pass, at, DROP_no_permission);
		return false;
	}
	if (!meter_admit_one(pass, at, slot, API_TO_PEER))
		return false;
	struct permission *permission = &m->permissions[index];
	const struct relay_usual u =
		outgoing(pass, &pass->burst.headers[at], send, a, permission, family);
	const unsigned ours = permission->peer_ours;
	if (!send->dont_fragment &&
		(family == NET_IPV4 ? forward_usual(pass, at, &u, ours, false, NET_IPV4)
				    : forward_usual(pass, at, &u, ours, false, NET_IPV6)))
		return true;
	forward_unusual(pass, at, &u, permission, send->dont_fragment);
	return false;
}

// Relays a plain frame to a peer of the same family, a constant. False: not usual.
static inline __attribute__((always_inline)) bool forward_plain(struct pass *pass, unsigned n,
	const struct send_indication *send, uint32_t index, unsigned family)
{
	const struct mappings *m = pass->burst.worker->mappings;
	const unsigned at = pass->send.at[n];
	const uint32_t slot = pass->send.session[n];
	const struct allocation *a = &m->allocations[slot];
	if (n >= pass->plain_sends || pass_plain_family(pass, at) != family ||
		send->dont_fragment || !permission_lives(m, a, index, pass->tick) ||
		!meter_is_roomy(pass, slot))
		return false;
	const struct permission *permission = &m->permissions[index];
	struct headers h;
	struct relay_hop hop;
	struct relay_received as;
	if (__builtin_expect(permission->peer_ours, 0)) {
		pass_plain(pass, at, family, &h);
		const struct relay_usual u = outgoing(pass, &h, send, a, permission, family);
		return forward_usual(pass, at, &u, permission->peer_ours, true, family);
	}
	if (!relay_usual_hop(pass, family, permission->peer, permission->to_peer,
		    permission->hop_epoch, &hop) ||
		!relay_received_plain(pass, pass_plain(pass, at, family, &h), family, &as))
		return false;
	const struct relay_usual u = outgoing(pass, &h, send, a, permission, family);
	return relay_usual_send(pass, at, family, &hop, &u, &as, NULL);
}

// noinline: IPv4 keeps the loop's registers.
static __attribute__((noinline)) bool forward_plain_ipv6(
	struct pass *pass, unsigned n, const struct send_indication *send, uint32_t index)
{
	return forward_plain(pass, n, send, index, NET_IPV6);
}

void stage_send_indication(struct pass *pass)
{
	struct worker *worker = pass->burst.worker;
	struct send_indication sends[BURST_MAX];
	struct mappings_wanted wanted;
	struct relay_tally tally = {0};
	struct meter_charge charges[BURST_MAX], *charge = charges;
	struct fingerprints fingerprints;
	fingerprints.count = fingerprints.checked = 0;
	mappings_find_clients(worker->mappings, &pass->send);
	want_permissions(pass, sends, &wanted, &fingerprints);
	const unsigned count = wanted.count;
	mappings_find_permissions(worker->mappings, &wanted);
	for (unsigned i = 0; i < count; i++) {
		const unsigned n = wanted.at[i];
		const uint32_t slot = pass->send.session[n], index = wanted.session[i];
		const struct send_indication *send = &sends[i];
		if (send->unchecked &&
			!fingerprints_check_next(&fingerprints, cipher_of(worker->id))) {
			pass_drop(pass, pass->send.at[n], DROP_send_malformed);
			continue;
		}
		const bool is_sent = __builtin_expect(send->peer_family == NET_IPV4, 1)
					     ? forward_plain(pass, n, send, index, NET_IPV4)
					     : forward_plain_ipv6(pass, n, send, index);
		if (__builtin_expect(is_sent, 1))
			*charge++ = (struct meter_charge){slot, send->length};
		else if (forward(pass, n, send, index))
			meter_charge_one(pass, slot, API_TO_PEER, send->length);
		else
			continue;
		tally.packets++;
		tally.bytes += send->length;
	}
	if (pass->meters)
		meter_charge_all(pass, charges, (size_t)(charge - charges), API_TO_PEER);
	relay_count(worker, &tally, EVENT_relayed_to_peer_packets, EVENT_relayed_to_peer_bytes);
}
