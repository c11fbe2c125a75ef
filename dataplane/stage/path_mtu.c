// SPDX-License-Identifier: BSD-3-Clause
// Learning path MTUs, see path_mtu.h. Any worker for native clients, the owner for TURN's; rare.
#include "dataplane/stage/path_mtu.h"

#include "dataplane/stage/elsewhere.h"
#include "dataplane/stage/transmit.h"
#include "dataplane/table/cached_channels.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/native.h"

struct path_mtu {
	struct client_key client;
	unsigned family, mtu;
};

// ---- TURN ----

static void allocation_learn(struct worker *worker, uint32_t slot, const struct path_mtu *path)
{
	struct mappings *m = worker->mappings;
	struct allocation *a = &m->allocations[slot];
	struct hop_cache cache = {&a->to_client, NULL, &a->hop_epoch};
	allocation_change_begin(m, slot);
	transmit_learn(worker, &cache, path->family, path->mtu);
	for (uint32_t i = a->first_session; i != MAPPINGS_NONE; i = m->session_chains[i].next) {
		struct session *s = &m->sessions[i];
		cache = (struct hop_cache){&s->to_client, s, &s->hop_epoch};
		transmit_learn(worker, &cache, path->family, path->mtu);
		cached_channels_changed(m->cached, i);
	}
	allocation_change_end(m, slot);
}

static bool by_allocation(struct pass *pass, unsigned at, const struct path_mtu *path)
{
	struct worker *worker = pass->burst.worker;
	struct mappings *m = worker->mappings;
	uint32_t slot = mappings_find_client(m, client_key_hash(m, &path->client), &path->client);
	if (slot == MAPPINGS_NONE)
		return elsewhere_hand_off_to(pass, at, &path->client);
	if (ticks_passed(m->allocations[slot].deadline, pass->tick))
		return false;
	allocation_learn(worker, slot, path);
	rte_pktmbuf_free(pass->burst.mbufs[at]);
	return true;
}

// ---- the native protocol ----

// The quoted header names the handle as its client does; what goes there is in the peer's line.
static bool by_handle(struct pass *pass, const struct quoted *q, const struct path_mtu *path)
{
	struct worker *worker = pass->burst.worker;
	struct handles *handles = worker->handles;
	struct native_handle handle;
	struct handle_fields line;
	uint32_t sequence;
	const uint8_t *p = q->payload;
	handle.generation = (uint16_t)(p[2] << 8 | p[3]);
	handle.index = (uint32_t)p[4] << 24 | (uint32_t)p[5] << 16 | (uint32_t)p[6] << 8 | p[7];
	if (handles_read(handles, handle, &path->client, pass->tick, &line, &sequence) !=
			HANDLE_HERE ||
		!handle_read(&handles->lines[handle.index ^ 1], &line, &sequence) ||
		line.generation != handle.generation)
		return false;
	struct hop_cache cache = {&line.to_peer, NULL, &line.hop_epoch};
	transmit_learn(worker, &cache, path->family, path->mtu);
	handles_hop_set(handles, handle.index ^ 1, sequence, line.to_peer, line.hop_epoch);
	return true;
}

static bool by_address(struct pass *pass, const struct quoted *q, const struct path_mtu *path)
{
	struct worker *worker = pass->burst.worker;
	struct lease_view devices[NATIVE_DEVICES_MAX];
	int count = leases_look_up(
		worker->leases, q->payload + NATIVE_DELIVERED_ADDRESS, pass->tick, devices);
	bool found = false;
	for (int i = 0; i < count; i++) {
		struct lease_view *device = &devices[i];
		if (!lease_is_at(device, &path->client))
			continue;
		struct hop_cache cache = {&device->hop, NULL, &device->hop_epoch};
		transmit_learn(worker, &cache, path->family, path->mtu);
		leases_hop_set(worker->leases, device, device->hop, device->hop_epoch);
		found = true;
	}
	return found;
}

static bool by_native(
	struct pass *pass, unsigned at, const struct quoted *q, const struct path_mtu *path)
{
	if (pass->burst.worker->native == NULL ||
		!(q->payload[0] == NATIVE_FIRST_HANDLE ? by_handle(pass, q, path)
						       : by_address(pass, q, path)))
		return false;
	rte_pktmbuf_free(pass->burst.mbufs[at]);
	return true;
}

// ---- both sides ----

bool path_mtu_from_client_side(struct pass *pass, unsigned at, unsigned own, const struct quoted *q)
{
	const struct node_addresses *addresses = pass->burst.worker->addresses;
	const struct headers *h = &pass->burst.headers[at];
	struct path_mtu path = {.family = h->family, .mtu = quoted_path_mtu(q, h->family)};
	bool primary = q->source_port == addresses->port;
	if (path.mtu == 0 ||
		(!primary && (!own_has_alternate(addresses) ||
				     q->source_port != addresses->alternate_port)) ||
		!quoted_checksum_right(pass_frame(pass, at), h))
		return false;
	client_key_set(&path.client, q->destination, h->family, q->destination_port, 0,
		own | (primary ? 0u : SERVER_ALTERNATE_PORT));
	if (q->payload_length >= NATIVE_BY_HANDLE_HEADER && q->payload[0] == NATIVE_FIRST_HANDLE)
		return by_native(pass, at, q, &path);
	if (q->payload_length >= NATIVE_DELIVERED_HEADER && q->payload[0] == NATIVE_FIRST_ADDRESS)
		return by_native(pass, at, q, &path);
	return by_allocation(pass, at, &path);
}

// All ports of the peer's address have one path, as the permission has.
void path_mtu_of_peer(struct pass *pass, uint32_t slot, unsigned family, const struct quoted *q)
{
	struct worker *worker = pass->burst.worker;
	struct mappings *m = worker->mappings;
	const struct allocation *a = &m->allocations[slot];
	unsigned mtu = quoted_path_mtu(q, family);
	struct permission_key key;
	if (mtu == 0)
		return;
	permission_key_set(&key, q->destination, family, mappings_handle(slot, a->generation));
	uint32_t index = mappings_find_permission(m, permission_key_hash(m, &key), &key);
	if (index == MAPPINGS_NONE)
		return;
	struct permission *p = &m->permissions[index];
	struct hop_cache cache = {&p->to_peer, NULL, &p->hop_epoch};
	allocation_change_begin(m, slot);
	transmit_learn(worker, &cache, family, mtu);
	for (uint32_t i = a->first_session; i != MAPPINGS_NONE; i = m->session_chains[i].next) {
		struct session *s = &m->sessions[i];
		if (((s->relay & SESSION_PEER_IPV6) != 0) != (family == NET_IPV6) ||
			!mappings_address_equal(s->peer, p->peer))
			continue;
		cache = (struct hop_cache){&s->to_peer, s, &s->hop_epoch};
		transmit_learn(worker, &cache, family, mtu);
		cached_channels_changed(m->cached, i);
	}
	allocation_change_end(m, slot);
}
