// SPDX-License-Identifier: BSD-3-Clause
// Send indications (RFC 8656 11.2): DATA to XOR-PEER-ADDRESS, under a permission. An indication is
// never answered; whatever is wrong with it, it is dropped. The allocations of a burst are looked
// up together, and then its permissions. Only a client's messages are parsed. Owner worker.
#include "dataplane/stage/elsewhere.h"
#include "dataplane/stage/flow_learn.h"
#include "dataplane/stage/header_fields.h"
#include "dataplane/stage/hold.h"
#include "dataplane/stage/meter.h"
#include "dataplane/stage/relay.h"
#include "dataplane/stage/watch_count.h"
#include "dataplane/table/ciphers.h"
#include "lib/wire/send_indication.h"

// Replaces an external address of the relay by its listen address.
static void translate(const struct node_addresses *addresses, struct send_indication *send)
{
	struct net_address peer = {.family = send->peer_family};
	memcpy(peer.bytes, send->peer, sizeof(send->peer));
	own_address_take(addresses, &peer);
	memcpy(send->peer, peer.bytes, sizeof(send->peer));
}

static bool parse(const struct pass *pass, unsigned at, struct send_indication *send)
{
	const struct headers *h = &pass->burst.headers[at];
	const uint8_t *message = pass_frame(pass, at) + h->payload_offset;
	const unsigned size = h->payload_length;
	if (!send_indication_parse_usual(message, size, send))
		return send_indication_parse(message, size, send);
	return !send->unchecked || send_indication_crc(message, size) ==
					   cipher_crc(cipher_of(pass->burst.worker->id), message,
						   size - STUN_FINGERPRINT_LENGTH);
}

// Parses the messages of live allocations, and makes the keys of their permissions. `at` gets
// positions in pass->send.
static void want_permissions(
	struct pass *pass, struct send_indication *sends, struct mappings_wanted *wanted)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const struct allocation *allocations = pass->burst.worker->mappings->allocations;
	unsigned count = 0;
	for (unsigned n = 0; n < pass->send.count; n++) {
		const unsigned at = pass->send.at[n];
		const uint32_t slot = pass->send.session[n];
		struct send_indication *send = &sends[count];
		if (slot == MAPPINGS_NONE) {
			if (!elsewhere_hand_off_to(pass, at, &pass->send.key[n]))
				pass_drop(pass, at, DROP_no_allocation);
		} else if (ticks_passed(allocations[slot].deadline, pass->tick)) {
			pass_drop(pass, at, DROP_allocation_expired);
		} else if (!parse(pass, at, send)) {
			pass_drop(pass, at, DROP_send_malformed);
		} else {
			if (addresses->translated)
				translate(addresses, send);
			permission_key_of_words(&wanted->permission[count], send->peer,
				send->peer_family,
				mappings_handle(slot, allocations[slot].generation));
			wanted->at[count++] = (uint8_t)n;
		}
	}
	wanted->count = count;
}

static void rewrite(struct pass *pass, unsigned at, const struct send_indication *send,
	const struct allocation *a, struct permission *permission)
{
	struct worker *worker = pass->burst.worker;
	const struct headers *h = &pass->burst.headers[at];
	const unsigned side = send->peer_family == NET_IPV6;
	struct relay_path path = {
		.packet =
			{
				.source = worker->addresses->listen[a->relayed_index[side]].bytes,
				.destination = permission->peer,
				.source_port = a->relayed_port[side],
				.destination_port = (uint16_t)send->peer_port,
				.family = permission->peer_family,
			},
		.cache = {&permission->to_peer, NULL, &permission->hop_epoch},
		.ours = permission->peer_ours,
		.payload_offset = (uint16_t)(h->payload_offset + send->offset),
		.payload_length = (uint16_t)send->length,
	};
	header_fields_translate(&path.packet, h, send->length);
	// RFC 8656 section 14; where a translation takes place the attribute is ignored (13).
	if (send->dont_fragment && h->family == NET_IPV4)
		path.packet.dont_fragment = true;
	if (!relay_admit(pass, at, &path))
		return;
	const struct datagram *d = &path.packet;
	const uint32_t checksum =
		relay_checksum(pass, at, d->family, relay_received_sum(h) + send->wrapping,
			relay_side_sum(d->source, d->destination, d->family,
				(unsigned)d->source_port + d->destination_port, send->length));
	worker->stats.event[EVENT_relayed_to_peer_packets]++;
	worker->stats.event[EVENT_relayed_to_peer_bytes] += send->length;
	meter_charge_one(pass, mappings_slot(permission->handle), API_TO_PEER, send->length);
	watch_count_relayed(worker, mappings_slot(permission->handle), API_TO_PEER, send->length);
	relay_send(pass, pass->burst.mbufs[at], &path, checksum);
}

// Relays, holds or drops a packet. index: of its permission.
static void forward(
	struct pass *pass, unsigned n, const struct send_indication *send, uint32_t index)
{
	struct mappings *m = pass->burst.worker->mappings;
	const unsigned at = pass->send.at[n];
	const uint32_t slot = pass->send.session[n];
	const struct allocation *a = &m->allocations[slot];
	if (permission_lives(m, a, index, pass->tick)) {
		if (!flow_learn_send(pass, at, index, (uint16_t)send->peer_port) &&
			meter_admit_one(pass, at, slot, API_TO_PEER))
			rewrite(pass, at, send, a, &m->permissions[index]);
	} else if (a->relayed_port[send->peer_family == NET_IPV6] == 0) {
		pass_drop(pass, at, DROP_send_peer_family);
	} else if (!held_send(pass, at, slot)) {
		pass_drop(pass, at, DROP_no_permission);
	}
}

void stage_send_indication(struct pass *pass)
{
	const struct mappings *m = pass->burst.worker->mappings;
	struct send_indication sends[BURST_MAX];
	struct mappings_wanted wanted;
	mappings_find_clients(m, &pass->send);
	want_permissions(pass, sends, &wanted);
	mappings_find_permissions(m, &wanted);
	for (unsigned i = 0; i < wanted.count; i++)
		forward(pass, wanted.at[i], &sends[i], wanted.session[i]);
}
