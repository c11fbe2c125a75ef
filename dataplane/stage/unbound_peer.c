// SPDX-License-Identifier: BSD-3-Clause
// Relays a peer's datagrams that have no live channel as Data indications (RFC 8656 11.3). The
// relayed port leads to the allocation. The permissions of a burst are then looked up together.
// Owner worker.
#include "dataplane/stage/data_indication.h"
#include "dataplane/stage/flow_learn.h"
#include "dataplane/stage/header_fields.h"
#include "dataplane/stage/peer_side.h"

// Writes the start of the indication before `data`, and returns its sum. key: the peer's.
static uint64_t prefix_write(const struct worker *worker, const struct client_key *key,
	unsigned family, uint8_t *data, unsigned length)
{
	const uint8_t *source = (const uint8_t *)key->words;
	uint64_t random[2], peer[2];
	if (__builtin_expect(worker->addresses->translated, 0)) {
		const unsigned own = own_address_find(worker->addresses, family, source);
		if (own != OWN_ADDRESS_NONE)
			source = own_address_public(worker->addresses, own)->bytes;
	}
	mappings_copy_address((uint8_t *)peer, source, family);
	relay_unguessable(worker->mappings, random);
	return data_indication_write(data - data_indication_size(family), random, peer, family,
		(uint16_t)key->words[2], length);
}

static void rewrite(struct pass *pass, unsigned n, struct allocation *a, uint32_t slot)
{
	const unsigned at = pass->unbound.at[n];
	const struct worker *worker = pass->burst.worker;
	struct rte_mbuf *mbuf = pass->burst.mbufs[at];
	const struct headers *h = &pass->burst.headers[at];
	const unsigned length = h->payload_length, padding = -length & 3,
		       before = data_indication_size(h->family);
	// The headers of a frame are longer than the start of its indication.
	struct relay_path path = {
		.cache = {&a->to_client, NULL, &a->hop_epoch},
		.payload_offset = (uint16_t)(h->payload_offset - before),
		.payload_length = (uint16_t)(before + length + padding),
	};
	if (length + padding + mbuf->data_off + h->payload_offset > mbuf->buf_len) {
		pass_drop(pass, at, DROP_no_mbuf);
		return;
	}
	peer_side_to_client(worker, a, &path.packet);
	header_fields_translate(&path.packet, h, path.payload_length);
	if (!relay_admit(pass, at, &path))
		return;
	const struct datagram *d = &path.packet;
	const uint64_t comes = relay_side_sum(d->source, d->destination, d->family,
		(unsigned)d->source_port + d->destination_port, path.payload_length);
	uint32_t checksum = relay_checksum(pass, at, d->family, relay_received_sum(h), comes);
	uint8_t *data = pass_frame(pass, at) + h->payload_offset;
	const uint64_t sum = prefix_write(worker, &pass->unbound.key[n], h->family, data, length);
	if (checksum != 0 && checksum != DATAGRAM_COMPUTE)
		checksum = relay_checksum_update((uint16_t)checksum, 0, sum);
	memset(data + length, 0, padding);
	peer_side_count(pass, slot, length);
	relay_send(pass, mbuf, &path, checksum);
}

// Tells if a live permission covers the sender. Without PEER_HOST, one for an own address covers
// only the relayed ports.
static inline bool permits(
	const struct pass *pass, const struct allocation *a, uint32_t permission, uint16_t port)
{
	const struct worker *worker = pass->burst.worker;
	return permission_lives(worker->mappings, a, permission, pass->tick) &&
	       (worker->mappings->permissions[permission].peer_ours != PEER_OURS ||
		       relay_ports_contains(worker->relay_ports, 0, port));
}

static void forward(struct pass *pass, unsigned n, uint32_t handle, uint32_t permission)
{
	const unsigned at = pass->unbound.at[n];
	const uint16_t port = pass->burst.headers[at].source_port;
	const uint32_t slot = mappings_slot(handle);
	struct allocation *a = peer_side_allocation(pass, at, slot, handle);
	if (a == NULL)
		return;
	if (!permits(pass, a, permission, port))
		peer_side_refuse(pass, at, port, DROP_no_permission);
	else if (!flow_learn_unbound(pass, at, permission) &&
		 meter_admit_one(pass, at, slot, API_TO_CLIENT))
		rewrite(pass, n, a, slot);
}

// Makes the permission's key of each packet for this worker, and passes the others on. `at` gets
// positions in pass->unbound.
static void want_permissions(
	struct pass *pass, bool hand_off, struct mappings_wanted *restrict wanted)
{
	const struct worker *worker = pass->burst.worker;
	const struct mappings_wanted *flow = &pass->unbound;
	unsigned count = 0;
	for (unsigned n = 0; n < flow->count; n++) {
		const uint64_t *key = flow->key[n].words;
		const unsigned own = (unsigned)(key[2] >> 32);
		uint32_t slot, handle;
		if (!peer_side_owner(pass, flow->at[n], own, (uint16_t)(key[2] >> 16),
			    (uint16_t)key[2], hand_off, &slot, &handle))
			continue;
		__builtin_prefetch(&worker->mappings->allocations[slot]);
		permission_key_of_words(&wanted->permission[count], key,
			worker->addresses->listen[own].family, handle);
		wanted->at[count++] = (uint8_t)n;
	}
	wanted->count = count;
}

void stage_data_indication(struct pass *pass, bool hand_off)
{
	struct mappings_wanted wanted;
	want_permissions(pass, hand_off, &wanted);
	mappings_find_permissions(pass->burst.worker->mappings, &wanted);
	for (unsigned i = 0; i < wanted.count; i++)
		forward(pass, wanted.at[i], (uint32_t)wanted.permission[i].words[2],
			wanted.session[i]);
}
